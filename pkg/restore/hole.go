package restore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// logLoss returns why a log that can be read up to index end has probably lost later entries, or "". etcd's reader takes
// any zeros in the last file for the end of the log. In earlier files, its checksums find them, but it stops at a cut.
func logLoss(dataDir, logDir string, applied, end uint64) (string, error) {
	logs, err := namesIn(logDir, ".wal")
	if err != nil || len(logs) == 0 {
		return "", err
	}
	if loss, err := tailLoss(filepath.Join(logDir, logs[len(logs)-1])); loss != "" || err != nil {
		return loss, err
	}
	snapshots, err := namesIn(filepath.Join(snapshot.MemberDir(dataDir), "snap"), ".snap")
	known := applied
	var sequence, first uint64 // the name has the index of the file's first entry
	if _, err := fmt.Sscanf(logs[len(logs)-1], "%016x-%016x.wal", &sequence, &first); err == nil && first > 0 {
		known = max(known, first-1)
	}
	for _, name := range snapshots {
		var term, index uint64
		if _, err := fmt.Sscanf(name, "%016x-%016x.snap", &term, &index); err == nil {
			known = max(known, index)
		}
	}
	if known > end {
		return fmt.Sprintf("ends at raft index %d, but this member had reached %d", end, known), err
	}
	return "", err
}

// namesIn returns the sorted names in dir that have this suffix.
func namesIn(dir, suffix string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), suffix) {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// tailLoss looks at what follows the last valid record of the last file. That should be at most one record that was being
// written, and then the zeros with which etcd allocates a file.
func tailLoss(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close() //nolint:errcheck // only read
	decoder := wal.NewDecoder(fileutil.NewFileReader(file))
	for record := new(walpb.Record); decoder.Decode(record) == nil; {
		if record.GetType() == wal.CrcType {
			decoder.UpdateCRC(record.GetCrc())
		}
	}
	at := decoder.LastOffset()
	var frame [8]byte
	if _, err := file.ReadAt(frame[:], at); err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	// The frame has the record's length in its lower bytes, and the padding in its highest (wal/encoder.go).
	after := at + 8 + int64(frame[0]) + int64(frame[1])<<8 + int64(frame[2])<<16 + int64(frame[3])<<24 + int64(frame[7]&7)
	part, seen := make([]byte, 1<<20), 0
	for {
		n, err := file.ReadAt(part, after+int64(seen))
		switch seen += n; {
		case bytes.Count(part[:n], []byte{0}) < n:
			return fmt.Sprintf("has a hole at byte %d of %s, and goes on after it", at, filepath.Base(path)), nil
		case errors.Is(err, io.EOF) && seen == 0:
			return fmt.Sprintf("is cut off after byte %d of %s, or its next file is missing", at, filepath.Base(path)), nil
		case errors.Is(err, io.EOF):
			return "", nil
		case err != nil:
			return "", err
		}
	}
}

package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package keeps encrypted segments on the writer's disk until the store has them. If the writer is stopped or killed
// before that, the next one on the machine uploads them. docs/archive-format.md describes the files.
//
// Writers of several archives may share the folder. A file's name says which archive it is for, and a file is locked while
// a process has it.

// WaitingDir is the name of the folder within the scratch folder.
const WaitingDir = "waiting"

const (
	suffix     = ".waiting"
	lengthSize = 4 // of the field at the end of a file
)

// waitingFolder has the waiting segments of one archive.
type waitingFolder struct {
	archive *store.Archive
	dir     string
	prefix  string // of the names
}

// waitingIn returns the Folder in a scratch folder, or nil if the archive is not encrypted: plain text must not stay on the disk.
func waitingIn(scratch string, archive *store.Archive) *waitingFolder {
	if scratch == "" || !archive.Encrypts() {
		return nil
	}
	place, _, _ := strings.Cut(archive.Location(), "?") // the way to a bucket may be corrected between two writers
	sum := sha256.Sum256([]byte(place))
	return &waitingFolder{archive: archive, dir: filepath.Join(scratch, WaitingDir), prefix: fmt.Sprintf("%x-", sum[:8])}
}

// String returns the folder's path.
func (f *waitingFolder) String() string { return f.dir }

// unfinished is the target by which package partial names a file that is not complete.
func (f *waitingFolder) unfinished() string { return filepath.Join(f.dir, "segment") }

// Create returns an empty file for the encrypted body of a segment.
func (f *waitingFolder) Create() (*waitingFile, error) {
	if err := os.Mkdir(f.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if err := checkPrivate(f.dir); err != nil {
		return nil, err
	}
	file, err := durable.CreatePartial(f.unfinished())
	if err != nil {
		return nil, err
	}
	return &waitingFile{folder: f, file: file, path: file.Name()}, nil
}

// waitingFile is a segment on this machine. It outlives the process once it has its Envelope.
type waitingFile struct {
	// Envelope is nil until Keep has succeeded.
	Envelope *segment.Envelope

	folder *waitingFolder
	file   *os.File
	path   string
	synced bool
}

// Write appends to the body.
func (f *waitingFile) Write(p []byte) (int, error) { return f.file.Write(p) }

// ReadAt reads from the body.
func (f *waitingFile) ReadAt(p []byte, offset int64) (int, error) { return f.file.ReadAt(p, offset) }

// Body returns the body of a file that has its Envelope.
func (f *waitingFile) Body() io.Reader { return io.NewSectionReader(f.file, 0, f.Envelope.Body.Size) }

// Keep completes the file. It doesn't sync it: the disk may be etcd's, and most files are gone within a second.
func (f *waitingFile) Keep(e *segment.Envelope) error {
	trailer, err := e.MarshalBinary()
	if err != nil {
		return err
	}
	if _, err := f.file.Write(binary.BigEndian.AppendUint32(trailer, uint32(len(trailer)))); err != nil {
		return err
	}
	path := filepath.Join(f.folder.dir, fmt.Sprintf("%s%s-%s%s", f.folder.prefix, e.Summary.First, e.Writer, suffix))
	if err := os.Rename(f.path, path); err != nil {
		return err
	}
	f.path, f.Envelope = path, e
	return nil
}

// Sync makes a complete file survive a power cut.
func (f *waitingFile) Sync() error {
	if f.synced || f.Envelope == nil {
		return nil
	}
	f.synced = true // a second sync would not report the first one's error
	return errors.Join(f.file.Sync(), durable.SyncDir(f.folder.dir))
}

// Leave closes the file. If it is complete, it stays for the next writer.
func (f *waitingFile) Leave() {
	if f.Envelope == nil {
		f.Remove()
		return
	}
	_ = f.Sync() // the next writer checks what it finds
	_ = f.file.Close()
}

// Remove closes and deletes the file.
func (f *waitingFile) Remove() {
	_ = os.Remove(f.path) // if it stays, the next writer finds that the store has it
	_ = f.file.Close()
}

// readEnvelope reads the end of a complete file.
func (f *waitingFile) readEnvelope() (*segment.Envelope, error) {
	end, err := f.file.Seek(-lengthSize, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	var length uint32
	if err := binary.Read(f.file, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	start := end - int64(length)
	if start < 0 {
		return nil, errors.New("it is cut off")
	}
	e, err := segment.ReadEnvelope(io.NewSectionReader(f.file, start, int64(length)))
	if err == nil && e.Body.Size != start {
		return nil, fmt.Errorf("its body has %d bytes, and should have %d", start, e.Body.Size)
	}
	return e, err
}

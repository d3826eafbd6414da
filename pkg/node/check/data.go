package check

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Data is a data directory.
type Data struct {
	Dir     string
	Written time.Time // when its write-ahead log was last changed; zero if it has none
	// Database is nil if the database is missing or can't be read.
	Database *snapshot.DataDir
	Damaged  bool  // the database is there, and is not valid
	Leftover int64 // bytes in the temporary files of a defragmentation
}

// Blank reports whether the directory has no log, or a database to which nothing was ever written.
func (d Data) Blank() bool {
	return d.Dir != "" && (d.Written.IsZero() || d.Database != nil && d.Database.Revision <= 1)
}

// ofLog matches the errors about a write-ahead log or its snapshots, and not about the database.
var ofLog = regexp.MustCompile(`(?i)\b(wal|walpb|snap): |^proto: |proto: Record|(open|read|repair) WAL`)

// OnlyLogIsLost reports whether the write-ahead log is gone or damaged, and nothing speaks against the database.
func (s *State) OnlyLogIsLost() bool {
	if db := s.Data.Database; db == nil || db.Revision <= 1 || s.Data.Damaged {
		return false
	}
	if s.Log != nil && s.Log.Kind == Damaged {
		return ofLog.MatchString(s.Log.Text)
	}
	return s.Data.Written.IsZero() || s.Run.Skips()
}

// Disk is the file system of the data directory.
type Disk struct {
	Free, Size int64 // bytes; Free is 0 if no inode is left
	ReadOnly   bool
}

// leftovers are the copies that a defragmentation writes (server/v3 storage/backend, defrag).
const leftovers = "member/snap/db.tmp*"

func readData(ctx context.Context, dir string, pod discover.Pod, root string) Data {
	if dir == "" {
		return Data{}
	}
	d, logs := Data{Dir: dir}, filepath.Join(dir, "member/wal")
	if pod.LogApart() {
		if pod.LogDir == "" {
			return Data{}
		}
		logs = filepath.Join(root, pod.LogDir)
	}
	if _, err := os.ReadDir(logs); errors.Is(err, os.ErrPermission) {
		return Data{}
	}
	if wal := newest(filepath.Join(logs, "*.wal")); len(wal) > 0 {
		d.Written = wal[0].ModTime()
	}
	var err error
	d.Database, err = snapshot.ReadDataDir(ctx, filepath.Join(dir, "member/snap/db"))
	d.Damaged = errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, snapshot.ErrNotSnapshot)
	for _, file := range newest(filepath.Join(dir, leftovers)) {
		d.Leftover += file.Size()
	}
	return d
}

// copied matches the names of directories that were set aside. Their data is out of date.
var copied = regexp.MustCompile(`(?i)copy|bak|backup|old|before|broken|events|\d{8}`)

// dataElsewhere returns the most recently written data directory at kubeadm's path, or above, below or next to dir.
func dataElsewhere(ctx context.Context, root, dir string) (found Data) {
	if dir == "" {
		return found
	}
	for _, pattern := range []string{filepath.Join(root, "/var/lib/etcd*"), filepath.Join(filepath.Dir(dir), "etcd*"), filepath.Dir(dir), filepath.Join(dir, "*")} {
		others, _ := filepath.Glob(pattern) // a bad pattern matches nothing
		for _, other := range others {
			wal := newest(filepath.Join(other, "member/wal/*.wal"))
			if len(wal) == 0 || input.SameFile(other, dir) || copied.MatchString(filepath.Base(other)) || !wal[0].ModTime().After(found.Written) {
				continue
			}
			if d := readData(ctx, other, discover.Pod{}, root); d.Database != nil && !d.Blank() {
				found = d
			}
		}
	}
	return found
}

package recover

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// install replaces the old data with the new, and keeps the old. The locations of the directories show how far it got.
//
// A log in LogDir is copied, because it may be on another disk. It is changed only while the old data is set aside with a
// complete copy of it.
func (n *Node) install(ctx context.Context) error {
	fresh, member, old := filepath.Join(n.fresh(), "member"), filepath.Join(n.DataDir, "member"), filepath.Join(n.old(), "member")
	if !exists(fresh) {
		return n.dropCopy(member)
	}
	if !exists(old) {
		if err := n.keepLog(ctx, member); err != nil {
			return err
		}
	}
	if exists(member) && !exists(old) {
		if err := os.MkdirAll(n.old(), 0o700); err != nil {
			return err
		}
		if err := os.Rename(member, old); err != nil {
			return err
		}
	}
	return n.putInPlace(ctx, fresh, member)
}

// reinstall undoes install, however far it got.
func (n *Node) reinstall(ctx context.Context) error {
	fresh, member, old := filepath.Join(n.fresh(), "member"), filepath.Join(n.DataDir, "member"), filepath.Join(n.old(), "member")
	if !exists(fresh) {
		if err := node.Rename(member, fresh); err != nil {
			return err
		}
	}
	if exists(old) {
		return n.putInPlace(ctx, old, member)
	}
	return n.dropCopy(member)
}

// dropCopy removes the log in a member directory if LogDir has one. etcd doesn't write it, and a reader would take it for
// the real one.
func (n *Node) dropCopy(member string) error {
	if logs, err := logFiles(n.LogDir); err != nil || len(logs) == 0 {
		return err
	}
	return os.RemoveAll(filepath.Join(member, "wal"))
}

// keepLog copies the log in LogDir into a member directory. It creates that directory even without a log, so that
// reinstall has something to put back.
func (n *Node) keepLog(ctx context.Context, member string) error {
	if n.LogDir == "" {
		return nil
	}
	if err := os.MkdirAll(member, 0o700); err != nil {
		return err
	}
	logs, err := logFiles(n.LogDir)
	if err != nil || len(logs) == 0 { // the member's own may be the only one
		return err
	}
	return n.copyLog(ctx, n.LogDir, filepath.Join(member, "wal"))
}

// putInPlace renames a member directory, after it has copied its log to LogDir.
func (n *Node) putInPlace(ctx context.Context, from, member string) error {
	if n.LogDir == "" {
		return node.Rename(from, member)
	}
	to := n.LogDir
	if inside, ok := strings.CutPrefix(to, member+string(filepath.Separator)); ok {
		to = filepath.Join(from, inside)
	}
	// The old data must be aside on the disk too, before its log is replaced.
	if err := errors.Join(durable.SyncDir(n.DataDir), durable.SyncDir(n.data()), durable.SyncDir(n.old())); err != nil {
		return err
	}
	if err := n.copyLog(ctx, filepath.Join(from, "wal"), to); err != nil {
		return err
	}
	if err := node.Rename(from, member); err != nil {
		return err
	}
	return n.dropCopy(member)
}

// copyLog replaces the log in one folder by that in another. Other files stay.
func (n *Node) copyLog(ctx context.Context, from, to string) error {
	if !exists(to) {
		if err := errors.Join(os.MkdirAll(to, 0o700), giveTo(to, n.DataDir), durable.SyncDir(filepath.Dir(to))); err != nil {
			return err
		}
	}
	logs, err := logFiles(from)
	stale, failed := logFiles(to)
	if err := errors.Join(err, failed); err != nil {
		return err
	}
	for _, log := range stale {
		if err := os.Remove(filepath.Join(to, log.Name())); err != nil {
			return err
		}
	}
	for _, log := range logs {
		file, err := os.Open(filepath.Join(from, log.Name()))
		if err != nil {
			return err
		}
		copied := filepath.Join(to, log.Name())
		if err := errors.Join(save(ctx, file, copied), file.Close()); err != nil {
			return err
		}
		if err := giveTo(copied, n.DataDir); err != nil {
			return err
		}
	}
	return durable.SyncDir(to)
}

// logFiles returns the files of a write-ahead log. A folder that doesn't exist has none.
func logFiles(dir string) (logs []fs.FileInfo, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		if strings.HasSuffix(entry.Name(), ".wal") {
			info, failed := entry.Info()
			if failed == nil { // a running etcd deletes old ones
				logs = append(logs, info)
			}
		}
	}
	return logs, err
}

// logSize returns the bytes that keepLog needs.
func (n *Node) logSize() (size int64) {
	logs, _ := logFiles(n.LogDir) // keepLog reports a folder that can't be read
	for _, log := range logs {
		size += log.Size()
	}
	return size
}

// logOf returns the folder with the log of a data directory: the node's own, or one that was set aside.
func (n *Node) logOf(dataDir string) string {
	if dataDir == n.DataDir && n.LogDir != "" {
		return n.LogDir
	}
	return filepath.Join(dataDir, "member", "wal")
}

// damage returns why a node's data can't be salvaged, and the end of its log if it can.
func (n *Node) damage(ctx context.Context) (term, index uint64, err error) {
	if term, index, err = restore.LogEndIn(n.logOf(n.DataDir)); err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	if err := snapshot.CheckDataDir(ctx, database(n.DataDir)); errors.Is(err, snapshot.ErrDamaged) {
		return 0, 0, err
	}
	return term, index, nil
}

// checkLimit is how long a database is searched for damage. The rest of a large one is checked when it is salvaged.
const checkLimit = 10 * time.Second

package etcdtest

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/datadir"
)

// awaitLog waits until the files of an etcd's log can be locked. A child process that another test is just starting has a copy
// of each open file, and keeps its lock after the owner has closed it. An etcd that finds its log locked ends the process.
func awaitLog(config *embed.Config) error {
	dir := cmp.Or(config.WalDir, datadir.ToWALDir(config.Dir))
	entries, _ := os.ReadDir(dir) // a new member has no log
	deadline := time.Now().Add(startWait)
	for _, entry := range entries {
		for strings.HasSuffix(entry.Name(), ".wal") && locked(filepath.Join(dir, entry.Name())) {
			if time.Now().After(deadline) {
				return fmt.Errorf("the log in %s is still locked after %s", dir, startWait)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// locked tries a file's lock, while no child process can start and take it along.
func locked(path string) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	file, err := fileutil.TryLockFile(path, os.O_RDWR, 0)
	if err == nil {
		_ = file.Close()
	}
	return errors.Is(err, fileutil.ErrLocked)
}

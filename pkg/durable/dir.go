package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
)

// SyncTree syncs dir and everything below it to the disk: first the files, then their directory.
func SyncTree(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		sync := syncFile
		if entry.IsDir() {
			sync = SyncTree
		}
		if err := sync(path); err != nil {
			return err
		}
	}
	return SyncDir(dir)
}

func syncFile(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// SyncDir syncs the directory itself, so that new names survive a power cut. It does nothing where
// directories can't be synced.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" { // Windows can't sync directories
		return nil
	}
	d, err := os.Open(dir)
	if err == nil {
		err = errors.Join(d.Sync(), d.Close())
	}
	if unsyncable(err) {
		return nil
	}
	return err
}

// unsyncable reports whether err means that this directory can never be synced: the file system
// doesn't support it (some CIFS and FUSE mounts), or the user may write to the directory but not
// open it. That is no reason to fail, because the files themselves have been synced.
func unsyncable(err error) bool {
	var path *fs.PathError
	if !errors.As(err, &path) {
		return false
	}
	if path.Op == "open" {
		return errors.Is(path, syscall.EACCES)
	}
	return errors.Is(path, syscall.EINVAL) || errors.Is(path, errors.ErrUnsupported)
}

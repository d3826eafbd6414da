package durable

import (
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// This part of the package provides temporary files that are unlinked as soon as they are open.
//
// So the system frees their space when the process ends, even if it is killed. Windows and some network
// file systems can't unlink an open file. There, Close removes it.

// pattern matches the names that the files have before they are unlinked.
const pattern = ".kubectl-etcd-*.part"

// CreateTemp creates a temporary file in dir with mode 0600. Call Close at the end.
func CreateTemp(dir string) (*os.File, error) {
	if file, err := CreateLinkable(dir); err == nil {
		return file, nil
	}
	file, err := os.CreateTemp(dir, pattern)
	if err == nil {
		unlink(file)
	}
	return file, err
}

// UnlinkTemp opens an existing file and unlinks it, which makes it a temporary file. Call Close at the end.
func UnlinkTemp(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err == nil {
		unlink(file)
	}
	return file, err
}

// unlink removes the name of an open file. If the file system refuses that, Close removes it.
func unlink(file *os.File) {
	if runtime.GOOS != "windows" { // on Windows, Dup needs the name
		_ = os.Remove(file.Name())
	}
}

// CloseTemp closes a file from Create or Unlink, which also deletes its content.
func CloseTemp(file *os.File) error {
	err := file.Close()
	_ = os.Remove(file.Name()) // usually it has no name any more
	return err
}

// SweepTemp removes files that are left in dir because a process was killed before it could unlink them.
// They are empty.
func SweepTemp(dir string, now time.Time) {
	left, _ := filepath.Glob(filepath.Join(dir, pattern)) // fails only for an invalid pattern
	for _, path := range left {
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Size() == 0 && now.Sub(info.ModTime()) > time.Hour {
			_ = os.Remove(path) // another user may own it
		}
	}
}

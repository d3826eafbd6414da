package durable

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// Unnamed creates a file with mode 0600 that is in no folder, and ends with its last handle unless [LinkPartial] names it. It is on
// the disk of label, which is its Name. Some file systems have no such files, such as NFS.
func Unnamed(label string) (*os.File, error) {
	dir := filepath.Dir(label)
	fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC|unix.O_LARGEFILE, 0o600)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	return os.NewFile(uintptr(fd), label), nil
}

// PartialPath returns a path by which this process can open a file from [Unnamed] again, if /proc is mounted.
func PartialPath(file *os.File) string { return "/proc/self/fd/" + strconv.Itoa(int(file.Fd())) }

// LinkPartial gives a file from [Unnamed] a name on its file system. It fails if that exists.
func LinkPartial(file *os.File, path string) error {
	if err := unix.Linkat(unix.AT_FDCWD, PartialPath(file), unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
		return &fs.PathError{Op: "link", Path: path, Err: err}
	}
	return nil
}

//go:build unix

package durable

import (
	"os"

	"golang.org/x/sys/unix"
)

// DupTemp returns another handle for an open file, for callees that close the file that they get. The two
// handles share their position.
func DupTemp(file *os.File) (*os.File, error) {
	fd, err := unix.FcntlInt(file.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, os.NewSyscallError("dup", err)
	}
	return os.NewFile(uintptr(fd), file.Name()), nil
}

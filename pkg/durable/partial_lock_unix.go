//go:build unix

package durable

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// LockPartial locks a file until it is closed or the process ends. It doesn't wait if another handle has the lock, but
// reports inUse. An error means that the file system has no locks.
func LockPartial(file *os.File) (inUse bool, err error) {
	err = unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return true, nil
	}
	return false, err
}

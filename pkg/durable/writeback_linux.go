package durable

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriting hands the changed pages of a file to the disk. It returns false if that is impossible, for example
// because the file is closed.
func startWriting(file *os.File) (started bool) {
	raw, err := file.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { started = unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WRITE) == nil })
	}
	return started && err == nil
}

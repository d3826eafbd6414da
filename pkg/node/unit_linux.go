package node

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// locked reports whether an etcd has a database open.
func locked(database string) bool {
	file, err := os.Open(database)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // only read
	return errors.Is(unix.Flock(int(file.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

func readOnly(dir string) bool { return errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS) }

func ownedByRoot(path string) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && stat.Uid == 0
}

func copyRights(from, to string) error {
	var stat unix.Stat_t
	if err := unix.Stat(from, &stat); err != nil {
		return err
	}
	return errors.Join(os.Chown(to, int(stat.Uid), int(stat.Gid)), os.Chmod(to, os.FileMode(stat.Mode).Perm()))
}

package durable

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// This part of the package keeps unfinished results from outliving a process that is killed. They may contain every Secret.
//
// Where the system allows it, such a file has no name: see [Unnamed]. Other files, and all folders, get a hidden name next to
// their target, and are locked while their process lives. The next process that writes there removes them.

// staleAfter is how long a result must be unchanged to count as abandoned, if its lock doesn't prove that. A share may not
// pass locks on to other machines.
const staleAfter = time.Hour

var namePattern = regexp.MustCompile(`^\.(.+)\.kubectl-etcd-[A-Z2-7]{10}\.part$`)

// PartialName returns a new hidden path for an unfinished version of target.
func PartialName(target string) string {
	return filepath.Join(filepath.Dir(target), "."+filepath.Base(target)+".kubectl-etcd-"+rand.Text()[:10]+".part")
}

// IsPartialName reports whether a name in a folder comes from [PartialName].
func IsPartialName(name string) bool { return namePattern.MatchString(name) }

// CreatePartial creates a file with a [PartialName] and mode 0600. [SweepPartial] leaves it alone while it is open.
func CreatePartial(target string) (*os.File, error) {
	file, err := os.OpenFile(PartialName(target), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		_, _ = LockPartial(file) // without a lock, its age protects it
	}
	return file, err
}

// MkdirPartial creates a folder with a [PartialName] and mode 0700. [SweepPartial] leaves it alone until release is called.
func MkdirPartial(target string) (dir string, release func(), err error) {
	dir = PartialName(target)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", nil, err
	}
	release, _, _ = hold(dir, os.O_RDONLY) // without a lock, its age protects it
	return dir, release, nil
}

// hold is [LockPartial] for the path of a file or a folder. release may be called whatever the result is.
func hold(path string, access int) (release func(), inUse bool, err error) {
	file, err := os.OpenFile(path, access, 0)
	if err != nil {
		return func() {}, false, err
	}
	release = func() { _ = file.Close() } // nothing was written
	inUse, err = LockPartial(file)
	if err != nil {
		release() // Windows can't rename what is open
	}
	return release, inUse, err
}

// SweepPartial removes what killed processes have left in the folder of target: versions of target at once, and those of other
// targets after an hour.
func SweepPartial(target string) {
	dir := filepath.Dir(target)
	entries, _ := os.ReadDir(dir) // the write reports a folder that can't be used
	for _, entry := range entries {
		if match := namePattern.FindStringSubmatch(entry.Name()); match != nil {
			removeAbandoned(filepath.Join(dir, entry.Name()), entry.Type(), match[1] == filepath.Base(target))
		}
	}
}

func removeAbandoned(path string, kind fs.FileMode, sameTarget bool) {
	access := os.O_RDWR // NFS locks only a file that is open for writing
	if kind.IsDir() {
		access = os.O_RDONLY
	} else if !kind.IsRegular() {
		return
	}
	release, inUse, err := hold(path, access)
	defer release()
	if inUse {
		return
	}
	if err == nil && sameTarget || isStale(path) {
		_ = os.RemoveAll(path) // another user may own it
	}
}

// isStale reports whether nothing in a tree has changed for staleAfter.
func isStale(root string) bool {
	stale := true
	err := filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		stale = stale && err == nil && time.Since(info.ModTime()) > staleAfter
		return nil
	})
	return stale && err == nil
}

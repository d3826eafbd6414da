// Package mounted keeps a writer from beginning a new archive in the place of a share that is not mounted.
//
// An archive's own folder, LOCATION/NAME/ETCD, shows that the share is there. If that is missing, only something outside
// of the share can say whether it should be: /etc/fstab, or a file that the writer has left in its scratch folder.
package mounted

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Error means that an archive is missing, and its share is probably not mounted.
type Error struct {
	Archive string
	Mount   string // where the share should be; empty if that is not known
}

func (e *Error) Error() string {
	if e.Mount == "" {
		return fmt.Sprintf("the archive %s was there at the last start, and is gone: its share is probably not mounted", e.Archive)
	}
	return fmt.Sprintf("the archive %s would be on the wrong disk: nothing is mounted at %s", e.Archive, e.Mount)
}

// Folder is an archive in a folder.
type Folder struct {
	Archive string // the absolute path of LOCATION/NAME/ETCD; or that of a folder of snapshots, with a slash at its end
	Scratch string
	// InPod means that the writer can't see the machine's mounts. Any archive that is gone then counts as not mounted.
	InPod bool
	Root  fs.FS // has etc/fstab and proc/self/mounts, on Linux
}

// Check returns an *Error if the archive is missing, and should be on a share.
func (f Folder) Check() error {
	_, err := os.ReadFile(f.memory())
	missing := &Error{Archive: f.Archive}
	if f.InPod && err != nil {
		return nil
	}
	if !f.InPod {
		missing.Mount = f.Unmounted()
		if missing.Mount == "" {
			return nil
		}
	}
	if _, err := os.Stat(f.Archive); errors.Is(err, fs.ErrNotExist) {
		return missing
	}
	return nil
}

// Unmounted returns the point above the folder at which a share should be mounted and is not, or "".
func (f Folder) Unmounted() string {
	before, _ := os.ReadFile(f.memory()) // there is none at first
	for _, point := range append(f.points("etc/fstab"), string(before)) {
		if point != "" && f.unmounted(point) {
			return point
		}
	}
	return ""
}

// unmounted reports whether nothing is mounted at a point above the archive. The kernel lists it without symbolic links,
// such as CoreOS's /mnt.
func (f Folder) unmounted(point string) bool {
	if _, err := fs.Stat(f.Root, "proc/self/mounts"); err != nil || slices.Contains(f.points("proc/self/mounts"), point) {
		return false // macOS may have an fstab, and has no such list
	}
	target, err := filepath.EvalSymlinks(point)
	f.Archive = target + "/"
	return err != nil || !slices.Contains(f.points("proc/self/mounts"), target)
}

// Remember notes for the next Check where the archive is now.
func (f Folder) Remember() error {
	point := slices.Max(append(f.points("proc/self/mounts"), "")) // all are parents of the archive, so this is the longest
	if !f.InPod && point == "" {
		if err := os.Remove(f.memory()); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if f.InPod {
		if err := os.MkdirAll(f.Archive, 0o700); err != nil {
			return err
		}
	}
	if before, err := os.ReadFile(f.memory()); err == nil && string(before) == point { // a job that is killed in the write leaves it empty
		return nil
	}
	return os.WriteFile(f.memory(), []byte(point), 0o600)
}

func (f Folder) memory() string {
	sum := sha256.Sum256([]byte(f.Archive))
	return filepath.Join(f.Scratch, fmt.Sprintf("mount-%x", sum[:8]))
}

// points returns the mount points above the archive, except for /, from a table in the format of fstab(5).
func (f Folder) points(table string) (list []string) {
	content, _ := fs.ReadFile(f.Root, table) // other systems have none
	for line := range strings.Lines(string(content)) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		point := strings.TrimRight(strings.ReplaceAll(fields[1], `\040`, " "), "/")
		if point != "" && strings.HasPrefix(f.Archive, point+"/") {
			list = append(list, point)
		}
	}
	return list
}

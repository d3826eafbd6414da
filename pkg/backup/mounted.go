package backup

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

// This part of the package keeps backups out of the place of a share that is not mounted.
//
// Only something outside of the share can say whether it should be there: /etc/fstab, or a file that the writer has left in
// its scratch folder. A pod can't see the machine's mounts. There, the archive's own folder shows that the share is mounted.

// LocalDiskConsent is the file with which a user allows backups into a folder although its share is not mounted.
const LocalDiskConsent = ".keep"

// notMountedError means that the share of a folder is probably not mounted.
type notMountedError struct {
	Archive string
	Mount   string // where the share should be; empty if that is not known
}

func (e *notMountedError) Error() string {
	if e.Mount == "" {
		return fmt.Sprintf("the archive %s was there at the last start, and is gone: its share is probably not mounted", e.Archive)
	}
	return fmt.Sprintf("the folder %s is on the wrong disk: nothing is mounted at %s", filepath.Clean(e.Archive), e.Mount)
}

// CheckMounted is an archive in a folder.
type CheckMounted struct {
	Archive string // the absolute path of LOCATION/NAME/ETCD; or that of a folder of snapshots, with a slash at its end
	Scratch string
	// InPod means that the writer can't see the machine's mounts. Any archive that is gone then counts as not mounted.
	InPod bool
	Root  fs.FS // has etc/fstab and proc/self/mounts, on Linux
}

// Check returns an *Error if the folder should be on a share, and is not.
func (f CheckMounted) Check() error {
	if f.InPod {
		_, unknown := os.ReadFile(f.memory())
		if _, err := os.Stat(f.Archive); unknown == nil && errors.Is(err, fs.ErrNotExist) {
			return &notMountedError{Archive: f.Archive}
		}
		return nil
	}
	if _, err := os.Stat(filepath.Join(f.Archive, LocalDiskConsent)); err == nil {
		return nil
	}
	if point := f.missingMount(); point != "" {
		return &notMountedError{Archive: f.Archive, Mount: point}
	}
	return nil
}

// missingMount returns the point above the folder at which a share should be mounted and is not, or "".
func (f CheckMounted) missingMount() string {
	before, _ := os.ReadFile(f.memory()) // there is none at first
	for _, point := range append(f.points("etc/fstab"), string(before)) {
		if point != "" && f.unmounted(point) {
			return point
		}
	}
	return ""
}

// withoutLinks resolves the symbolic links in the part of a path that exists.
func withoutLinks(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(withoutLinks(parent), filepath.Base(path))
	}
	return path
}

// unmounted reports whether nothing is mounted at a point above the archive. The kernel lists it without symbolic links,
// such as CoreOS's /mnt.
func (f CheckMounted) unmounted(point string) bool {
	if _, err := fs.Stat(f.Root, "proc/self/mounts"); err != nil || slices.Contains(f.points("proc/self/mounts"), point) {
		return false // macOS may have an fstab, and has no such list
	}
	target, err := filepath.EvalSymlinks(point)
	f.Archive = target + "/"
	return err != nil || !slices.Contains(f.points("proc/self/mounts"), target)
}

// Remember notes for the next Check where the archive is now.
func (f CheckMounted) Remember() error {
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

func (f CheckMounted) memory() string {
	sum := sha256.Sum256([]byte(f.Archive))
	return filepath.Join(f.Scratch, fmt.Sprintf("mount-%x", sum[:8]))
}

// points returns the mount points above the archive, except for /, from a table in the format of fstab(5).
func (f CheckMounted) points(table string) (list []string) {
	content, _ := fs.ReadFile(f.Root, table) // other systems have none
	resolved := withoutLinks(filepath.Clean(f.Archive)) + "/"
	for line := range strings.Lines(string(content)) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		point := strings.TrimRight(strings.ReplaceAll(fields[1], `\040`, " "), "/")
		if point != "" && (strings.HasPrefix(f.Archive, point+"/") || strings.HasPrefix(resolved, point+"/")) {
			list = append(list, point)
		}
	}
	return list
}

package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkSpace returns ErrNoSpace if a file system has less free space than the plan writes to it.
func checkSpace(plan *Plan) error {
	needs := map[uint64]int64{}
	add := func(dir string, bytes int64) error {
		dir, err := existing(dir)
		if err != nil {
			return err
		}
		free, device, err := freeSpace(dir)
		if err != nil {
			return fmt.Errorf("look for free space in %s: %w", dir, err)
		}
		needs[device] += bytes
		if needs[device] > free {
			return fmt.Errorf("%w: %s needs %d MiB and has %d MiB", ErrNoSpace, dir, needs[device]>>20, free>>20)
		}
		return nil
	}
	for i, target := range plan.Build {
		bytes := plan.memberBytes()
		if i == 0 && plan.consume && !plan.trims() {
			bytes -= plan.Snapshot.Size
			if over := plan.Snapshot.Overlay(); over != nil {
				bytes += over.Appended()
			}
		}
		if err := add(target.Dir, bytes); err != nil {
			return err
		}
	}
	return nil
}

// CheckRoom returns ErrNoSpace unless dir has room for size bytes of what, and for the log of an etcd on the same disk.
func CheckRoom(what string, size int64, dir string) error {
	return checkFree(ErrNoSpace, what, size+walBytes, dir)
}

// WorkDir returns the folder for the temporary files of a restore into target. It is on the target's disk, even if the
// target is a mounted volume.
func WorkDir(target string) string {
	dir, _ := existing(target) // the plan reports a target that can't be used
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return filepath.Dir(dir)
	}
	return dir
}

// existing returns dir, or the nearest directory above it that exists.
func existing(dir string) (string, error) {
	for {
		_, err := os.Stat(dir)
		if err == nil || !errors.Is(err, fs.ErrNotExist) {
			return dir, err
		}
		dir = filepath.Dir(dir)
	}
}

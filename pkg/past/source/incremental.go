package source

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package is for the folders of Gardener's etcd-backup-restore. Beside its full snapshots, that tool keeps
// incremental ones with the later changes, in a format of its own. They are never applied, so the user has to be told.

// gardenerPattern matches KIND-FIRST-LAST-SECONDS, and endings such as .gz and .final:
// https://github.com/gardener/etcd-backup-restore/blob/master/pkg/snapstore/snapshot.go
var gardenerPattern = regexp.MustCompile(`^(Full|Incr)-\d+-(\d{1,18})-(\d{10})(\.\w+)*$`)

// gardenerName is what the name of such a file says. It is zero for any other name.
type gardenerName struct {
	full, incremental bool
	last              int64 // revision
	taken             time.Time
}

func parseGardenerName(name string) gardenerName {
	match := gardenerPattern.FindStringSubmatch(name)
	if match == nil {
		return gardenerName{}
	}
	last, _ := strconv.ParseInt(match[2], 10, 64) // the pattern limits both
	seconds, _ := strconv.ParseInt(match[3], 10, 64)
	return gardenerName{full: match[1] == "Full", incremental: match[1] == "Incr", last: last, taken: time.Unix(seconds, 0).UTC()}
}

// gardenerName returns what the file's name says.
func (f file) gardenerName() gardenerName {
	if IsAddress(f.path) {
		_, name := splitAddress(f.path)
		return parseGardenerName(name)
	}
	return parseGardenerName(filepath.Base(f.path))
}

// unappliedChanges returns a warning if incremental snapshots beside the file continue it.
func (f file) unappliedChanges(ctx context.Context) []warning.Warning {
	own := f.gardenerName()
	if !own.full {
		return nil
	}
	files, err := f.listNeighbors(ctx)
	if err != nil {
		return []warning.Warning{warning.Advisory(warning.Chosen,
			"can't look for incremental snapshots beside %s, whose newer changes would not be applied: %v", f.path, err)}
	}
	files = slices.DeleteFunc(files, func(other SnapshotFile) bool {
		name := parseGardenerName(other.Name)
		return !name.incremental || name.last <= own.last || name.taken.Before(own.taken)
	})
	if len(files) == 0 {
		return nil
	}
	newest := slices.MaxFunc(files, oldestFirst)
	return []warning.Warning{warning.Advisory(warning.Chosen,
		"the newer changes in %s of etcd-backup-restore are not applied (the newest is %s, of %s); "+
			"to keep them, restore with that tool's etcdbrctl", etcd.Count(len(files), "incremental snapshot"), newest.Name, stamp(newest.Time))}
}

// listNeighbors returns the files in the file's folder, without reading any.
func (f file) listNeighbors(ctx context.Context) (_ []SnapshotFile, err error) {
	if !IsAddress(f.path) {
		return listFolder(filepath.Dir(f.path))
	}
	place := f.Archive
	place.Location, _ = splitAddress(f.path)
	bucket, err := place.openBucket(ctx, false)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, bucket.Close()) }()
	return listBucket(ctx, bucket)
}

package source

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	encryption "filippo.io/age"
	"gocloud.dev/blob"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package finds the snapshots in a folder or below a bucket's prefix, for every command.
//
// A file's content decides, whichever tool has named it. The name counts only if the content can't be seen, as without
// the key of an encrypted file, or for an address before its store is asked. Once a file is seen to be a snapshot, the
// older ones whose names differ only in their digits are not read.

const (
	mostListed  = 100_000
	mostRead    = 256
	longestLook = 30 * time.Second // for the reading; what is left then is not seen
)

var (
	// usualEnding matches the endings of a snapshot, and the default names of k3s and RKE2.
	usualEnding = regexp.MustCompile(`(?i)\.(db|snap|snapshot|age|gz|tgz|zst|xz|bz2|tar|zip)$|^(etcd-snapshot|on-demand)-.*-\d{10}$`)
	// usualWord matches what tools put into the names of their snapshots.
	usualWord = regexp.MustCompile(`(?i)etcd|snap|on-demand|k0s_backup|\.db`)
	// noBackup matches hidden files, those that are being written, and those of a data directory or an archive.
	noBackup = regexp.MustCompile(`^\.|\.(part|partial|tmp)$|^[0-9a-f]{16}\.snap\.db$|^base-[0-9a-f]{16}-`)

	digits     = regexp.MustCompile(`\d+`)
	timeInName = regexp.MustCompile(`\d{8}T\d{6}Z|\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(Z|[+-]\d\d:\d\d)`)
)

// HasSnapshotEnding reports whether a name ends like that of a snapshot. It is for a file that can't be looked into.
func HasSnapshotEnding(name string) bool { return usualEnding.MatchString(name) }

// SnapshotFile is a file in a folder of snapshots. It was not verified.
type SnapshotFile struct {
	Name  string    `json:"name"`
	Time  time.Time `json:"time"` // from its name, because a copy is newer; or else when it was written
	Bytes int64     `json:"bytes"`

	written time.Time
	unseen  bool // its content can't be seen, so only its name counts
}

func newSnapshotFile(name string, size int64, written time.Time) SnapshotFile {
	f := SnapshotFile{Name: name, Time: written, Bytes: size, written: written}
	for _, layout := range []string{"20060102T150405Z", time.RFC3339} {
		if at, err := time.Parse(layout, timeInName.FindString(name)); err == nil {
			f.Time = at.UTC()
		}
	}
	if match := fileName.FindStringSubmatch(name); match != nil {
		seconds, _ := strconv.ParseInt(match[1], 10, 64)           // ten digits
		if at := time.Unix(seconds, 0).UTC(); at.Before(written) { // a date with its hour has ten digits too
			f.Time = at
		}
	}
	if taken := parseGardenerName(name).taken; !taken.IsZero() {
		f.Time = taken
	}
	return f
}

// Doubtful reports whether backup has set the file aside, because its member was behind or corrupt.
func (f SnapshotFile) Doubtful() bool { return strings.Contains(f.Name, "-doubtful.db") }

func oldestFirst(a, b SnapshotFile) int {
	return cmp.Or(a.Time.Compare(b.Time), a.written.Compare(b.written), strings.Compare(a.Name, b.Name))
}

// Folder is what lies in a folder, or below a bucket's prefix. Each list has the oldest file first.
type Folder struct {
	Snapshots []SnapshotFile
	Broken    []SnapshotFile // are named *.db, and have no snapshot, as after a job that has failed
	Unseen    []SnapshotFile // can't be looked into, and are not named like a snapshot
	Others    []SnapshotFile
	// Incremental are the files of changes that etcd-backup-restore keeps beside its snapshots.
	Incremental []SnapshotFile
}

// ReadFolder looks into the files of a folder on this machine. identities may be nil.
func ReadFolder(ctx context.Context, dir string, identities snapshot.Identities) (Folder, error) {
	files, err := listFolder(dir)
	if err != nil {
		return Folder{}, err
	}
	return classifyFiles(ctx, files, func(_ context.Context, f SnapshotFile) snapshot.Content {
		file, err := os.Open(filepath.Join(dir, f.Name))
		if err != nil {
			return snapshot.Unseen
		}
		defer file.Close() //nolint:errcheck // only read
		return snapshot.Glance(file, f.Bytes, identities)
	})
}

// readBucket is [ReadFolder] for any location.
func readBucket(ctx context.Context, bucket *store.Bucket, identities snapshot.Identities) (Folder, error) {
	if bucket.IsFolder() {
		return ReadFolder(ctx, bucket.String(), identities)
	}
	files, err := listBucket(ctx, bucket)
	if err != nil {
		return Folder{}, err
	}
	return classifyFiles(ctx, files, func(ctx context.Context, f SnapshotFile) snapshot.Content {
		return snapshot.Glance(bucket.ObjectAt(ctx, f.Name, f.Bytes), f.Bytes, identities)
	})
}

func listFolder(dir string) (files []SnapshotFile, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("look for snapshots: %w", err)
	}
	for _, entry := range entries[:min(len(entries), mostListed)] {
		if info, err := os.Stat(filepath.Join(dir, entry.Name())); err == nil && info.Mode().IsRegular() { // a pipe might never end
			files = append(files, newSnapshotFile(entry.Name(), info.Size(), info.ModTime()))
		}
	}
	return files, nil
}

func listBucket(ctx context.Context, bucket *store.Bucket) (files []SnapshotFile, err error) {
	err = bucket.EachObject(ctx, func(o *blob.ListObject) {
		if len(files) < mostListed && o.Key != "" { // a console's mark of the folder has no name
			files = append(files, newSnapshotFile(o.Key, o.Size, o.ModTime))
		}
	})
	return files, err
}

// identities is a [snapshot.Identities].
func (k *keyFiles) identities() ([]encryption.Identity, error) { return k.keys.Identities, nil }

// classifyFiles sorts files by what glance sees in them. It looks at the newest first, and of those at the ones with a usual name.
func classifyFiles(ctx context.Context, files []SnapshotFile, glance func(context.Context, SnapshotFile) snapshot.Content) (Folder, error) {
	if slices.ContainsFunc(files, func(f SnapshotFile) bool { return f.Name == "timeline.json" }) { // a part of an archive
		return Folder{}, nil
	}
	files = slices.DeleteFunc(files, func(f SnapshotFile) bool { return noBackup.MatchString(f.Name) })
	slices.SortFunc(files, oldestFirst)
	looking, cancel := context.WithTimeout(ctx, longestLook)
	defer cancel()
	contents, series, read := make([]snapshot.Content, len(files)), map[string]snapshot.Content{}, 0
	for _, usual := range []bool{true, false} {
		for i, f := range slices.Backward(files) {
			shape := digits.ReplaceAllString(f.Name, "0")
			switch content, known := series[shape]; {
			case usualWord.MatchString(f.Name) != usual:
			case f.Bytes == 0, parseGardenerName(f.Name).incremental: // one day has enough of those to use up mostRead
				contents[i] = snapshot.NoSnapshot
			case known && content != snapshot.NoSnapshot:
				contents[i] = content
			case read < mostRead && looking.Err() == nil:
				contents[i] = glance(looking, f)
				series[shape], read = contents[i], read+1
			}
		}
	}
	var folder Folder
	for i, f := range files {
		folder.add(f, contents[i])
	}
	return folder, ctx.Err()
}

func (d *Folder) add(f SnapshotFile, content snapshot.Content) {
	named := usualWord.MatchString(f.Name) && usualEnding.MatchString(f.Name)
	f.unseen = content == snapshot.Unseen
	switch {
	case parseGardenerName(f.Name).incremental:
		d.Incremental = append(d.Incremental, f)
	case content == snapshot.HasSnapshot, content == snapshot.Unseen && named:
		d.Snapshots = append(d.Snapshots, f)
	case content == snapshot.Unseen:
		d.Unseen = append(d.Unseen, f)
	case strings.HasSuffix(f.Name, ".db"):
		d.Broken = append(d.Broken, f)
	default:
		d.Others = append(d.Others, f)
	}
}

// Beside says what else the folder has, in one phrase for each kind, with the newest file of it.
func (d Folder) Beside() (kinds []string) {
	for _, kind := range []struct {
		files []SnapshotFile
		what  string
	}{
		{slices.SortedFunc(slices.Values(slices.Concat(d.Broken, d.Others)), oldestFirst), "without a snapshot"},
		{d.Unseen, "that can't be looked into"},
		{d.Incremental, "with changes that only etcd-backup-restore can apply"},
	} {
		if n := len(kind.files); n == 1 {
			kinds = append(kinds, fmt.Sprintf("1 file %s (%q)", kind.what, kind.files[0].Name))
		} else if n > 1 {
			kinds = append(kinds, fmt.Sprintf("%s %s (the newest is %q)", etcd.Count(n, "file"), kind.what, kind.files[n-1].Name))
		}
	}
	return kinds
}

// onlySnapshot returns the name of the file that a folder stands for, as in a backup of OpenShift, or "". That is never one
// beside a broken one, or beside files of changes. If other files can't be looked into, its name must have ".db".
func onlySnapshot(dir string) string {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() { // to open a pipe would wait
		return ""
	}
	folder, _ := ReadFolder(context.Background(), dir, nil) // the reader of the folder reports that
	if len(folder.Incremental) > 0 {
		return ""
	}
	all := slices.Concat(folder.Snapshots, folder.Broken)
	if len(all) != 1 || len(folder.Unseen) > 0 && !strings.Contains(all[0].Name, ".db") {
		return ""
	}
	return all[0].Name
}

// SnapshotsError means that a folder was taken for an archive or a data directory, and has files that are or may be snapshots.
type SnapshotsError struct {
	Folder string
	Files  []SnapshotFile // the snapshots that are not doubtful; empty if there are only files that can't be looked into
	Newest string         // the path or the address of the newest of Files, or else of those others
	Beside []string       // see [Folder.Beside]
}

func (e *SnapshotsError) Error() string {
	if len(e.Files) == 0 {
		return e.Folder + " is no archive or data directory, and has " + strings.Join(e.Beside, " and ")
	}
	text := e.Folder + " is a folder of snapshot files, and no archive or data directory"
	if len(e.Beside) > 0 {
		text += "\nit also has " + strings.Join(e.Beside, " and ")
	}
	return text
}

// snapshotsIn returns a [*SnapshotsError] for a folder at a location, or nil if nothing in it may be a snapshot.
func snapshotsIn(location string, folder Folder) error {
	files := slices.DeleteFunc(folder.Snapshots, SnapshotFile.Doubtful)
	offered := slices.Concat(folder.Unseen, files)
	if len(offered) == 0 {
		return nil
	}
	place := location
	if IsAddress(location) {
		place, _, _ = strings.Cut(location, "?")
	}
	newest := strings.TrimSuffix(place, "/") + "/" + offered[len(offered)-1].Name + location[len(place):]
	return &SnapshotsError{Folder: location, Files: files, Newest: newest, Beside: folder.Beside()}
}

// Package snapshot reads and verifies etcd databases, in snapshot files and in data directories.
//
//	file, err := Open(ctx, "snapshot.db")
//	if err != nil {
//		return err // it is damaged, or not a snapshot
//	}
//	fmt.Println(file.Contents.Revision, file.Contents.HashKV)
//
// It reads the pages through an io.ReaderAt, without bbolt, because bbolt crashes the process if a
// file is damaged. A file that this package accepts is safe to open with bbolt.
package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	// ErrNotSnapshot means that the file is not an etcd snapshot.
	ErrNotSnapshot = hint.New("not an etcd snapshot",
		hint.Plain.Say("use a snapshot file; this lists those in this folder, and restores nothing: %s", hint.SeeSnapshots))
	// ErrGzip is ErrNotSnapshot for a file that is compressed with gzip.
	ErrGzip = hint.Wrap(fmt.Errorf("%w: it is compressed with gzip: unpack it first", ErrNotSnapshot),
		hint.Cause.Say("unpack your file, then use unpacked.db instead: gunzip <FILE >unpacked.db"))
	// ErrNoChecksum means that the file is an etcd database without the sha256 that every snapshot
	// ends with, so it can't be verified. It wraps ErrNotSnapshot.
	ErrNoChecksum = hint.Wrap(fmt.Errorf("%w: it has no sha256 at its end: the database was copied out of a data directory, "+
		"where it may be half written, or the file lost its last bytes", ErrNotSnapshot),
		hint.Cause.Say("if you have its whole data directory, restore that, which has newer writes; or restore only this database: %s",
			rerun.Overrule(rerun.NoChecksum)))
	// ErrDamaged means that the file is an etcd snapshot, but truncated or changed.
	ErrDamaged = hint.New("snapshot is damaged", hint.Obstacle.Say("restore another snapshot; list those in this folder: %s", hint.SeeSnapshots))
)

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrDamaged, fmt.Sprintf(format, args...))
}

// File is a verified snapshot file.
type File struct {
	Path     string        `json:"path"`
	Size     int64         `json:"size"`
	SHA256   string        `json:"sha256"` // of the whole file, in hex
	Contents etcd.Contents `json:"contents"`
	Members  []etcd.Member `json:"members"` // from the member list in the snapshot
	Alarms   []etcd.Alarm  `json:"alarms,omitempty"`
	Version  string        `json:"version"` // stored cluster version; empty before 3.5
	// Warnings describe irregularities that don't prevent a restore.
	Warnings []warning.Warning `json:"warnings,omitempty"`
	// Doubt is the one of Warnings that is about likely damage, which can't be proven; or it is zero.
	Doubt warning.Warning `json:"-"`
	// Gaps is the one of Warnings that is about lost records; or it is zero.
	Gaps warning.Warning `json:"-"`

	file  *os.File // the file given to OpenFile, which the caller closes
	found *Found   // set by Found.Open
	over  *Overlay // set by OpenOverlay; it is read in place of file
	// layout spares passes over a copy. It is nil unless this package made the File.
	layout *layout
}

// Damage returns those of Warnings that say that the member had lost a part of its data before the snapshot was taken.
func (f *File) Damage() []warning.Warning {
	return slices.DeleteFunc([]warning.Warning{f.Doubt, f.Gaps}, warning.Warning.IsZero)
}

// layout is what the verification has learned about the pages and records of a database.
type layout struct {
	meta   boltMeta
	used   bitmap // pages
	hashed selection
	asked  map[HashRange]uint32

	latest, readable remainder // without and with history
	others           packer    // all buckets but "key"
	pods             etcdPods
	landmarks        spans
	milestones       []milestone
}

// Open verifies a snapshot file (its sha256, the structure of the database, and its revisions) and
// reads its contents. Errors wrap ErrNotSnapshot (or ErrNoChecksum if nothing else is wrong) or
// ErrDamaged, or are about reading the file.
//
// It hashes the file while it reads its pages, and writes nothing. The memory that it needs depends on the number
// of keys, see scan, and on the largest value.
func Open(ctx context.Context, path string) (*File, error) {
	return open(ctx, path, checkSHA256)
}

// InspectFile is Open for a file that was just written, and leaves SHA256 empty. sum is the CRC-32C of the bytes that were
// written, whose sha256 is already checked. Comparing it shows whether the same bytes are read
// back, and costs a tenth of the sha256.
func InspectFile(ctx context.Context, path string, sum uint32) (*File, error) {
	return open(ctx, path, func(ctx context.Context, r io.ReaderAt, size int64) (string, error) {
		return "", checkCRC(ctx, r, size, sum)
	})
}

// OpenFile is Open for an open file, which must stay open while the File is used. sha256 is the hash of the whole file,
// in hex, if the caller has just verified it; if it is empty, OpenFile verifies it. Errors don't name the file, which
// may have no name.
func OpenFile(ctx context.Context, file *os.File, sha256 string) (*File, error) {
	check := checkSHA256
	if sha256 != "" {
		check = func(context.Context, io.ReaderAt, int64) (string, error) { return sha256, nil }
	}
	size, err := fileSize(file)
	if err != nil {
		return nil, err
	}
	f, err := read(ctx, file, size, check)
	if err != nil {
		return nil, err
	}
	f.Path, f.file = file.Name(), file
	return f, nil
}

func open(ctx context.Context, path string, check check) (*File, error) {
	file, size, err := openRegular(path)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", path, err)
	}
	defer file.Close() //nolint:errcheck // only read
	f, err := read(ctx, file, size, check)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", path, err)
	}
	f.Path = path
	return f, nil
}

// check verifies the size bytes of r, and returns their sha256 if it knows it.
type check func(ctx context.Context, r io.ReaderAt, size int64) (sha256 string, err error)

// read verifies the snapshot in the size bytes of r.
func read(ctx context.Context, r io.ReaderAt, size int64, check check) (*File, error) {
	if err := checkSeal(r, size); err != nil {
		return nil, err
	}
	return verifyBeside(ctx, r, size, check)
}

// verifyBeside verifies the database in r while check runs. The error of check comes first: it explains any other.
func verifyBeside(ctx context.Context, r io.ReaderAt, size int64, check check, asked ...HashRange) (*File, error) {
	var sum string
	checking, ctx := errgroup.WithContext(ctx)
	checking.Go(func() (err error) {
		sum, err = check(ctx, r, size)
		return err
	})
	f, err := verify(ctx, r, size, asked...)
	if err := cmp.Or(checking.Wait(), err); err != nil {
		return nil, err
	}
	f.Size, f.SHA256 = size, sum
	return f, nil
}

// verify is [Database.verify] for the database in r. On the way, it finds the HashKV of the first of asked that the database has.
func verify(ctx context.Context, r io.ReaderAt, size int64, asked ...HashRange) (*File, error) {
	d, err := OpenDatabase(ctx, r, size)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(asked, func(r HashRange) bool { return d.has(r) && r.Revision >= d.finished }); i >= 0 {
		d.asked = &asked[i]
	}
	return d.verify(ctx)
}

// verify checks the whole database, and reads everything that a restore needs.
func (d *Database) verify(ctx context.Context) (*File, error) {
	d.measures = true
	found, err := d.scan(ctx, d.Revision, d.CompactRevision, nil)
	if err != nil {
		return nil, err
	}
	f := &File{Contents: d.contents(found), layout: found.layout(d.file.meta)}
	if d.asked != nil {
		f.layout.asked = map[HashRange]uint32{*d.asked: found.asked.hashKV.sum}
	}
	if f.Members, err = d.members(ctx); err != nil {
		return nil, err
	}
	if f.Warnings, err = d.formerMembers(ctx, f.Members); err != nil {
		return nil, err
	}
	if f.Alarms, err = d.alarms(ctx); err != nil {
		return nil, err
	}
	cluster, err := d.small(ctx, clusterBucket)
	if err != nil {
		return nil, err
	}
	f.Version = string(cluster[clusterVersionKey])
	f.Doubt = found.lost.warning()
	if !f.Doubt.IsZero() {
		f.Warnings = append(f.Warnings, f.Doubt)
	}
	if found.missing > 0 {
		f.Gaps = warning.Advisory(warning.State, "the source had lost the records of %s between %d and %d",
			etcd.Count(found.missing, "revision"), max(d.CompactRevision, 1), d.Revision)
		f.Warnings = append(f.Warnings, f.Gaps)
	}
	return f, nil
}

// HashKV returns that of a range, or ErrOutside. It reads the records again, unless the range was asked for when f was opened.
func (f *File) HashKV(ctx context.Context, r HashRange) (sum uint32, err error) {
	if sum, known := f.layout.asked[r]; known {
		return sum, nil
	}
	err = f.reopen(ctx, func(d *Database) (err error) {
		if !d.has(r) {
			return ErrOutside
		}
		sum, err = d.HashKVWith(ctx, nil, r.Revision, r.Compact)
		return err
	})
	return sum, err
}

// reopen calls read with f's database.
func (f *File) reopen(ctx context.Context, read func(*Database) error) error {
	r, size, done, err := f.Reader()
	if err != nil {
		return err
	}
	defer done()
	d, err := OpenDatabase(ctx, r, size)
	if err != nil {
		return err
	}
	return read(d)
}

// openRegular opens a regular file for reading, and returns ErrNotSnapshot for anything else.
func openRegular(path string) (*os.File, int64, error) {
	info, err := os.Stat(path) // before opening: opening a pipe would wait for its writer
	if err != nil {
		return nil, 0, bare(err)
	}
	switch {
	case info.IsDir():
		return nil, 0, fmt.Errorf("%w: it is a directory", ErrNotSnapshot)
	case !info.Mode().IsRegular():
		return nil, 0, fmt.Errorf("%w: it is not a regular file", ErrNotSnapshot)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, bare(err)
	}
	return file, info.Size(), nil
}

func fileSize(file *os.File) (int64, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, bare(err)
	}
	return info.Size(), nil
}

// bare removes the path from a file error, because the caller adds it.
func bare(err error) error {
	if e, ok := err.(*fs.PathError); ok { //nolint:errorlint // only what os itself returned
		return e.Err
	}
	return err
}

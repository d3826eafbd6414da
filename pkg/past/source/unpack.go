package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// unpacked is the snapshot in a user's file. Its sha256 is checked, if it has one.
type unpacked struct {
	*snapshot.Found
	close  func() error
	member string // its folder in the file, if that has a whole data directory
	// changed means that its sha256 is wrong. It is Bare then.
	changed bool
}

// unpack opens the file. If it needs a temporary file, that is encrypted, and in dir or else the scratch folder.
func (f file) unpack(ctx context.Context, dir string) (*unpacked, error) {
	if info, err := os.Stat(f.path); f.path == "-" || err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		f.step("reading the snapshot from a pipe, until that ends")
	}
	checkRoom := func(size int64) error { return restore.CheckRoom("the unpacked snapshot", size, dir) }
	data, err := f.read(ctx, snapshot.UnpackOptions{
		Stdin: f.Stdin, Identities: f.Identities, CheckRoom: checkRoom,
		Scratch: func(size int64) (_ *durable.Scratch, err error) {
			if dir == "" {
				dir, err = ScratchDir(f.Scratch)
			}
			if err != nil {
				return nil, err
			}
			if err := checkRoom(size); err != nil {
				return nil, err
			}
			return durable.NewScratch(dir)
		},
		OnUnread: func() {
			f.warn(warning.Advisory(warning.State, "%s goes on for very long after its first snapshot, and the rest is not read", f.path))
		},
	})
	if err != nil {
		return nil, f.failed(err)
	}
	found, err := snapshot.Find(ctx, data, data.Size())
	if err == nil && found.Bare && errors.Is(snapshot.ExplainPacking(data, snapshot.ErrDamaged), snapshot.ErrLineEnds) { // its size fits by chance
		err = snapshot.ErrDamaged
	}
	err = snapshot.ExplainPacking(data, err)
	changed := errors.Is(err, snapshot.ErrDamaged)
	if changed {
		found, err = f.despiteChecksum(ctx, data, err)
	}
	if err != nil {
		return nil, errors.Join(f.failed(err), data.Close())
	}
	if found.Stray > 0 {
		f.warn(warning.Note(warning.State, "%s has %s besides the snapshot; only the snapshot is read, so there is nothing to do",
			f.path, etcd.Count(found.Stray, "byte")))
	}
	packed, _ := data.(snapshot.PackedDataDir)
	return &unpacked{found, data.Close, packed.Member, changed}, nil
}

// read opens the file, or fetches the snapshot with its name or address into an encrypted temporary file.
func (f file) read(ctx context.Context, o snapshot.UnpackOptions) (snapshot.Unpacked, error) {
	if IsAddress(f.path) {
		return snapshot.FetchPacked(ctx, f.path, f.download, o)
	}
	if !f.Fetches() {
		return snapshot.Unpack(ctx, f.path, o)
	}
	return snapshot.FetchPacked(ctx, f.path, func(ctx context.Context, w io.Writer) error { return f.Fetch(ctx, f.path, w) }, o)
}

// failed adds the file's name to an error.
func (f file) failed(err error) error {
	if own, ok := errors.AsType[*fs.PathError](err); ok && own.Path == f.path {
		err = own.Err
	}
	return &fs.PathError{Op: "read snapshot", Path: f.path, Err: err}
}

// bareWarning is for a database without a sha256 that fits.
func (f file) bareWarning(u *unpacked) warning.Warning {
	if u.changed {
		return warning.Advisory(warning.Chosen, "%s has a wrong sha256, and is read anyway: its pages are sound, but a changed value can't be noticed", f.path)
	}
	if u.member != "" {
		return warning.Advisory(warning.Chosen,
			"%s has a whole data directory, and only its database is read; for the newest writes, unpack it and restore that folder", f.path)
	}
	return warning.Advisory(warning.Chosen, "%s is a database without a checksum: a changed value can't be noticed, "+
		"and the newest writes may be only in its member's write-ahead log", f.path)
}

// packedDirError means that a tar or zip file has a data directory, whose write-ahead log can't be read in there.
type packedDirError struct {
	Member string // the path of its folder member in that file
}

func (e *packedDirError) Error() string {
	return fmt.Sprintf("it is a packed data directory (%q), and no snapshot: its newest writes are in its write-ahead log", e.Member)
}

func (e *packedDirError) Unwrap() error { return snapshot.ErrNoChecksum }

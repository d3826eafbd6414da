package restore

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// FetchBase writes a base of an archive into an empty file, and verifies it. If the size in the base's .info exceeds
// the free space, it returns ErrNoSpace and writes nothing.
func FetchBase(ctx context.Context, a *store.Archive, timeline store.TimelineID, b store.Base, file *os.File) (*snapshot.File, error) {
	var s *snapshot.File
	err := fetchBase(ctx, a, timeline, b, file, func(ctx context.Context) (err error) {
		s, err = snapshot.OpenFile(ctx, file, b.Info.SHA256)
		if err != nil { // the store compares the sha256
			return fmt.Errorf("read base of revision %d: %w", b.Revision, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// fetchBase is [store.Archive.FetchBase] with the checks of the free space and of the base's revision.
func fetchBase(ctx context.Context, a *store.Archive, timeline store.TimelineID, b store.Base, file *os.File, examine func(context.Context) error) error {
	if err := CheckBaseSpace(b, filepath.Dir(file.Name())); err != nil {
		return err
	}
	return a.FetchBase(ctx, timeline, b, file, func(ctx context.Context) error {
		d, err := snapshot.OpenDatabase(ctx, file, b.Info.Size)
		if err != nil {
			_, exact := snapshot.OpenFile(ctx, file, b.Info.SHA256) // it says what the file is instead
			err = cmp.Or(exact, err)
		} else if segment.Revision(d.Revision) != b.Info.Last {
			err = fmt.Errorf("%w: it ends at revision %d, but its .info file says %d", store.ErrDamaged, d.Revision, b.Info.Last)
		}
		if err != nil {
			return fmt.Errorf("read base of revision %d: %w", b.Revision, err)
		}
		return examine(ctx)
	})
}

// CheckBaseSpace returns ErrNoSpace if the size in a base's .info exceeds the free space in dir.
func CheckBaseSpace(b store.Base, dir string) error {
	return checkFree(ErrNoScratchSpace, fmt.Sprintf("base of revision %d", b.Revision), b.Info.Size, dir)
}

// CheckFree returns ErrNoSpace if dir has less than size bytes free.
func CheckFree(what string, size int64, dir string) error {
	return checkFree(ErrNoSpace, what, size, dir)
}

func checkFree(full error, what string, size int64, dir string) error {
	free, _, err := freeSpace(dir)
	if err != nil {
		return fmt.Errorf("look for free space in %s: %w", dir, err)
	}
	if size > free {
		return fmt.Errorf("%w: %s needs %d MiB in %s, which has %d MiB", full, what, size>>20, dir, free>>20)
	}
	return nil
}

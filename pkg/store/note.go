package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gocloud.dev/blob"
)

// notesFolder is next to the timelines. Its name is no timeline's ID, so readers pass over it.
const notesFolder = "agents"

// SingleNote returns the note of version 1 that a cluster's writer has left. Errors are ErrNotFound, ErrDamaged and the store's.
func SingleNote[T any](ctx context.Context, a *Archive, clusterID string) (note T, err error) {
	_, err = a.getDocument(ctx, notesFolder, "writer-"+clusterID+".json", &note)
	return note, err
}

// Notes is a series of small documents through which the agents of an archive agree on a writer. They are numbered
// from 1, and each is written once. No restore depends on them.
//
// Each pair of a number's digits is a folder. So no listing has more than 100 names, however many notes there are.
type Notes[T any] struct {
	Archive *Archive
	Name    string
}

const (
	noteLevels = 5
	lastNote   = 99_99_99_99_99 // a note every 4 seconds lasts for 1,200 years
)

func (s Notes[T]) object(n int64) string {
	return fmt.Sprintf("%s/%02d/%02d/%02d/%02d/%02d.json", s.Name, n/1e8, n/1e6%100, n/1e4%100, n/100%100, n%100)
}

// Newest returns the number after which the series goes on: that of its newest note, or 0 if it has none. If the last
// folder is empty, it is the number before that folder's first: the folder is new, or its notes were deleted.
func (s Notes[T]) Newest(ctx context.Context) (n int64, err error) {
	folder, empty := s.Archive.key(notesFolder, s.Name+"/"), false
	for level := 1; level <= noteLevels; level++ {
		if n *= 100; empty {
			continue
		}
		names, err := s.Archive.bucket.names(ctx, folder)
		if err != nil {
			return 0, err
		}
		suffix := ""
		if level == noteLevels {
			suffix = ".json"
		}
		highest := highestPair(names, suffix)
		n, empty, folder = n+max(highest, 0), highest < 0, fmt.Sprintf("%s%02d/", folder, highest)
	}
	if empty {
		return max(n-1, 0), nil
	}
	return n, nil
}

// highestPair returns the highest number among the names that are two digits and a suffix; -1 if there is none.
func highestPair(names []string, suffix string) int64 {
	highest := int64(-1)
	for _, name := range names {
		digits, ok := strings.CutSuffix(name, suffix)
		if n, err := strconv.ParseUint(digits, 10, 8); ok && err == nil && len(digits) == 2 {
			highest = max(highest, int64(n))
		}
	}
	return highest
}

// Get returns a note. Errors are ErrNotFound, ErrDamaged and the store's.
func (s Notes[T]) Get(ctx context.Context, n int64) (note T, err error) {
	if s.Archive.bucket.dir != "" {
		// NFS remembers for up to a minute that a file is missing, unless its folder is opened: nfs(5), "lookupcache".
		if _, err := s.Newest(ctx); err != nil {
			return note, err
		}
	}
	_, err = s.Archive.getDocument(ctx, notesFolder, s.object(n), &note)
	return note, err
}

// Put stores a note. It returns ErrExists if another note has the number, but not every store notices that if both
// arrive at once.
func (s Notes[T]) Put(ctx context.Context, n int64, note T) error {
	if n > lastNote {
		return fmt.Errorf("no number is left for a note: delete %s", s.Archive.key(notesFolder, s.Name+"/"))
	}
	return s.Archive.putDocument(ctx, notesFolder, s.object(n), note, nil)
}

// Delete deletes a note, if it exists.
func (s Notes[T]) Delete(ctx context.Context, n int64) error {
	b := s.Archive.bucket
	if err := s.Archive.remove(ctx, notesFolder, s.object(n)); err != nil || b.dir == "" || n%100 != 99 {
		return err
	}
	return b.share.do(ctx, 0, func() error {
		path := filepath.Join(b.dir, filepath.FromSlash(s.Archive.key(notesFolder, s.object(n))))
		for range noteLevels - 1 {
			path = filepath.Dir(path)
			_ = os.Remove(path) // it stays if other files are in it
		}
		return nil
	})
}

// names returns the names of the objects and folders directly in a folder. In a file system, it looks at none of them.
func (b *Bucket) names(ctx context.Context, folder string) (names []string, err error) {
	if b.dir != "" {
		return await(ctx, b.share, 0, func(func()) ([]string, error) {
			names, err := sortedNames(filepath.Join(b.dir, filepath.FromSlash(folder)))
			if gone := b.share.checkArchive(folder); errors.Is(err, fs.ErrNotExist) {
				return nil, cmp.Or(b.checkFolder(), gone)
			}
			return names, err
		})
	}
	err = b.list(ctx, folder, func(o *blob.ListObject) {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(o.Key, folder), "/"))
	})
	return names, err
}

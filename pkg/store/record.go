package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A timeline has two records that change: pruned.json and verified.json. A bucket may keep each version of an object, or
// refuse to replace it. So there, a record is written once, and each later edition has a number, in a folder of its own.

// editionsFolder is in a timeline's folder. Programs that know no editions don't look into it.
const editionsFolder = "records/"

// record is a document of a timeline that changes.
type record struct {
	archive  *Archive
	timeline TimelineID
	object   string
}

func (r record) folder() string {
	if r.timeline == recordsFolder { // the record of the whole archive has only editions
		return r.object + "/"
	}
	return editionsFolder + strings.TrimSuffix(r.object, ".json") + "/"
}

func (r record) edition(n int64) string { return fmt.Sprintf("%s%010d.json", r.folder(), n) }

// editions returns the numbers of the editions, ascending. A folder has some if it is a copy of a bucket.
func (r record) editions(ctx context.Context) (numbers []int64, err error) {
	names, err := r.archive.bucket.names(ctx, r.archive.key(r.timeline, r.folder()))
	for _, name := range names {
		if n, err := strconv.ParseUint(strings.TrimSuffix(name, ".json"), 10, 32); err == nil && r.folder()+name == r.edition(int64(n)) {
			numbers = append(numbers, int64(n))
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// newestEdition returns the content of a record's newest edition, which is zero if there is none, and the numbers of all.
// Errors are ErrDamaged, with the numbers, and the store's.
func newestEdition[T any](ctx context.Context, r record) (content T, numbers []int64, err error) {
	for range 2 { // a newer one may take its place after the listing
		if numbers, err = r.editions(ctx); err != nil || len(numbers) == 0 {
			return content, nil, err
		}
		if _, err = r.archive.getDocument(ctx, r.timeline, r.edition(slices.Max(numbers)), &content); !errors.Is(err, ErrNotFound) {
			return content, numbers, err
		}
	}
	return content, numbers, nil
}

// putEdition stores the edition after some others. It returns ErrExists if another program has just done so.
func putEdition[T any](ctx context.Context, r record, after []int64, content T) error {
	next := int64(1)
	if len(after) > 0 {
		next += slices.Max(after)
	}
	return r.archive.putDocument(ctx, r.timeline, r.edition(next), content, nil)
}

// remove deletes editions, the oldest first.
func (r record) remove(ctx context.Context, numbers []int64) error {
	for _, n := range numbers {
		if err := r.archive.remove(ctx, r.timeline, r.edition(n)); err != nil {
			return err
		}
	}
	return nil
}

// removeAll deletes the record with its editions.
func (r record) removeAll(ctx context.Context) error {
	numbers, err := r.editions(ctx)
	if err == nil {
		err = r.remove(ctx, numbers)
	}
	if err != nil {
		return err
	}
	return r.archive.remove(ctx, r.timeline, r.object)
}

// untilFirst calls write again while another program is faster. Each control plane node may run one.
func untilFirst(write func() error) (err error) {
	for range 10 {
		if err = write(); !errors.Is(err, ErrExists) {
			break
		}
	}
	return err
}

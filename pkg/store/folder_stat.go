package store

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"os"
	"slices"
)

func sortedNames(dir string) ([]string, error) {
	folder, err := os.Open(dir + string(os.PathSeparator)) // with the separator, a named pipe is refused, and not waited for
	if err != nil {
		return nil, err
	}
	defer folder.Close() //nolint:errcheck // only read
	names, err := folder.Readdirnames(-1)
	slices.Sort(names)
	return names, err
}

// statAll describes files of a folder, in order, without those that are gone. It asks for several at once: two weeks have
// over 100,000, and on a network share each may be a round trip.
func statAll(ctx context.Context, dir string, names []string, progress func()) iter.Seq2[fs.FileInfo, error] {
	const perBatch, atOnce = 64, 8
	stat := func(_ context.Context, batch []string) ([]fs.FileInfo, error) {
		infos := make([]fs.FileInfo, 0, len(batch))
		for _, name := range batch {
			progress()
			if info, err := os.Lstat(dir + string(os.PathSeparator) + name); err == nil {
				infos = append(infos, info)
			} else if !errors.Is(err, fs.ErrNotExist) { // or else it was renamed or pruned just now
				return nil, err
			}
		}
		return infos, nil
	}
	return func(yield func(fs.FileInfo, error) bool) {
		batches := slices.Collect(slices.Chunk(names, perBatch))
		for infos, err := range readAhead(ctx, batches, atOnce, func([]string) int64 { return 0 }, stat, func([]fs.FileInfo) {}) {
			if err != nil {
				yield(nil, err)
				return
			}
			for _, info := range infos {
				if !yield(info, nil) {
					return
				}
			}
		}
	}
}

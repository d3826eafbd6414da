package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// keepOthers is how long the files of other archives wait for a writer of their own.
const keepOthers = 30 * 24 * time.Hour

// Claim finds the files that earlier writers have left, and calls take for each one that the archive lacks, in the order of
// their revisions. take must leave or remove the file. Claim deletes the others, and warns if changes are lost with them.
//
// It asks the store only if there are files. After an error of the store or of take, the remaining files stay.
func (f *waitingFolder) Claim(ctx context.Context, warn func(warning.Warning), take func(*waitingFile) error) error {
	if f == nil || checkPrivate(f.dir) != nil { // a writer reports that at its first file
		return nil
	}
	durable.SweepPartial(f.unfinished())
	files := f.open(warn)
	defer func() { leaveAll(files) }()
	if len(files) == 0 {
		return nil
	}
	timelines, err := f.archive.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) {
		return err
	}
	if len(timelines) == 0 { // its share may not be mounted
		return nil
	}
	slices.SortFunc(files, func(a, b *waitingFile) int {
		return cmp.Or(strings.Compare(a.Envelope.Timeline, b.Envelope.Timeline), cmp.Compare(a.Envelope.Summary.First, b.Envelope.Summary.First))
	})
	for len(files) > 0 {
		id, n := files[0].Envelope.Timeline, 1
		for n < len(files) && files[n].Envelope.Timeline == id {
			n++
		}
		contents := &store.Contents{}
		if at := slices.IndexFunc(timelines, func(t store.Timeline) bool { return string(t.ID) == id }); at >= 0 {
			contents, err = f.archive.Contents(ctx, timelines[at])
			if err != nil {
				return err
			}
		}
		group := files[:n]
		files = files[n:]
		if err := hand(group, contents, warn, take); err != nil {
			return err
		}
	}
	return nil
}

func leaveAll(files []*waitingFile) {
	for _, file := range files {
		file.Leave()
	}
}

// open locks the archive's files that no process has. It deletes damaged ones, and old ones of other archives.
func (f *waitingFolder) open(warn func(warning.Warning)) (files []*waitingFile) {
	entries, _ := os.ReadDir(f.dir) // the next call tries again
	for _, entry := range entries {
		own := strings.HasPrefix(entry.Name(), f.prefix)
		info, err := entry.Info()
		if err != nil || !info.Mode().IsRegular() || !strings.HasSuffix(entry.Name(), suffix) {
			continue
		}
		if !own && time.Since(info.ModTime()) < keepOthers {
			continue
		}
		file := f.lock(filepath.Join(f.dir, entry.Name()))
		if file == nil {
			continue
		}
		if !own {
			warn(warning.Advisory(warning.State, "deleted %s: its changes are for another archive, and no writer has taken them for 30 days", file.path))
			file.Remove()
			continue
		}
		file.Envelope, err = file.readEnvelope()
		switch {
		case errors.Is(err, segment.ErrVersion):
			_ = file.file.Close() // it is for the newer build that wrote it
		case err != nil:
			warn(warning.Advisory(warning.State, "the changes that an earlier writer left in %s are lost, unless etcd still has them: %v", file.path, err))
			file.Remove()
		default:
			files = append(files, file)
		}
	}
	return files
}

// lock returns nil if the file is gone, or another writer has it.
func (f *waitingFolder) lock(path string) *waitingFile {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	if inUse, _ := durable.LockPartial(file); inUse { // without locks, a segment may be uploaded twice, which readers allow
		_ = file.Close() // nothing was written
		return nil
	}
	return &waitingFile{folder: f, file: file, path: path, synced: true}
}

// hand is Claim for the files of one timeline, which are sorted.
func hand(files []*waitingFile, c *store.Contents, warn func(warning.Warning), take func(*waitingFile) error) error {
	spans := c.Spans()
	var lost error
	if wentOnWithout(c, files) {
		lost = errors.New("another writer has continued their timeline since, perhaps with a restored etcd")
	}
	var reached segment.Revision
	var first error
	for i, file := range files {
		s := file.Envelope.Summary
		if stored := c.From(s.First); len(stored) > 0 && stored[len(stored)-1].Last >= s.Last {
			file.Remove()
			continue
		}
		if err := cmp.Or(lost, file.check(spans, reached)); err != nil {
			first = cmp.Or(first, fmt.Errorf("from revision %d on: %w", s.First, err))
			file.Remove()
			continue
		}
		reached = max(reached, s.Last)
		if err := take(file); err != nil {
			leaveAll(files[i+1:])
			return err
		}
	}
	if first != nil {
		warn(warning.Advisory(warning.State, "changes that an earlier writer left on this machine can't be used, and were deleted: %v", first))
	}
	return nil
}

// wentOnWithout reports whether the timeline has some of the files' revisions, and these were captured after the last file.
// etcd may have been restored in between. Two histories in one timeline would make it unreadable.
func wentOnWithout(c *store.Contents, files []*waitingFile) bool {
	first, last := files[0].Envelope.Summary, files[len(files)-1].Envelope.Summary
	return slices.ContainsFunc(c.Segments, func(s store.Segment) bool {
		return s.Last >= first.First && s.First <= last.Last && s.Time.After(last.LastTime)
	})
}

// check returns an error unless the file is whole, and continues what can be restored, or the files up to reached.
func (f *waitingFile) check(spans []store.Span, reached segment.Revision) error {
	first := f.Envelope.Summary.First
	continues := func(s store.Span) bool { return s.First <= first && first <= s.Last+1 }
	if first > reached+1 && !slices.ContainsFunc(spans, continues) {
		return errors.New("the archive has no backup that they continue")
	}
	_, err := io.Copy(io.Discard, f.Envelope.CheckBody(f.Body()))
	return err
}

package store

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// fullDisk takes no write until it has had some deletions.
type fullDisk struct {
	*watched
	needs atomic.Int64
}

func (d *fullDisk) NewTypedWriter(ctx context.Context, key, contentType string, o *driver.WriterOptions) (driver.Writer, error) {
	if d.needs.Load() > 0 {
		return nil, syscall.ENOSPC
	}
	return d.watched.NewTypedWriter(ctx, key, contentType, o)
}

func (d *fullDisk) Delete(ctx context.Context, key string, o *driver.DeleteOptions) error {
	if !strings.HasSuffix(key, infoSuffix) {
		d.needs.Add(-1)
	}
	return d.watched.Delete(ctx, key, o)
}

func (s *shelf) fill(needs int64) *fullDisk {
	disk := &fullDisk{watched: &watched{folder: s.archive.bucket.Bucket, shelf: s}}
	disk.needs.Store(needs)
	s.archive.bucket.Bucket = blob.NewBucket(disk)
	return disk
}

// The bases of the days 0, 2, 4, 6 and 8 have the revisions 1000 to 1008, and each revision between them has a segment.
func TestPruneMakesRoom(t *testing.T) {
	for _, test := range []struct {
		name        string
		goes, stays []int // days; the segments up to day 6 go too
		spare       int64 // at least so many objects can go without a record
	}{
		{"the oldest bases go", []int{0, 2, 4}, []int{6, 8}, 3},
		{"bases in the middle go", []int{2, 4}, []int{0, 6, 8}, 2},
		{"only segments go", nil, []int{0, 2, 4, 6, 8}, 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newShelf(t)
			line := s.timeline(0, "", 0, 2, 4, 6, 8)
			for revision := segment.Revision(1001); revision <= 1008; revision++ {
				name := segment.Name{First: revision, Last: revision, Time: at(int(revision-1000) * minutesPerDay), Writer: 1}
				s.must(os.WriteFile(s.path(line, name.String()), make([]byte, minSegment), 0o600))
			}
			c := contentsOf(t, s.archive, line)
			p := &Pruning{Timeline: line.ID, Segments: c.Segments[:6], Names: []string{"some"}}
			p.Bases = slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return !slices.Contains(test.goes, int(b.Revision-1000)) })
			c.holes(p, at(0))

			disk := s.fill(1000)
			if err := s.archive.Prune(t.Context(), p); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("without room: %v", err)
			}
			c = contentsOf(t, s.archive, line)
			if len(c.Spans()) != 1 || len(c.Damaged)+len(c.Uncommitted) > 0 || 1000-disk.needs.Load() < test.spare {
				t.Errorf("after %d deletions without a record: the spans %+v, %v", 1000-disk.needs.Load(), c.Spans(), c.Damaged)
			}

			disk.needs.Store(1)
			s.must(s.archive.Prune(t.Context(), p))
			c = contentsOf(t, s.archive, line)
			if !slices.Equal(s.days(line), test.stays) || len(c.Segments) != 2 || !slices.Equal(c.Pruned, p.Holes) {
				t.Errorf("bases of the days %v, %d segments, pruned %+v, want %+v", s.days(line), len(c.Segments), c.Pruned, p.Holes)
			}
		})
	}
}

// Without its record, each of these bases would leave a gap that looks lost.
func TestPruneJoinsHolesWithoutRoom(t *testing.T) {
	s := newShelf(t)
	line := s.timeline(0, "", 0, 1, 2, 3, 4, 5, 6)
	without := func(days ...int) *Pruning {
		c := contentsOf(t, s.archive, line)
		p := &Pruning{Timeline: line.ID, Names: []string{"some"}}
		p.Bases = slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return !slices.Contains(days, int(b.Revision-1000)) })
		c.holes(p, at(0))
		return p
	}
	s.must(s.archive.Prune(t.Context(), without(1, 3, 5)))
	s.fill(1000)
	s.must(s.archive.Prune(t.Context(), without(2, 4)))
	c := contentsOf(t, s.archive, line)
	if !slices.Equal(s.days(line), []int{0, 6}) || len(c.Damaged) > 0 || !slices.Equal(c.Pruned, []Hole{{1001, 1005, at(0)}}) {
		t.Errorf("bases of the days %v, pruned %+v, %v", s.days(line), c.Pruned, c.Damaged)
	}
}

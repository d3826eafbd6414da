package source

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Changes calls each with the changes in s.Archive between two moments, including both. The zero Moment sets no limit.
// Where the history goes on in another timeline, there is a notice.
func Changes(ctx context.Context, s Spec, from, to Moment, each func(segment.Change) error) (err error) {
	from = s.asStart(from)
	l, parts, err := archiveReader{s}.openRange(ctx, from, to)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if _, err := l.checkChanges(ctx, parts, from, to); err != nil {
		return err
	}
	if err := l.checkEnd(time.Now()); err != nil && s.Etcd != nil && to.IsZero() { // it is read in place of etcd, which goes on
		s.warn(warning.Shortfall("%v", err))
	}
	for _, p := range parts {
		if p.crossed() {
			s.warn(warning.Note(warning.State, "here is %s, after revision %d; the changes go on in timeline %s", p.entry.what(), p.entry.Before, p.Timeline.ID))
		}
		if p.crossed() && !p.entry.Restored {
			s.warnOfGap(p.entry.Before+1, p.entry.After)
		}
		within := p.bounds()
		segments := within.choose(p.Cover(), time.Now())
		s.checkGaps(segments)
		err := eachChange(ctx, l.Archive, p.Timeline.ID, segments, func(change segment.Change) error {
			if !within.has(change) {
				return nil
			}
			return each(change)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func eachChange(ctx context.Context, a *store.Archive, id store.TimelineID, segments []store.Segment, each func(segment.Change) error) (err error) {
	reading := archive.ReadSegments(ctx, a, id, segments)
	defer func() { err = errors.Join(err, reading.Close()) }()
	for {
		record, err := reading.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if change, ok := record.(segment.Change); ok && err == nil {
			err = each(change)
		}
		if err != nil {
			return err
		}
	}
}

// bounds limit which changes are read; zero values mean no limit.
type bounds struct {
	from, to           time.Time
	fromRevision, last segment.Revision

	begins, ends segment.Revision // from applies only to changes up to begins, and to only to changes from ends on
}

func newBounds(from, to Moment) *bounds {
	return &bounds{from: from.at, to: to.at, fromRevision: segment.Revision(from.revision), last: segment.Revision(to.revision)}
}

// choose returns the segments that may have changes within the bounds. Their times are only labels, and a
// clock may have been wrong for a while: no segment is skipped because of a time that contradicts the times
// before or after it.
func (b *bounds) choose(segments []store.Segment, now time.Time) []store.Segment {
	first, last := 0, len(segments)
	newest := time.Time{}
	for i, s := range segments {
		if s.Time.After(newest) && !store.Ahead(s.Time, now) {
			if newest = s.Time; s.Time.Add(time.Millisecond).Before(b.from) { // the time in a name is rounded down
				first = i + 1
			}
		}
	}
	oldest := now.AddDate(1000, 0, 0)
	for i, s := range slices.Backward(segments) {
		if s.Time.Before(oldest) {
			if oldest = s.Time; !b.to.IsZero() && s.Time.After(b.to) { // the segment may have begun earlier
				last = i + 1
			}
		}
	}
	if first >= last {
		return nil
	}
	segments = segments[first:last]
	if b.begins = segments[0].Last; segments[0].Time.Before(b.from) {
		b.from = time.Time{}
	}
	if b.ends = segments[len(segments)-1].First; store.Ahead(segments[len(segments)-1].Time, now) {
		b.to = time.Time{}
	}
	return slices.DeleteFunc(slices.Clone(segments), func(s store.Segment) bool { return s.Last < b.fromRevision || b.last > 0 && s.First > b.last })
}

// has reports whether a change of a chosen segment is within the bounds.
func (b *bounds) has(c segment.Change) bool {
	return c.Revision >= b.fromRevision && (b.last == 0 || c.Revision <= b.last) &&
		(c.Revision > b.begins || !c.Upper.Before(b.from)) && (c.Revision < b.ends || b.to.IsZero() || !c.Lower.After(b.to))
}

// bounds returns the limits of a part's changes. It leaves out those that the part before it has too.
func (p part) bounds() *bounds {
	within := newBounds(p.from, p.to)
	if p.entry != nil && !p.entry.Restored {
		within.fromRevision = max(within.fromRevision, segment.Revision(p.entry.Before+1))
	}
	return within
}

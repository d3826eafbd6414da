package source

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Edits are the changes of an object between two revisions.
type Edits struct {
	From, To int64 // the oldest and the newest revision that was read
	// Begin and End are the times of From and To. They are zero if they are not known.
	Begin, End time.Time
	// ChangedBefore is the revision of a change before From, which was not read. It is 0 if none is known, or the user has
	// named the start.
	ChangedBefore int64
	// Further means that an archive may have earlier changes than those that were read.
	Further bool
	List    []Edit
	Breaks  []Crossing // of an archive, oldest first
}

// Edit is a change of an object.
type Edit struct {
	past.Edit
	Timeline store.TimelineID `json:"timeline,omitempty"` // of an archive; revisions may repeat in another one
}

// Crossing is a break in the history, and what became of an object in it.
type Crossing struct {
	Break
	// Effect is "none", "changed", "removed" or "added". It is empty if that is not known.
	Effect string       `json:"effect,omitempty"`
	Fields []past.Field `json:"fields,omitempty"`
	Next   int          `json:"next"` // the position of the first change after it
}

// History returns the changes of a key that keep accepts, between two moments, including both. The zero Moment sets no
// limit. Like [Open], it reads an archive if the running etcd has forgotten a moment. Without a moment, it reads etcd and
// the archive of [Spec.Further].
func History(ctx context.Context, s Spec, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	from = s.asStart(from)
	err = s.withFallback(ctx, cmp.Or(from, to), func(r reader) (again bool, err error) {
		if a, ok := r.(archiveReader); ok {
			found, err = a.history(ctx, key, from, to, keep)
		} else {
			found, err = s.history(ctx, r, key, from, to, keep)
		}
		return !from.IsZero() || !to.IsZero(), err
	})
	if err != nil || !found.Further || !to.IsZero() {
		return found, err
	}
	longer, known, err := s.Further(ctx)
	if !known && err == nil {
		return found, nil
	}
	var all Edits
	if err == nil {
		all, err = archiveReader{longer}.history(ctx, key, from, to, keep)
	}
	switch {
	case err == nil && (all.From <= found.From || len(all.Breaks) > 0):
		return all, nil
	case err == nil, errors.Is(err, ErrNoChanges): // etcd remembers more than the archive has
		found.Further = false
	case ctx.Err() == nil && s.Unread(err) != nil:
		s.warn(warning.Shortfall("only etcd's changes are shown, because the archive can't be read: %v", err))
	}
	return found, ctx.Err()
}

// history is History for a source that has all its revisions in one database.
func (s Spec) history(ctx context.Context, r reader, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	state, err := s.open(ctx, r, from)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	if found.From, found.To, err = state.Bounds(ctx); err != nil {
		return found, err
	}
	switch {
	case from.IsZero():
	case state.Revision < found.From:
		return found, fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, found.From)
	case state.Revision > found.To+1:
		return found, &OrderError{From: state.Revision, To: found.To}
	case state.Revision > found.To:
		found.From = found.To
	case from.revision > 0: // with the change of that revision
		found.From = max(found.From, from.revision-1)
	default:
		found.From = state.Revision
	}
	if !to.IsZero() {
		_, live := r.(running)
		end := &Stretch{State: state, Running: live}
		err := s.findEnds(ctx, end, Moment{}, to)
		end.Last = max(end.Last, end.MaybeLast) // too many changes are shown rather than too few
		switch {
		case err != nil:
			return found, err
		case end.Last < found.From && from.IsZero():
			return found, fmt.Errorf("%w: its history begins at revision %d", past.ErrForgotten, found.From)
		case end.Last < found.From:
			return found, &OrderError{From: found.From + 1, To: end.Last}
		}
		found.To = min(found.To, end.Last)
	}
	if err := found.collect(past.History(ctx, state, key, found.From, found.To), "", keep); err != nil {
		return found, err
	}
	if len(found.List) == 0 && from.IsZero() {
		kv, err := past.Get(ctx, state, key, found.From)
		if err != nil {
			return found, err
		}
		if kv != nil && kv.ModRevision > kv.CreateRevision {
			found.ChangedBefore = kv.ModRevision
		}
	}
	_, live := r.(running)
	found.Further = live && from.IsZero() && found.From > 1
	times, err := past.TimesOf(ctx, state.Source, state.Prefix, found.From, found.To)
	if err == nil {
		found.Begin, found.End = times[0], times[1]
	}
	return found, err
}

// continueInEtcd adds the changes that have not reached the archive.
func (a archiveReader) continueInEtcd(ctx context.Context, found *Edits, key string, keep func(past.Edit) bool) error {
	live := a.Etcd.Source
	floor, head, err := live.Bounds(ctx)
	if err != nil || head <= found.To {
		return err
	}
	if floor > found.To {
		a.warn(warning.Shortfall("revisions %d to %d are neither in the archive nor in etcd, so changes may be missing; check the backup: %s",
			found.To+1, floor, seeTimelines))
	}
	if err := found.collect(past.History(ctx, live, key, max(floor, found.To), head), "", keep); err != nil {
		return err
	}
	times, err := past.TimesOf(ctx, live, a.Prefix, head)
	if err == nil {
		found.To, found.End = head, times[0]
	}
	return err
}

func (a archiveReader) history(ctx context.Context, key string, from, to Moment, keep func(past.Edit) bool) (found Edits, err error) {
	scratch, err := ScratchDir(a.Scratch)
	if err != nil {
		return found, err
	}
	l, parts, err := a.openRange(ctx, from, to)
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	unread, err := l.checkChanges(ctx, parts, from, to)
	if err != nil {
		return found, err
	}
	for i, p := range parts {
		if p.crossed() {
			crossing := l.cross(ctx, parts[i-1].Contents, p, key)
			if !crossing.Restored && crossing.Effect != "none" {
				a.warnOfGap(crossing.Before+1, crossing.After)
			}
			crossing.Next = len(found.List)
			found.Breaks = append(found.Breaks, crossing)
			found.From, found.To = cmp.Or(found.From, crossing.Before), crossing.After
		}
		within := p.bounds()
		segments := within.choose(p.Cover(), time.Now())
		if len(segments) == 0 {
			continue
		}
		found.From, found.To = cmp.Or(found.From, int64(segments[0].First)), int64(segments[len(segments)-1].Last)
		found.Begin, found.End = cmp.Or(found.Begin, segments[0].Time), segments[len(segments)-1].Time
		a.announce(segments)
		err = found.collect(past.ArchivedHistory(ctx, l.Archive, p.Contents, segments, key, a.Keys, scratch), p.Timeline.ID, func(edit past.Edit) bool {
			return within.has(segment.Change{Revision: segment.Revision(edit.Revision), Lower: edit.At, Upper: edit.At}) && keep(edit)
		})
		if err != nil {
			return found, err
		}
	}
	if found.To == 0 {
		return found, ErrNoChanges
	}
	if a.Etcd != nil && to.IsZero() {
		if err := a.continueInEtcd(ctx, &found, key, keep); err != nil {
			return found, err
		}
	}
	if unread != nil && len(found.List) == 0 {
		a.warn(warning.Shortfall("it is not known whether the object changed before revision %d", unread.First))
	}
	return found, ctx.Err()
}

// announce says which segments are searched.
func (a archiveReader) announce(segments []store.Segment) {
	size := int64(0)
	for _, s := range segments {
		size += s.Size
	}
	a.checkGaps(segments)
	a.step("searching %s of changes, %s", etcd.Count(len(segments), "segment"), etcd.Size(size))
}

// cross compares an object before and after the break at which a part begins.
func (l *lineage) cross(ctx context.Context, before *store.Contents, p part, key string) Crossing {
	c := Crossing{Break: *p.entry}
	if len(p.Pruned) > 0 { // the state after it is gone
		return c
	}
	was, err := l.keyAt(ctx, before, c.Before, key)
	if err != nil {
		return c
	}
	switch is, err := l.keyAt(ctx, p.Contents, c.After, key); {
	case err != nil:
	case was == nil && is == nil, was != nil && is != nil && bytes.Equal(was.Value, is.Value):
		c.Effect = "none"
	case was == nil:
		c.Effect = "added"
	case is == nil:
		c.Effect = "removed"
	default:
		c.Effect = "changed"
		old, oldErr := registry.Decode(was.Value)
		if now, err := registry.Decode(is.Value); err == nil && oldErr == nil {
			c.Fields = past.Compare(old.Object, now.Object)
		}
	}
	return c
}

// collect adds the edits that keep accepts.
func (e *Edits) collect(edits iter.Seq2[past.Edit, error], timeline store.TimelineID, keep func(past.Edit) bool) error {
	for edit, err := range edits {
		if err != nil {
			return err
		}
		if keep(edit) {
			e.List = append(e.List, Edit{edit, timeline})
		}
	}
	return nil
}

package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/pipeline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

// Period is the part of an archive between two revisions, with the state at its start.
type Period struct {
	From, To int64
	Location string // of the archive, to be shown

	plan     *Plan
	scratch  *tmpfile.Scratch // has the base
	base     *snapshot.Database
	segments []store.Segment // continue the base up to To
}

// ReadPeriod calls read with the part of s.Archive between two moments. The zero Moment for to is the archive's end, and
// for from the last base before that. A start before the oldest base is moved to that base.
func ReadPeriod(ctx context.Context, s Spec, from, to Moment, read func(*Period) error) (err error) {
	dir, err := ScratchDir(s.Scratch)
	if err != nil {
		return err
	}
	plan, err := PlanArchive(ctx, s, to)
	if err != nil {
		return err
	}
	defer plan.Close() //nolint:errcheck // only read
	p := &Period{To: int64(plan.Revision), Location: plan.Location(), plan: plan}
	if plan.ArchivePlan, err = p.planStart(ctx, from); err != nil {
		return err
	}
	if p.From = int64(plan.Revision); p.From > p.To {
		return &OrderError{From: p.From, To: p.To}
	}
	defer func() {
		if p.scratch != nil {
			err = errors.Join(err, p.scratch.Close())
		}
	}()
	if err := plan.WithBase(ctx, func() error { return p.fetchBase(ctx, dir) }); err != nil {
		return err
	}
	return read(p)
}

// OrderError means that a period would end before it starts.
type OrderError struct{ From, To int64 }

func (e *OrderError) Error() string {
	return fmt.Sprintf("the start, revision %d, is after the end, revision %d", e.From, e.To)
}

// planStart returns the plan for the state at from. It is called while p.plan leads to the end.
func (p *Period) planStart(ctx context.Context, from Moment) (*restore.ArchivePlan, error) {
	contents, when := p.plan.timeline.contents, from.when()
	oldest, t := contents.Bases[0], p.plan.timeline
	i := slices.Index(t.line, contents)
	switch {
	case i > 0 && (from.hasTime() && from.at.Before(oldest.Time) || from.revision > 0 && !hasRevision(contents, from.revision) &&
		slices.ContainsFunc(t.line[:i], func(c *store.Contents) bool { return hasRevision(c, from.revision) })):
		b := breakBetween(t.line[i-1], contents)
		t.spec.notice("warning: this starts after %s, because growth can't be counted across it; for the time before, add --timeline %s", b.what(), t.line[i-1].Timeline.ID)
		when = restore.When{Revision: min(segment.Revision(b.After), p.plan.Revision)}
	case from.IsZero():
		when = restore.When{Revision: min(p.plan.Chain.Base.Info.Last, p.plan.Revision)}
	case from.hasTime() && from.at.Before(oldest.Time), from.revision > 0 && from.revision < int64(oldest.Info.Floor):
		p.plan.spec.notice("note: the archive begins later, so this starts at %s, revision %d; nothing to do", stamp(oldest.Time), oldest.Info.Last)
		when = restore.When{Revision: min(oldest.Info.Last, p.plan.Revision)}
	}
	return restore.PlanArchive(ctx, p.plan.Archive, contents, when)
}

// fetchBase chooses the segments after the plan's base, and copies that into an encrypted temporary file.
func (p *Period) fetchBase(ctx context.Context, dir string) (err error) {
	base := p.plan.Chain.Base
	if last := base.Info.Last; int64(last) < p.To {
		p.segments = slices.DeleteFunc(slices.Clone(p.plan.timeline.contents.From(last+1)), func(s store.Segment) bool { return int64(s.First) > p.To })
		if len(p.segments) > 0 {
			last = p.segments[len(p.segments)-1].Last
		}
		if int64(last) < p.To {
			return fmt.Errorf("%w: the changes after revision %d", store.ErrGap, last)
		}
	}
	if err := restore.CheckBaseSpace(base, dir); err != nil {
		return err
	}
	p.plan.spec.notice("reading the base of revision %d, %s, and %s", base.Info.Last, etcd.Size(base.Info.StoredSize), etcd.Count(len(p.segments), "segment"))
	stream, err := p.plan.Archive.ReadBase(ctx, p.plan.Timeline.ID, base)
	if err != nil {
		return err
	}
	defer stream.Close() //nolint:errcheck // reading it to its end has checked it
	scratch, err := tmpfile.NewScratch(dir)
	if err != nil {
		return err
	}
	if err = pipeline.Copy(ctx, stream, scratch); err == nil {
		p.base, err = snapshot.OpenDatabase(ctx, scratch, scratch.Size())
	}
	if err != nil {
		return fmt.Errorf("read base: %w", errors.Join(err, scratch.Close()))
	}
	p.scratch = scratch
	return nil
}

// Records calls each, in order, for the records that make up the state at From, and for all after it up to To. A record
// is valid until the call returns. began and ended are the times of the first and the last change after From. They are
// zero if only a base has one of these changes.
func (p *Period) Records(ctx context.Context, each func(snapshot.Record)) (began, ended time.Time, err error) {
	inBase := min(p.base.Revision, p.To)
	err = p.base.Records(ctx, 0, inBase, func(r snapshot.Record, _ []byte) error { each(r); return nil })
	if err != nil {
		return began, ended, fmt.Errorf("read base: %w", err)
	}
	var name []byte
	err = eachChange(ctx, p.plan.Archive, p.plan.Timeline.ID, p.segments, func(change segment.Change) error {
		revision := int64(change.Revision)
		if revision == p.From+1 {
			began = change.Upper
		}
		if revision == p.To {
			ended = change.Upper
		}
		if revision <= inBase || revision > p.To {
			return nil
		}
		for sub, event := range change.Events {
			name = segment.AppendBackendKey(name[:0], change.Revision, sub, event.Tombstone)
			record, err := snapshot.ParseRecord(name, event.Record)
			if err != nil {
				return err
			}
			each(record)
		}
		return nil
	})
	if began.IsZero() || ended.IsZero() {
		return time.Time{}, time.Time{}, err
	}
	return began, ended, err
}

package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Period is the part of an archive between two revisions, with the state at its start.
type Period struct {
	From, To int64
	Location string // of the archive, to be shown

	plan    *Plan
	begins  func(store.Base) bool // see rangePlan
	scratch *durable.Scratch      // has the base
	base    *snapshot.Database
}

// ReadPeriod calls read with the part of s.Archive between two moments. The zero Moment for to is the archive's end, and
// for from the last base before that. If the changes don't reach back to the start, it begins at their first base.
func ReadPeriod(ctx context.Context, s Spec, from, to Moment, read func(*Period) error) (err error) {
	dir, err := ScratchDir(s.Scratch)
	if err != nil {
		return err
	}
	l, parts, err := archiveReader{s}.openRange(ctx, s.asStart(from), to)
	if err != nil {
		return err
	}
	defer l.Close() //nolint:errcheck // only read
	p, err := l.planPeriod(ctx, parts)
	if err != nil {
		return err
	}
	if err := p.plan.WithBase(ctx, func() error { return p.fetchBase(ctx, dir) }); err != nil {
		return err
	}
	return errors.Join(read(p), p.scratch.Close())
}

// planPeriod plans the last of the parts that were live in the period.
func (l *lineage) planPeriod(ctx context.Context, parts []part) (*Period, error) {
	if i := slices.IndexFunc(parts, func(p part) bool { return p.Contents == l.end() }); i >= 0 { // of two writers, the first may have gone on
		parts[i].to, parts = parts[len(parts)-1].to, parts[:i+1]
	}
	parts = during(parts)
	last := parts[len(parts)-1]
	if len(parts) > 1 && !parts[0].from.IsZero() {
		l.spec.warn(warning.Shortfall("this starts after %s, because growth can't be counted across it; for the time before, add --timeline %s",
			last.entry.what(), parts[len(parts)-2].Timeline.ID))
		last.from = AtRevision(last.entry.After)
	}
	if last.Timeline.ID.IsRecording() {
		return nil, store.ErrRecording
	}
	t := &timeline{l, last.Contents}
	r, err := t.planRange(ctx, last.from, last.to, 0)
	if err != nil {
		return nil, err
	}
	p := &Period{
		From: cmp.Or(last.from.revision, r.first-1), To: int64(r.Revision), Location: l.Location(), begins: r.begins,
		plan: &Plan{ReadPlan: r.ReadPlan, Archive: l.Archive, spec: l.spec.Spec, timeline: t},
	}
	if base := r.Chain.Base; p.From < int64(base.Info.Floor) {
		p.From = min(int64(base.Info.Last), p.To)
		switch young := l.isYoung(last.Contents) && base.Mark == last.Bases[0].Mark; {
		case last.from.IsZero():
		case last.from == AtRevision(1), young && !l.ranAt(ctx, last.from):
			l.spec.warn(warning.Note(warning.Scope, "the archive's changes begin later, so this starts at %s, revision %d; nothing to do", stamp(base.Time), p.From))
		default:
			l.spec.warn(warning.Shortfall("the archive's changes begin later, so this starts at %s, revision %d", stamp(base.Time), p.From))
		}
	}
	if p.From > p.To {
		return nil, &OrderError{From: p.From, To: p.To}
	}
	return p, nil
}

// fetchBase copies the plan's base into an encrypted temporary file.
func (p *Period) fetchBase(ctx context.Context, dir string) (err error) {
	p.plan.ReadPlan = p.plan.timeline.reachBack(ctx, p.plan.ReadPlan, p.begins) // again, if it has replaced a damaged base
	base := p.plan.Chain.Base
	if int64(base.Info.Floor) > p.From {
		return fmt.Errorf("%w: the changes after revision %d", store.ErrGap, p.From)
	}
	if err := restore.CheckBaseSpace(base, dir); err != nil {
		return err
	}
	p.plan.spec.step("reading the full backup of %s, %s, and %s of changes",
		stamp(base.Time), etcd.Size(base.Info.StoredSize), etcd.Count(len(p.plan.Chain.Segments), "file"))
	stream, err := p.plan.Archive.ReadBase(ctx, p.plan.Timeline.ID, base)
	if err != nil {
		return err
	}
	defer stream.Close() //nolint:errcheck // reading it to its end has checked it
	p.base, p.scratch, err = backup.OpenStream(ctx, stream, dir)
	if err != nil {
		return fmt.Errorf("read base: %w", err)
	}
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
	err = eachChange(ctx, p.plan.Archive, p.plan.Timeline.ID, p.plan.Chain.Segments, func(change segment.Change) error {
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

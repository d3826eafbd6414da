package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Plan says which base and segments of an open archive lead to a moment.
type Plan struct {
	*archive.ReadPlan
	Archive *store.Archive
	Asked   time.Time // zero unless the moment is a time or an age
	Highest int64     // the highest revision of all timelines
	// Later are the timelines in which the cluster's history goes on. Newest and NewestTime are those of its end.
	Later []store.TimelineID

	spec     Spec
	timeline *timeline
	kept     time.Time // see [State]
}

// PlanArchive finds a moment in s.Archive, which must be a backup of etcd. The caller closes the plan.
func PlanArchive(ctx context.Context, s Spec, m Moment) (*Plan, error) {
	t, err := archiveReader{s}.openTimeline(ctx, m)
	if err != nil {
		return nil, err
	}
	if t.contents.Timeline.ID.IsRecording() {
		return nil, errors.Join(store.ErrRecording, t.Close())
	}
	return t.planMoment(ctx, s, m)
}

// planMoment returns the plan, which then owns the timeline. After an error, that is closed.
func (t *timeline) planMoment(ctx context.Context, s Spec, m Moment) (_ *Plan, err error) {
	a := t.spec
	p := &Plan{Archive: t.Archive, Asked: m.at, spec: s, timeline: t}
	if err = t.checkNewest(ctx, m); err == nil {
		p.ReadPlan, p.kept, err = a.planIn(ctx, t, m)
	}
	if clocks, ok := errors.AsType[*archive.ClocksError](err); ok {
		if len(t.all) > 1 {
			s.Archive.Timeline = t.contents.Timeline.ID
		}
		err = &ClocksError{Err: err, Archive: s.Archive, First: clocks.First, Last: clocks.Last}
	}
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	for _, c := range t.all {
		p.Highest = max(p.Highest, int64(c.Highest(p.Revision)))
	}
	if i := slices.Index(t.line, t.contents); i >= 0 && t.contents != t.end() {
		for _, c := range t.line[i+1:] {
			p.Later = append(p.Later, c.Timeline.ID)
		}
		p.Newest, p.NewestTime = t.end().Latest()
	}
	if base := p.Chain.Base; base.Info.Doubtful {
		p.spec.warn(warning.Advisory(warning.Cost, "the base of revision %d is doubtful, and no other leads here: %s may have lacked data, or had wrong data; "+
			"an earlier moment may avoid it", base.Info.Last, base.Info.Member))
	}
	return p, nil
}

// Pinned returns a with the plan's timeline if there are several, because they may differ in the same revision.
func (p *Plan) Pinned(a Archive) Archive {
	if p != nil && len(p.timeline.all) > 1 {
		a.Timeline = p.Timeline.ID
	}
	return a
}

// Close closes the archive.
func (p *Plan) Close() error { return p.timeline.Close() }

// Made is a snapshot that was written, and how it was verified.
type Made struct {
	Moment *restore.Moment `json:"moment"`
	Proof  *restore.Proof  `json:"proof"`
	Origin *store.Origin   `json:"origin,omitempty"` // of an archive
}

// Written is a snapshot that was made for another tool.
type Written struct {
	*Made
	RaisedTo int64 `json:"raisedTo,omitempty"` // its revision, if that is not the moment's
}

// Write writes the snapshot of the plan into an empty file that has a name, and verifies it. Unless bump is 0, its revision
// is that much above all that the archive knows. The caller syncs the file.
func (p *Plan) Write(ctx context.Context, to *os.File, bump int64) (Written, error) {
	file, made, err := p.fetch(ctx, to)
	if err != nil {
		return Written{}, err
	}
	written, over := Written{Made: made}, file.Overlay()
	defer over.Close() //nolint:errcheck // a scratch file
	if over != nil && over.Appended() > fewChanges {
		if err := restore.CheckRoom("the rest of the snapshot", over.Appended(), over.Dir()); err != nil {
			return written, err
		}
	}
	switch {
	case bump > 0:
		written.RaisedTo, err = restore.Raise(ctx, file, restore.Options{Bump: bump, HighestKnown: p.Highest})
	case over != nil:
		err = seal(ctx, file)
	}
	return written, err
}

// fewChanges is how many bytes are written without leaving room for an etcd on the same disk, as in [restore.LeaveRoom].
const fewChanges = 4 << 20

// seal makes an overlay a snapshot in the file of its base, and reads that back.
func seal(ctx context.Context, f *snapshot.File) error {
	if err := f.Overlay().Merge(ctx); err != nil {
		return err
	}
	file := f.Overlay().Base()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return snapshot.Seal(ctx, file) })
	group.Go(func() error {
		d, err := snapshot.OpenDatabase(ctx, file, f.Overlay().Size())
		if err != nil {
			return err
		}
		hash, records, err := d.HashKVAs(ctx, f)
		if want := f.Contents; err == nil && (hash != want.HashKV || records != want.Records) {
			err = fmt.Errorf("read the snapshot back: its HashKV is %d with %s, and should be %d with %d",
				hash, etcd.Count(records, "record"), want.HashKV, want.Records)
		}
		return err
	})
	return group.Wait()
}

// fetch is [restore.Fetch] that does without a damaged base if it can.
func (p *Plan) fetch(ctx context.Context, to *os.File) (*snapshot.File, *Made, error) {
	var result *restore.Advanced
	err := p.WithBase(ctx, func() (err error) {
		p.spec.step("reading the full backup of %s, %s", stamp(p.Chain.Base.Time), etcd.Size(p.Chain.Base.Info.StoredSize))
		result, err = restore.Fetch(ctx, p.Archive, p.ReadPlan, to, func() {
			if n := len(p.Chain.Segments); n > 0 {
				p.spec.step("applying the changes since then, from %s", etcd.Count(n, "file"))
			}
		})
		if err != nil {
			_, seekErr := to.Seek(0, io.SeekStart)
			return errors.Join(err, seekErr, to.Truncate(0))
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	if err := p.RefuseDamage(result.File.Damage()); err != nil {
		return nil, nil, errors.Join(err, result.File.Overlay().Close())
	}
	origin := p.Archive.Origin()
	return result.File, &Made{result.Moment, result.Proof, &origin}, nil
}

// readThrough decrypts and checks what fetch would read, and keeps none of it.
func (p *Plan) readThrough(ctx context.Context) (err error) {
	p.spec.step("checking %s, %s", etcd.Count(1+len(p.Chain.Segments), "object"), etcd.Size(p.Bytes))
	base, err := p.Archive.ReadBase(ctx, p.Timeline.ID, p.Chain.Base)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, base)
	if err := errors.Join(err, base.Close()); err != nil {
		return err
	}
	reading := archive.ReadChain(ctx, p.Archive, p.Timeline.ID, p.Chain)
	defer func() { err = errors.Join(err, reading.Close()) }()
	for {
		record, err := reading.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if change, ok := record.(segment.Change); err != nil || ok && change.Revision > p.Revision {
			return err
		}
	}
}

// WithBase calls read, which uses the plan's base. If that base is damaged and another one leads to the same revision,
// it changes the plan to that one and calls read again.
func (p *Plan) WithBase(ctx context.Context, read func() error) error {
	for t := p.timeline; ; {
		err := read()
		if !errors.Is(err, store.ErrDamaged) && !errors.Is(err, snapshot.ErrDamaged) {
			return err
		}
		t.contents = t.contents.Without([]store.Mark{p.Chain.Base.Mark}, nil)
		other, planErr := archive.Plan(ctx, p.Archive, t.contents, archive.When{Revision: p.Revision})
		if planErr != nil {
			return err
		}
		damage := p.Archive.CheckStored(ctx, p.Timeline.ID, p.Chain.Base)
		if !errors.Is(damage, store.ErrDamaged) {
			return err
		}
		p.spec.warn(warning.Advisory(warning.Detour, "%v; another full backup is used instead; check the archive: %s", damage, seeDamage))
		p.Chain, p.Bytes = other.Chain, other.Bytes
	}
}

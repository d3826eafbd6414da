package source

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// This part of the package finds what a restore undoes. After a recent moment, it reads all changes. Those of a day are
// thousands of segments, so it then compares the moment with the state at their end, which a newer base leads to.

const (
	// lossLimit is the maximum number of objects that are listed by name because they own things outside the cluster.
	lossLimit = 50
	// fewSegments are read in the time of a few round trips.
	fewSegments = 256
	// requestBytes is about how many bytes arrive in the time that one more request takes.
	requestBytes = 64 << 10
)

// Loss returns what a restore undoes: all changes after the restore point. If a full backup is rewound to it,
// the backup contains the rest.
func (p *Plan) Loss(ctx context.Context) (*restore.LossReport, error) {
	if len(p.Rest) <= fewSegments { // it needs no scratch folder
		return p.listChanges(ctx)
	}
	dir, err := ScratchDir(p.spec.Scratch)
	if err != nil {
		p.announceListing()
		return p.listChanges(ctx)
	}
	later := p.readLater(ctx, dir, readingCost(p.Chain.Base.Info.StoredSize, p.Chain.Segments))
	defer later.close()
	return later.loss(ctx, func() (*past.Records, error) { return past.OpenArchive(ctx, p.Archive, p.ReadPlan, dir) })
}

// listChanges is Loss from all segments after the moment.
func (p *Plan) listChanges(ctx context.Context) (*restore.LossReport, error) {
	var loss restore.Loss
	last := p.Revision
	err := eachChange(ctx, p.Archive, p.Timeline.ID, p.Rest, func(change segment.Change) error {
		if change.Revision <= last {
			return nil
		}
		last = change.Revision
		return loss.Add(change)
	})
	if err != nil {
		return nil, err
	}
	return new(loss.Report(lossLimit)), nil
}

// planEnd returns how to read the state after all changes, or nil if the changes are quicker to read, or dir has little room.
// extra is what else a comparison costs.
func (p *Plan) planEnd(dir string, extra int64) *archive.ReadPlan {
	if len(p.Rest) <= fewSegments {
		return nil
	}
	last := p.Rest[len(p.Rest)-1].Last
	chain, err := p.timeline.contents.Chain(last)
	if err != nil || chain.Base.Info.Last > last || chain.Base.Info.Doubtful {
		return nil
	}
	if readingCost(chain.Base.Info.StoredSize, chain.Segments)+extra >= readingCost(0, p.Rest) {
		return nil
	}
	if restore.CheckFree("two states", 2*(chain.Base.Info.Size+p.Chain.Base.Info.Size), dir) != nil { // the restore must not lack it
		return nil
	}
	return &archive.ReadPlan{Timeline: p.Timeline, Revision: last, Chain: chain}
}

// readingCost estimates the time for some bytes and segments, in bytes.
func readingCost(bytes int64, segments []store.Segment) int64 {
	for _, s := range segments {
		bytes += requestBytes + s.Size
	}
	return bytes
}

// laterReading reads what came after a plan's moment, while the caller reads the moment.
type laterReading struct {
	plan   *Plan
	end    *archive.ReadPlan // nil if the changes are listed
	cancel context.CancelFunc
	work   errgroup.Group
	// One of these is the result of work.
	report *restore.LossReport
	state  *past.Records
}

// readLater begins to read. dir and extra are as for planEnd. The caller closes the result.
func (p *Plan) readLater(ctx context.Context, dir string, extra int64) *laterReading {
	l := &laterReading{plan: p, end: p.planEnd(dir, extra)}
	ctx, l.cancel = context.WithCancel(ctx)
	l.work.Go(func() (err error) {
		if l.end != nil {
			l.state, err = past.OpenArchive(ctx, p.Archive, l.end, dir)
		} else {
			l.report, err = p.listChanges(ctx)
		}
		return err
	})
	return l
}

func (p *Plan) announceListing() {
	if n := len(p.Rest); n > fewSegments {
		p.spec.step("listing what is undone, from %s", etcd.Count(n, "file"))
	}
}

// loss returns what a restore undoes. If it needs the state at the moment, it calls open, and closes the result.
func (l *laterReading) loss(ctx context.Context, open func() (*past.Records, error)) (*restore.LossReport, error) {
	if l.end == nil {
		l.plan.announceListing()
		err := l.work.Wait()
		return l.report, err
	}
	l.plan.spec.step("listing what is undone, from the newest full backup and %s", etcd.Count(len(l.end.Chain.Segments), "file"))
	report, err := l.compare(ctx, open)
	if err == nil || ctx.Err() != nil {
		return report, err
	}
	l.plan.announceListing() // only the newer base may be damaged
	return l.plan.listChanges(ctx)
}

func (l *laterReading) compare(ctx context.Context, open func() (*past.Records, error)) (*restore.LossReport, error) {
	then, err := open()
	if err != nil {
		return nil, err
	}
	defer then.Close() //nolint:errcheck // only read
	if err := l.work.Wait(); err != nil {
		return nil, err
	}
	moment, end := int64(l.plan.Revision), int64(l.end.Revision)
	all := past.Span{End: "\xff\xff\xff\xff"}
	loss, err := Comparison{Then: then, Now: l.state, Revision: moment, Keys: all}.Loss(ctx)
	if err != nil {
		return nil, err
	}
	report := loss.Report(lossLimit)
	report.First, report.Last, report.Revisions, report.Compared = moment+1, end, int(end-moment), true
	return &report, nil
}

func (l *laterReading) close() {
	l.cancel()
	if l.work.Wait() == nil && l.state != nil {
		_ = l.state.Close() // only read
	}
}

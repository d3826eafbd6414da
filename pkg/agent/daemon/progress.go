package daemon

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// progress is what the store has confirmed to a writer, and what goes wrong. It does no I/O. Its times have a
// monotonic reading, so a clock that is set changes no age.
type progress struct {
	starts   int // how often the capture has started
	timeline store.TimelineID
	// stored is the last revision that can be restored; 0 while the timeline has no base. It was still etcd's latest
	// at until.
	stored   segment.Revision
	until    time.Time
	ahead    []sample       // of revisions above stored, the oldest first
	gap      time.Time      // when the timeline was opened, if changes are missing before it
	review   *backup.Review // the last one
	lastBase time.Time
	waiting  int
	disagree bool
	other    string   // backup.Notice.OtherWriter
	failing  []string // backup.CaptureEvent.Failing

	// What this capture has written itself, and so can read back.
	base     *backup.BaseNotice
	uploaded segment.Revision // the end of the last segment
	writers  []segment.WriterID

	lost, failed, noBase trouble
}

// sample is a revision that etcd had at a time.
type sample struct {
	at   time.Time
	head segment.Revision
}

// trouble is the last of a series of errors.
type trouble struct {
	err   error
	since time.Time
	count int
}

func (t *trouble) add(err error, now time.Time) {
	if t.err == nil {
		t.since = now
	}
	t.err, t.count = err, t.count+1
}

func (t trouble) lasts(limit time.Duration, now time.Time) bool {
	return t.err != nil && now.Sub(t.since) > limit
}

// asOf converts a time of day to one on the monotonic clock. A time in the future counts as equally old.
func asOf(t, now time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return now.Add(-now.Round(0).Sub(t.Round(0)).Abs())
}

func (p *progress) see(n backup.Notice, now time.Time) {
	switch {
	case n.Timeline != nil:
		p.gap = time.Time{}
		if n.Timeline.Timeline.Reason == store.Gap && !n.Timeline.Timeline.ID.IsRecording() {
			p.gap = asOf(n.Timeline.Timeline.Opened, now)
		}
	case n.Start != nil:
		*p = progress{
			starts: p.starts + 1, timeline: n.Start.Timeline, disagree: p.disagree, gap: p.gap, review: p.review,
			stored: n.Start.Revision, until: asOf(n.Start.Until, now), lastBase: asOf(n.Start.LastBase, now),
		}
	case n.Base != nil:
		p.base, p.timeline, p.lastBase, p.noBase = n.Base, n.Base.Timeline, now, trouble{}
		p.stored = max(p.stored, p.uploaded, n.Base.Info.Last)
		p.confirm(n.Base.Info.Last, asOf(n.Base.Mark.Time, now))
	case n.BaseGone:
		p.stored, p.base, p.lastBase = 0, nil, time.Time{}
	case n.Review != nil:
		p.review = n.Review
	case n.Segment != nil:
		p.uploaded, p.waiting, p.failed = n.Segment.Summary.Last, n.Segment.Waiting, trouble{}
		if !slices.Contains(p.writers, n.Segment.Writer) {
			p.writers = append(p.writers, n.Segment.Writer)
		}
		p.confirm(p.uploaded, asOf(n.Segment.Summary.LastTime, now))
	case n.Inherited != nil: // it may be of another timeline, and this agent can't read it back
		p.waiting, p.failed = n.Inherited.Waiting, trouble{}
	case n.Idle != nil:
		p.confirm(n.Idle.Revision, asOf(n.Idle.Time, now))
	case n.Err != nil:
		p.failed.add(n.Err, now)
		p.waiting = max(p.waiting, n.Waiting)
		if n.NoBase {
			p.noBase.add(n.Err, now)
		}
	case n.Capture != nil && n.Capture.Lost != nil:
		p.lost.add(n.Capture.Lost, now)
	case n.Capture != nil && n.Capture.Connected != "":
		p.lost, p.failing = trouble{}, n.Capture.Failing
	case n.Capture != nil:
		p.disagree = p.disagree || n.Capture.Disagree
	}
	if n.Start != nil || n.Base != nil || n.Segment != nil || n.Idle != nil {
		p.other = n.OtherWriter
	}
}

// confirm notes that the store has a revision that was etcd's latest at a time.
func (p *progress) confirm(revision segment.Revision, at time.Time) {
	if p.stored == 0 { // changes without a base can't be restored
		return
	}
	p.stored, p.failed = max(p.stored, revision), trouble{}
	if at.After(p.until) {
		p.until = at
	}
	p.ahead = slices.DeleteFunc(slices.Clone(p.ahead), func(s sample) bool { return s.head <= p.stored })
}

// sample notes etcd's latest revision at a time.
func (p *progress) sample(s sample) {
	const most = 1000
	if s.head <= p.stored {
		return
	}
	if len(p.ahead) == most { // every second one will do
		for i := range most / 2 {
			p.ahead[i] = p.ahead[2*i]
		}
		p.ahead = p.ahead[:most/2]
	}
	p.ahead = append(p.ahead, s)
}

// age returns how long ago the stored revision was etcd's latest. The time in a segment says when a change was
// received, so it is too new while the watch lags behind etcd. The samples show that.
func (p *progress) age(now time.Time) time.Duration {
	if len(p.ahead) > 0 && p.ahead[0].at.Before(p.until) {
		return now.Sub(p.ahead[0].at)
	}
	return now.Sub(p.until)
}

// report adds what a writer knows to its report. An agent that no longer writes knows only what it has stored.
func (p *progress) report(r *agent.Report, now time.Time) {
	if p.stored > 0 {
		r.Stored = &agent.Stored{Revision: int64(p.stored), Age: p.age(now)}
	}
	if !p.lastBase.IsZero() {
		r.Base = &agent.Base{Timeline: string(p.timeline), Age: now.Sub(p.lastBase)}
		if p.base != nil {
			r.Base.Writer = uint32(p.base.Mark.Writer)
		}
	}
	if !r.Writes {
		return
	}
	r.Waiting, r.Disagree, r.OtherWriter, r.Unrecorded = p.waiting, p.disagree, p.other, p.failing
	if !p.gap.IsZero() {
		r.GapAge = new(now.Sub(p.gap))
	}
	if p.review != nil {
		r.Listing, r.IsCopy = &p.review.Listing, p.review.IsCopy
	}
}

// stuck reports whether the writer has failed for so long that another agent should try.
func (p *progress) stuck(limit time.Duration, now time.Time) bool {
	return p.lost.lasts(limit, now) || p.failed.lasts(limit, now) || p.stored == 0 && p.noBase.count > 1
}

// excuse starts the time for stuck again, because etcd or the store is down, and no other agent would do better.
func (p *progress) excuse(now time.Time) { p.lost.since, p.failed.since = now, now }

func (p *progress) problem() error { return cmp.Or(p.lost.err, p.failed.err, p.noBase.err) }

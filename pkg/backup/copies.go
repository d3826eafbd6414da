package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A cluster that is restored on other machines has the UID of its original, so both write to one archive. This file
// keeps each of them in its own timelines.

const (
	// stillWrites is how old a timeline's end may be while it is written to: see IdleEvery.
	stillWrites = 3 * time.Minute
	// lookEvery is how often a writer looks for others.
	lookEvery = 5 * time.Minute
	// probation is how long a restored cluster deletes nothing, because its original may only have paused.
	probation = time.Hour
)

// pick returns the tip that etcd's history continues. If there is none, it returns the tip to fork from.
func (s *session) pick(ctx context.Context, tips []*tip, current *tip) (*tip, error) {
	copies := store.Copies(contentsOf(tips))
	var own []*tip
	for _, p := range slices.Backward(tips) {
		if p != current && s.mayContinue(p, tips, copies) {
			own = append(own, p)
		}
	}
	if len(own) == 0 {
		return current, nil
	}
	if segment.ID(current.point.Cluster) == s.identity.Cluster {
		own = slices.Insert(own, 0, current)
	}
	var likely []*tip
	for _, p := range own {
		switch err := s.continues(ctx, p.point); {
		case err == nil:
			if p.timeline.ID != s.timeline {
				s.reason = nil // it was about the timeline that this one replaces
			}
			return p, nil
		case errors.Is(err, ErrCompacted), errors.Is(err, ErrFarBehind):
			if p == current || copies[p.timeline.ID] || s.since(current.point.Time) < stillWrites {
				likely = append(likely, p)
			}
		case !errors.Is(err, ErrFork):
			return nil, err
		}
	}
	return append(likely, current)[0], nil
}

// mayContinue reports whether a timeline has etcd's cluster ID, still has its end, and was not followed by another one of
// this etcd.
func (s *session) mayContinue(p *tip, tips []*tip, copies map[store.TimelineID]bool) bool {
	return p.point.Revision > 0 && p.timeline.Damage == nil && segment.ID(p.point.Cluster) == s.identity.Cluster &&
		!slices.ContainsFunc(tips, func(next *tip) bool {
			t := next.timeline
			same := next.point.Cluster == p.point.Cluster && copies[t.ID] == copies[p.timeline.ID]
			return t.Parent == p.timeline.ID && (same || t.After > p.point.Revision)
		})
}

// continues returns nil if etcd has the history that ends at a point. Errors are those of Capture.
func (s *session) continues(ctx context.Context, at Point) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := time.AfterFunc(putTimeout, func() { cancel(context.DeadlineExceeded) })
	defer limit.Stop()
	head, _, err := Head(ctx, s.options.Sources, deadline.Scale(ctx, callTimeout))
	if err != nil {
		return err
	}
	if s.raised(at, head) {
		return ErrFork
	}
	paused := false
	options := s.captureOptions(ctx, 200*time.Millisecond, func(e CaptureEvent) {
		switch {
		case e.Missed > 0:
			paused = limit.Stop() // a snapshot has its own limit, for silence
		case paused:
			paused = false
			limit.Reset(putTimeout)
		}
	})
	if err := Capture(ctx, at, options, func(segment.Record) error { return io.EOF }); !errors.Is(err, io.EOF) {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// raised reports whether etcd is further beyond a point than writes could have brought it, as after a restore with
// --bump-revision.
func (s *session) raised(was Point, head segment.Revision) bool {
	const maxRate = 60_000 // revisions in a second: more than in etcd's own benchmark
	return float64(head-was.Revision) > maxRate*(s.since(was.Time).Seconds()+60)
}

// since returns the time between another writer's clock and this one.
func (s *session) since(t time.Time) time.Duration { return s.options.Now().Sub(t).Abs() }

// awaitParent waits before the first base of a fork, until its parent has shown whether it goes on. Readers would
// otherwise take a copy for the newest timeline until the original's next upload.
func (s *session) awaitParent(ctx context.Context) {
	if s.parent == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 3*s.options.Flush)
	defer cancel()
	for end := s.parent.point.Time; s.since(end) < 2*s.options.Flush && !end.After(s.document.Opened); {
		if deadline.Sleep(ctx, s.options.Flush/2) != nil {
			return
		}
		if c, err := s.options.Archive.Contents(ctx, s.parent.timeline); err == nil {
			_, end = c.Latest()
		}
	}
}

// company is what a writer knows of the other clusters in its archive.
type company struct {
	timelines []store.TimelineID
	other     string // Notice.OtherWriter
	keepAll   bool   // Notice.KeepAll
	unsettled bool   // it may change without a new timeline
	// superseded means that this is a recording, and that readers take a newer timeline, whose writer has stopped.
	superseded bool
}

func (s *session) knownCompany() *company { return cmp.Or(s.company.Load(), &company{}) }

// companyIn returns the company that the timelines show.
func (s *session) companyIn(all []*store.Contents) (c company) {
	copies := store.Copies(all)
	isCopy := copies[s.timeline]
	for _, other := range all {
		t := other.Timeline
		c.timelines = append(c.timelines, t.ID)
		young := s.isYoungFork(t)
		c.keepAll, c.unsettled = c.keepAll || young && t.ID == s.timeline, c.unsettled || young
		_, end := other.Latest()
		switch {
		case copies[t.ID] == isCopy || s.since(end) > stillWrites+s.options.Flush:
		case isCopy:
			c.other = "this cluster is a restored copy, and its original still writes to the same archive"
		case end.After(s.began): // not a recovery that was given up
			c.other = "a restored copy of this cluster writes to the same archive, in timeline " + string(t.ID)
		default:
			c.unsettled = true
		}
	}
	if current := store.Current(all); s.timeline.IsRecording() && current != nil && current.Timeline.Opened.After(s.document.Opened) {
		_, end := current.Latest()
		c.superseded, c.unsettled = s.since(end) > stillWrites, true
	}
	c.keepAll = c.keepAll || isCopy
	c.unsettled = c.unsettled || isCopy || c.other != ""
	return c
}

func (s *session) isYoungFork(t store.Timeline) bool {
	return t.Reason == store.Fork && s.since(t.Opened) < probation
}

// lookAround brings the company up to date. It lists the timelines' objects only if it may have changed.
func (s *session) lookAround(ctx context.Context) error {
	timelines, err := s.options.Archive.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) {
		return err
	}
	known := s.knownCompany()
	same := slices.EqualFunc(timelines, known.timelines, func(t store.Timeline, id store.TimelineID) bool { return t.ID == id })
	if len(timelines) < 2 {
		s.company.Store(&company{})
		return nil
	}
	if same && !known.unsettled {
		return nil
	}
	all := make([]*store.Contents, len(timelines))
	for i, t := range timelines {
		if all[i], err = s.options.Archive.Contents(ctx, t); err != nil {
			return err
		}
	}
	s.setCompany(all)
	return nil
}

// setCompany also warns of another writer that is new.
func (s *session) setCompany(all []*store.Contents) {
	c := s.companyIn(all)
	if c.other != "" && c.other != s.knownCompany().other {
		s.notify(Notice{Warning: warning.Advisory(warning.State, "%s; stop the copy's backup, or give it an archive of its own", c.other)})
	}
	s.company.Store(&c)
}

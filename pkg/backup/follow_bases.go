package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// baseRetry is the first pause after a base failed. It doubles up to Every.
const baseRetry = time.Minute

// base returns the next base to take.
func (s *session) base() *base {
	b := &base{options: s.options, writer: s.writer, identity: s.identity, timeline: s.timeline, needsWitness: s.disagree.Load()}
	if s.state != decided {
		b.compare, b.settle = s.tip.point.Revision, s.settle
		return b
	}
	b.atLeast = s.tip.point.Revision
	if s.up != nil {
		b.atLeast = max(b.atLeast, s.up.lastPut())
	}
	return b
}

// settle chooses the timeline for a base. It is the current one if the history in the base goes
// back to the last captured revision and has the same events there.
func (s *session) settle(ctx context.Context, c *snapshot.Base) (store.TimelineID, error) {
	was, floor := s.tip.point, segment.Revision(c.Contents.CompactRevision)
	alone := s.state == single && len(s.tip.contents.Segments) == 0
	switch {
	case floor >= was.Revision && alone:
		return s.timeline, nil // without segments, nothing has to connect to the last base
	case floor > was.Revision:
		return s.newTimeline(ctx, store.Gap, fmt.Sprintf("the base goes back to revision %d, and the archive ended at %d", floor, was.Revision))
	case floor == was.Revision && was.Change.IsZero():
		return s.timeline, nil // the archive ends with a base of an etcd that was compacted at that very revision too
	case floor == was.Revision && c.Change != was.Change:
		detail := fmt.Sprintf("the events of revision %d, where the archive ended, can't be compared, because etcd was compacted there", floor)
		return s.newTimeline(ctx, store.Gap, detail)
	case was.Change.IsZero() || c.Change != was.Change:
		return s.newTimeline(ctx, store.Fork, fmt.Sprintf("the events of revision %d are different", was.Revision))
	}
	return s.timeline, nil
}

// bases takes a base whenever one is due.
func (s *session) bases(ctx context.Context) error {
	s.awaitParent(ctx)
	due := s.tip.lastBase.Add(s.options.Every)
	switch now := s.options.Now(); {
	case s.state == undecided || s.tip.point.Revision == 0:
		due = now.Add(s.holdOff())
	case s.tip.lastBase.After(now): // a clock was wrong, so the age of that base is unknown
		due = now
	}
	for pause := min(baseRetry, s.options.Every); ; {
		if err := s.awaitBase(ctx, due); err != nil {
			return err
		}
		began := s.options.Now()
		if s.identity.none { // Kubernetes may have been installed since
			if id, err := identify(ctx, s.options); err == nil && id.Cluster == s.identity.Cluster {
				s.identity = id
			}
		}
		if err := s.enter(ctx); err != nil { // a key may have been dropped since, or the record deleted
			return err
		}
		notice, err := s.takeBase(ctx)
		switch {
		case ctx.Err() != nil:
			if err == nil {
				s.reviewLast(ctx)
			}
			return ctx.Err()
		case err != nil:
			s.notify(Notice{Err: fmt.Errorf("no full backup was taken: %w", err), NoBase: true})
			due = s.options.Now().Add(pause)
			pause = min(2*pause, s.options.Every)
			continue
		}
		if recorded := notice.Info.Recorded; recorded != nil && len(recorded.Failed) > 0 {
			due, pause = s.options.Now().Add(pause), min(2*pause, s.options.Every)
		} else {
			due, pause = began.Add(s.options.Every), min(baseRetry, s.options.Every)
		}
		if s.state == undecided {
			s.state = decided
			before := s.tip.before
			if notice.Timeline != s.timeline {
				before = segment.Digest{}
			}
			s.timeline = notice.Timeline
			s.up.decide(s.timeline, before)
		}
		s.repair(ctx, s.document)
		s.review(ctx)
		if ctx.Err() != nil {
			s.reviewLast(ctx)
		}
		s.afterBase(ctx, notice)
	}
}

// afterBase reports a base, with whether old ones may be deleted, and calls AfterBase.
func (s *session) afterBase(ctx context.Context, notice *BaseNotice) {
	unknown := s.lookAround(ctx)
	if unknown != nil && ctx.Err() == nil {
		s.notify(Notice{Warning: warning.Advisory(warning.Endless, "look for other writers: %s", unknown.Error())})
	}
	unsure := s.knownCompany().keepAll || unknown != nil
	s.guest = unsure
	s.notify(Notice{Base: notice, KeepAll: notice.Doubtful || unsure})
	if s.options.AfterBase != nil {
		if err := s.options.AfterBase(ctx); err != nil {
			s.notify(Notice{Err: fmt.Errorf("after the base: %w", err)})
		}
	}
}

// awaitBase waits until a base is due or asked for, or the last one is gone. Meanwhile it looks for other writers.
func (s *session) awaitBase(ctx context.Context, due time.Time) error {
	timer := time.After(min(due.Sub(s.options.Now()), s.options.Every))
	look, check := time.After(lookEvery), time.After(s.options.CheckEvery)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timer:
			return nil
		case <-s.options.BaseNow:
			return nil
		case <-look:
			_ = s.lookAround(ctx) // the uploads report a store that fails
			if s.knownCompany().superseded {
				return errSuperseded
			}
			look = time.After(lookEvery)
		case <-check:
			if s.lostFooting(ctx) {
				return nil
			}
			check = time.After(s.options.CheckEvery)
		}
	}
}

// holdOff returns how long to wait before taking a base when recent ones were started and never
// completed. Without it, a writer that keeps crashing would make etcd stream a snapshot at every
// start. It is at most four minutes, because anyone who can add objects can plant such bases.
func (s *session) holdOff() time.Duration {
	if s.tip.contents == nil {
		return 0
	}
	recent := 0
	for _, m := range s.tip.contents.UncommittedMarks {
		cancelled := s.restarts == 1 && !m.Time.Before(s.started) // after an outage, the first watch finds etcd compacted
		if age := s.options.Now().Sub(m.Time); 0 <= age && age < time.Hour && !cancelled {
			recent++
		}
	}
	if recent == 0 {
		return 0
	}
	hold := min(time.Minute<<min(recent-1, 2), s.options.Every)
	s.notify(Notice{Warning: warning.Advisory(warning.Endless, "%d bases of the last hour did not finish: the next one is taken in %s", recent, hold)})
	return hold
}

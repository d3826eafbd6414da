package source

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Etcd is the running etcd. Its values are read as Source gives them, without Spec.Keys.
type Etcd struct {
	Source past.Source
}

// running is the running etcd as a source.
type running struct{ Spec }

func (r running) open(ctx context.Context, m Moment) (_ *State, err error) {
	state := &State{Source: r.Etcd.Source, Revision: m.revision}
	if err := checkUnitIn(ctx, state, m); err != nil {
		return nil, err
	}
	if state.Prefix, err = r.PrefixIn(ctx, state); err == nil && m.hasTime() {
		err = r.findTime(ctx, m, state)
	}
	if err != nil {
		return nil, err
	}
	return state, nil
}

// findByLeases sets the state's revision to the last one at a time. This machine's clock may be wrong, so an age counts back
// from the cluster's time.
func (r running) findByLeases(ctx context.Context, m Moment, state *State) error {
	clock, err := past.FindClock(ctx, state.Source, state.Prefix)
	if err != nil {
		return err
	}
	if state.Time = m.at; m.meaning == age {
		state.Revision, state.Time, err = clock.RevisionAgo(ctx, m.now.Sub(m.at))
	} else {
		state.Revision, err = clock.RevisionAt(ctx, m.at)
	}
	if errors.Is(err, past.ErrForgotten) || state.Time.Sub(clock.Now) > time.Minute { // an archive may be read next, or the date is wrong
		err = cmp.Or(clocksAgree(clock, m), err)
	}
	if other, differs := clock.Differs(m.now); differs && err == nil {
		r.warn(warning.Note(warning.State, "the cluster's clock shows %s, and this machine's %s; %s counts by the cluster's clock; nothing to do",
			stamp(other), stamp(m.now), m.text))
	}
	return err
}

// compareClocks is clocksAgree for a backup. It does nothing without a running etcd that shows the time.
func (s Spec) compareClocks(ctx context.Context, m Moment) error {
	if s.Etcd == nil || !m.hasTime() {
		return nil
	}
	prefix, err := s.PrefixIn(ctx, s.Etcd.Source)
	if err != nil {
		return err
	}
	clock, err := past.FindClock(ctx, s.Etcd.Source, prefix)
	if errors.Is(err, past.ErrNoClock) {
		return nil
	}
	if err != nil {
		return err
	}
	return clocksAgree(clock, m)
}

// clocksAgree is [Moment.CheckClock] for the clocks that the cluster's Leases show.
func clocksAgree(clock *past.Clock, m Moment) error {
	other, _ := clock.Differs(m.now)
	return m.CheckClock(other.Sub(m.now))
}

// CheckClock refuses a time without a date if a clock of the cluster is more than a minute ahead of this machine's, or
// behind it. Either of them may have dated a backup, and 14:03 may be today for one and yesterday for the other.
func (m Moment) CheckClock(ahead time.Duration) error {
	dateless := m.hasTime() && m.meaning != dated && m.meaning != local
	if !dateless || ahead.Abs() <= time.Minute {
		return nil
	}
	return &UnclearTimeError{Text: m.text, Time: m.at, Cluster: m.now.Add(ahead), Here: m.now}
}

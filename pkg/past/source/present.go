package source

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// PresentState is the newest state in a bucket that a plan reads as it was.
type PresentState struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
}

// PlanWithPresent is [PlanArchive] that also returns a later state of the same cluster, if the location has as-of, and the
// bucket can restore that state now. Otherwise it is nil, which doesn't mean that there never was one.
func PlanWithPresent(ctx context.Context, s Spec, m Moment) (p *Plan, later *PresentState, err error) {
	s.Archive, err = s.Archive.withKeys() // both plans need them, and a pipe can be read only once
	if err != nil {
		return nil, nil, err
	}
	p, err = PlanArchive(ctx, s, m)
	if err != nil || p.Archive.AsOf().IsZero() {
		return p, nil, err
	}
	s.step("looking for a later state in the bucket as it is now")
	now := Spec{Archive: s.Archive, Scratch: s.Scratch} // what is wrong with the present is no warning about this plan
	now.Archive.Location, now.Archive.Timeline = store.WithoutAsOf(s.Archive.Location), ""
	present, err := PlanArchive(ctx, now, Latest())
	if err != nil {
		s.detail("the bucket as it is now has no state to restore: %v", err)
		return p, nil, nil
	}
	defer present.Close() //nolint:errcheck // only read
	if !present.continues(p) {
		return p, nil, nil
	}
	if err := present.WithBase(ctx, func() error { return present.readThrough(ctx) }); err != nil {
		s.detail("the bucket as it is now has a later state, which can't be restored: %v", err)
		return p, nil, nil
	}
	return p, &PresentState{Revision: int64(present.Revision), Time: present.NewestTime}, nil
}

// continues reports whether p restores a later state of the same cluster than any in the archive of earlier. Whoever has emptied
// a bucket may have filled it again, so p's backup must also be as well protected.
func (p *Plan) continues(earlier *Plan) bool {
	base, before := p.Chain.Base, earlier.Chain.Base
	switch {
	case store.SameCluster(earlier.Timeline.Identity.Segment(), p.Timeline.Identity.Segment()) != nil:
		return false
	case before.Sealed && !base.Sealed:
		return false
	case before.Signer != nil && !before.Signer.Equal(base.Signer) && !p.Archive.Origin().Proven:
		return false
	}
	return p.Revision != earlier.Newest && p.NewestTime.After(earlier.NewestTime)
}

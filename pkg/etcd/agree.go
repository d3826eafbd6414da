package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// ErrOutvoted means that a member has other data than most others.
var ErrOutvoted = hint.New("it has other data than the majority",
	hint.Plain.Say("see which member differs (with --endpoints, add --all-members): %s", hint.SeeStatus))

// Agreement says whether a member's data fits that of the others. This file finds lost and additional writes, by revisions.
// Members with equal revisions may still differ, which package pkg/etcd/hashes finds.
type Agreement string

// The agreements.
const (
	Agrees   Agreement = ""         // or it could not be compared
	Outvoted Agreement = "outvoted" // it differs from most others, and those agree
	Disputed Agreement = "disputed" // every member differs from most others
)

// Err returns nil for Agrees, and else an error that is [ErrOutvoted].
func (a Agreement) Err() error {
	return map[Agreement]error{Outvoted: ErrOutvoted, Disputed: disputedError{}}[a]
}

type disputedError struct{}

func (disputedError) Error() string { return "the members have different data, and no majority agrees" }
func (disputedError) Unwrap() error { return ErrOutvoted }

// maxUnapplied is how many committed entries a member may lack and still be compared. One that is installing the leader's
// snapshot lacks thousands, and its revision and applied index don't belong together.
const maxUnapplied = 100

// sample is a member's status at two times. etcd doesn't read the revision and the applied index at once, but all of
// before is older than all of after.
type sample struct{ before, after *Status }

func (s sample) usable() bool {
	return s.before != nil && s.after != nil && s.before.MemberID == s.after.MemberID &&
		s.before.RaftApplied > 0 && s.before.RaftApplied+maxUnapplied >= s.before.RaftIndex
}

// ahead reports whether s has more revisions than other can still get from the entries that it lacks. An entry makes at
// most one revision, and one may be half applied.
func (s sample) ahead(other sample) bool {
	applied := min(s.after.RaftApplied+1, max(s.after.RaftIndex, s.after.RaftApplied))
	lacks := applied - min(applied, other.before.RaftApplied)
	return s.before.Revision > other.after.Revision && uint64(s.before.Revision-other.after.Revision) > lacks
}

// vote compares every member with every other one of its cluster. conflicts is false if all fit together.
func vote(samples []sample) (agreements []Agreement, conflicts bool) {
	agreements, someAgree := make([]Agreement, len(samples)), false
	for i, s := range samples {
		differs, against := map[ID]bool{}, 0 // a member may be reached at two addresses
		for _, other := range samples {
			if !s.usable() || !other.usable() || other.before.ClusterID != s.before.ClusterID || other.before.MemberID == s.before.MemberID {
				continue
			}
			if _, seen := differs[other.before.MemberID]; !seen {
				if differs[other.before.MemberID] = s.ahead(other) || other.ahead(s); differs[other.before.MemberID] {
					against++
				}
			}
		}
		conflicts = conflicts || against > 0
		if 2*against > len(differs) {
			agreements[i] = Outvoted
		} else if len(differs) > 0 {
			someAgree = true
		}
	}
	for i := range agreements {
		if agreements[i] == Outvoted && !someAgree {
			agreements[i] = Disputed
		}
	}
	return agreements, conflicts
}

func samplesOf(statuses []*Status) []sample {
	samples := make([]sample, len(statuses))
	for i, status := range statuses {
		samples[i] = sample{status, status}
	}
	return samples
}

// maxRounds is how often members whose answers don't fit together are asked again.
const maxRounds = 5

// firstPause lets an entry reach every member. It doubles with each round.
const firstPause = 50 * time.Millisecond

// Compare returns the agreement of each source. statuses are their answers, or nil. One answer of each only raises a
// suspicion, because a write may have come in between. Two prove a difference that the raft entries between them can't
// explain, and even a request for the alarms is such an entry. So it asks again until all that it suspects is proven.
// Any two revisions are a suspicion until a write is seen.
func Compare(ctx context.Context, sources []Source, statuses []*Status, timeout time.Duration) []Agreement {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	latest, proven := slices.Clone(statuses), make([]Agreement, len(statuses))
	written := false
	for round := range maxRounds {
		samples := samplesOf(latest)
		suspected, conflicts := vote(samples)
		if !conflicts && (written || oneRevision(samples)) || someDiffer(proven) && slices.Equal(suspected, proven) {
			break
		}
		if ctx.Err() != nil || round > 0 && !written && !Sleep(ctx, firstPause<<(round-1)) {
			break
		}
		var asked sync.WaitGroup
		for i, source := range sources {
			if latest[i] != nil {
				asked.Go(func() {
					samples[i].after, _ = source.status(ctx) // without an answer, it isn't compared in this round
					latest[i] = cmp.Or(samples[i].after, latest[i])
				})
			}
		}
		asked.Wait()
		written = slices.ContainsFunc(samples, func(s sample) bool { return s.usable() && s.after.Revision != s.before.Revision })
		if agreements, _ := vote(samples); someDiffer(agreements) {
			proven = agreements
		}
	}
	return proven
}

// oneRevision reports whether the members of each cluster have the same revision.
func oneRevision(samples []sample) bool {
	return !slices.ContainsFunc(samples, func(s sample) bool {
		return s.usable() && slices.ContainsFunc(samples, func(other sample) bool {
			return other.usable() && other.after.ClusterID == s.after.ClusterID && other.after.Revision != s.after.Revision
		})
	})
}

func someDiffer(agreements []Agreement) bool {
	return slices.ContainsFunc(agreements, func(a Agreement) bool { return a != Agrees })
}

// Check returns the agreement of sources[i], before something is read from it. It doesn't wait for the rest once a
// majority fits together. The error is that of this member.
func Check(ctx context.Context, sources []Source, i int, timeout time.Duration) (Agreement, error) {
	if others := sources[i].Others; others != nil {
		sources = slices.Concat(sources, others(ctx))
	}
	if len(sources) == 1 {
		return Agrees, nil
	}
	type answer struct {
		from   int
		status *Status
		err    error
	}
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers := make(chan answer, len(sources))
	for from, source := range sources {
		go func() {
			status, err := source.status(asking)
			answers <- answer{from, status, err}
		}()
	}
	statuses, answered := make([]*Status, len(sources)), map[ID]bool{} // a member may be reached at two addresses
	for range sources {
		a := <-answers
		if a.from == i && a.err != nil {
			return Agrees, a.err
		}
		if statuses[a.from] = a.status; a.err == nil {
			answered[a.status.MemberID] = true
		}
		if _, conflicts := vote(samplesOf(statuses)); !conflicts && statuses[i] != nil && 2*len(answered) > len(sources) {
			return Agrees, nil
		}
	}
	return Compare(ctx, sources, statuses, timeout)[i], nil
}

func (s Source) status(ctx context.Context) (*Status, error) {
	reader := s.Reader
	if reader == nil && s.Client != nil {
		reader = s.Client
	}
	if reader == nil {
		return nil, errors.Join(fmt.Errorf("%s can't be reached", s.Name), s.Err)
	}
	status, err := reader.Status(ctx)
	if err != nil {
		return nil, err
	}
	return &status, nil
}

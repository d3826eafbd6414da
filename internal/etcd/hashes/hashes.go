// Package hashes asks etcd's members for their HashKV at one revision, so that their data can be compared.
package hashes

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// statusLimit is how long a member may take to name its revision.
const statusLimit = 15 * time.Second

// Answer is the hash of one member, or the reason why it gave none.
type Answer struct {
	etcd.Hash
	Member string
	Err    error
}

// Ask returns the lowest revision that the members have, and each member's answer for it, in their order. It needs no
// quorum. Hashes can be compared only if they have the same CompactRevision.
//
// A member reads its whole database for a hash, which slows it down, so only atOnce members are asked at a time. Each
// hash may take as long as limit.
func Ask(ctx context.Context, members []etcd.Source, atOnce int, limit time.Duration) (revision int64, answers []Answer) {
	answers = make([]Answer, len(members))
	for i, member := range members {
		current, err := revisionOf(ctx, member)
		answers[i] = Answer{Member: member.Name, Err: err}
		if err == nil {
			revision = min(cmp.Or(revision, current), current)
		}
	}
	var asking errgroup.Group
	asking.SetLimit(atOnce)
	for i, member := range members {
		if a := &answers[i]; a.Err == nil {
			asking.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, limit)
				defer cancel()
				a.Hash, a.Err = hashAt(ctx, member, revision)
				a.HashRevision = cmp.Or(a.HashRevision, revision) // etcd before 3.6 may not name it
				return nil
			})
		}
	}
	_ = asking.Wait() // the errors are in the answers
	return revision, answers
}

func revisionOf(ctx context.Context, member etcd.Source) (int64, error) {
	if member.Err != nil {
		return 0, member.Err
	}
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := member.Client.Status(ctx)
	return status.Revision, err
}

func hashAt(ctx context.Context, member etcd.Source, revision int64) (etcd.Hash, error) {
	// An idle etcd may be compacted at its latest revision. Asked for that by number, old versions refuse.
	if current, _ := revisionOf(ctx, member); current == revision {
		if hash, err := member.Client.HashKV(ctx, 0); err != nil || hash.Revision == revision {
			return hash, err
		}
	}
	return member.Client.HashKV(ctx, revision)
}

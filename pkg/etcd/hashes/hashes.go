// Package hashes compares the data of etcd's members by their HashKV. [Confirm] judges a member before it is read, and
// [Vote] decides for it and for status.
package hashes

import (
	"cmp"
	"context"
	"errors"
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
				return nil
			})
		}
	}
	_ = asking.Wait() // the errors are in the answers
	return revision, answers
}

// hasher is an [etcd.Client] or an [etcd.Ctl].
type hasher interface {
	Status(context.Context) (etcd.Status, error)
	HashKV(ctx context.Context, revision int64) (etcd.Hash, error)
}

// hasherOf returns nil for a member that can't be reached.
func hasherOf(member etcd.Source) hasher {
	if member.Client != nil {
		return member.Client
	}
	h, _ := member.Reader.(hasher)
	return h
}

func statusOf(ctx context.Context, member etcd.Source) (etcd.Status, error) {
	h := hasherOf(member)
	if member.Err != nil || h == nil {
		return etcd.Status{}, cmp.Or(member.Err, errors.New("it can't be asked for a hash"))
	}
	return h.Status(ctx)
}

func revisionOf(ctx context.Context, member etcd.Source) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := statusOf(ctx, member)
	return status.Revision, err
}

// hashAt lets a member read its database, for the hash at a revision.
func hashAt(ctx context.Context, member etcd.Source, revision int64) (hash etcd.Hash, err error) {
	// An idle etcd may be compacted at its latest revision. Asked for that by number, it gives the stored hash, or refuses.
	if current, _ := revisionOf(ctx, member); current == revision {
		hash, err = hasherOf(member).HashKV(ctx, 0)
	}
	if err == nil && hash.Revision != revision {
		hash, err = hasherOf(member).HashKV(ctx, revision)
	}
	hash.HashRevision = cmp.Or(hash.HashRevision, revision) // etcd before 3.6 may not name it
	return hash, err
}

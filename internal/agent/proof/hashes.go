package proof

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const (
	// answerLimit is how long a member may take to show that it is up to date.
	answerLimit = 3 * time.Second
	// hashLimit is how long a member may take to read its whole database.
	hashLimit = 2 * time.Minute
)

// memberHash is the HashKV of one member.
type memberHash struct {
	etcd.Hash
	member string
}

// memberHashes returns etcd's latest revision, and the hash at that revision of each member that answers. It asks one
// member after the other, because a hash slows a member down.
func memberHashes(ctx context.Context, sources []etcd.Source) (revision int64, hashes []memberHash, err error) {
	var failed []error
	for _, source := range sources {
		hash, err := hashOf(ctx, source, revision)
		if err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", source.Name, err))
			continue
		}
		revision = cmp.Or(revision, hash.Revision)
		hashes = append(hashes, memberHash{hash, source.Name})
	}
	if len(hashes) == 0 {
		return 0, nil, fmt.Errorf("no member gave its hash: %w", errors.Join(failed...))
	}
	return revision, hashes, nil
}

// hashOf returns a member's hash at a revision, or at the latest if that is 0.
func hashOf(ctx context.Context, source etcd.Source, revision int64) (etcd.Hash, error) {
	// After a linearizable read, the member has every revision that another one has shown.
	head, _, err := capture.Head(ctx, []etcd.Source{source}, answerLimit)
	if err != nil {
		return etcd.Hash{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, hashLimit)
	defer cancel()
	// An idle etcd may be compacted at its latest revision. Asked for that by number, old versions refuse.
	if int64(head) == revision {
		if hash, err := source.Client.HashKV(ctx, 0); err != nil || hash.Revision == revision {
			return hash, err
		}
	}
	return source.Client.HashKV(ctx, revision)
}

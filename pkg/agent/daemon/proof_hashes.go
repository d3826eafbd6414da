package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
)

const (
	// answerLimit is how long a member may take to show that it is up to date.
	answerLimit = 3 * time.Second
	// hashLimit is how long a member may take to read its whole database.
	hashLimit = 2 * time.Minute
)

// memberHashes returns a revision that is no older than this call, and the hash at that revision of each member that
// answers.
func memberHashes(ctx context.Context, sources []etcd.Source) (int64, []hashes.Answer, error) {
	sources = slices.Clone(sources)
	for i, source := range sources {
		// After a linearizable read, the member has every revision that another one has shown.
		_, _, sources[i].Err = backup.Head(ctx, []etcd.Source{source}, deadline.Scale(ctx, answerLimit))
	}
	revision, answers := hashes.Ask(ctx, sources, 1, hashLimit)
	var failed []error
	answers = slices.DeleteFunc(answers, func(a hashes.Answer) bool {
		if a.Err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", a.Member, a.Err))
		}
		return a.Err != nil
	})
	if len(answers) == 0 {
		return 0, nil, fmt.Errorf("no member gave its hash: %w", errors.Join(failed...))
	}
	return revision, answers, nil
}

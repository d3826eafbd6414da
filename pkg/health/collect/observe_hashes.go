package collect

import (
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/hashes"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// hashes returns the hashes of the voters that can be compared, or nil. Members with much data read it only for fresh
// hashes, with the alarm CORRUPT, or if their stored hashes differ and have no majority.
//
// etcd's own check at the start passes if no peer has a hash for the member's revision, as after any compaction that the
// member has missed.
func (o Observer) hashes(ctx context.Context, f *health.Observation, fresh bool) map[string]health.Fact[etcd.Hash] {
	corrupt, voters := f.Corrupt(), f.Voters()
	voters = slices.DeleteFunc(voters, func(view etcd.MemberView) bool {
		m := memberOf(o.Cluster, view)
		if m == nil || view.Status == nil {
			return true
		}
		reachable := m.Client != nil || fresh // etcdctl needs a process for each call
		fit := reachable && view.Healthy && view.Agreement == etcd.Agrees
		return !corrupt && !fit
	})
	if !corrupt && (len(voters) < 2 || f.Disagree) {
		return nil
	}
	slices.SortStableFunc(voters, func(a, b etcd.MemberView) int { return parallel.FalseFirst(a.Leads(), b.Leads()) })
	var sources []etcd.Source
	for _, view := range voters {
		sources = append(sources, memberOf(o.Cluster, view).Source)
	}
	limit := 2 * o.Timeout
	if o.Deep {
		limit = max(limit, time.Minute)
	}
	large := slices.ContainsFunc(voters, func(view etcd.MemberView) bool { return view.Status.DBSizeInUse > hashes.LittleData })
	if corrupt || !large { // with the alarm, etcd takes no writes anyway
		return readHashes(ctx, sources, len(sources), limit)
	}
	if !fresh {
		seen := health.Observation{Overview: f.Overview, Hashes: hashFacts(hashes.AskStored(ctx, sources, o.Timeout))}
		odd := seen.OddHashes()
		if len(odd) == 0 || odd[0].Agreement == etcd.Outvoted || len(sources) == len(odd) {
			return seen.Hashes
		}
	}
	return readHashes(ctx, sources, 1, limit)
}

// readHashes lets the members read their databases, and once more if they have compacted in between.
func readHashes(ctx context.Context, sources []etcd.Source, atOnce int, limit time.Duration) map[string]health.Fact[etcd.Hash] {
	if len(sources) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit*time.Duration(len(sources)/atOnce))
	defer cancel()
	_, answers := hashes.Ask(ctx, sources, atOnce, limit)
	if hashes.Moved(answers) {
		_, answers = hashes.Ask(ctx, sources, atOnce, limit)
	}
	return hashFacts(answers)
}

func hashFacts(answers []hashes.Answer) map[string]health.Fact[etcd.Hash] {
	all := map[string]health.Fact[etcd.Hash]{}
	for _, answer := range answers {
		all[answer.Member] = health.FactOf(answer.Hash, answer.Err)
	}
	return all
}

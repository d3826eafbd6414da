package recover

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// turnTime is how long a node waits for each etcd that starts before its own.
const turnTime = 5 * time.Second

// hasTurn reports whether the etcd pod that starts before this node's answers its peers, or has had its time.
//
// With kubeadm's initial corruption check, an etcd opens its peer port, asks each peer for a hash, and only then answers
// (StartEtcd in server/embed/etcd.go). A closed port costs it nothing. But members that start together wait for each other:
// for each peer, 5 seconds and two election timeouts.
func (r *run) hasTurn(ctx context.Context, plan *Plan) bool {
	order := r.startOrder(plan)
	place := slices.IndexFunc(order, func(m restore.Target) bool { return m.Name == r.Member })
	if !r.Runner().Pod(node.Etcd) || passed(&r.since.turn) >= time.Duration(place)*turnTime {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, turnTime) // a longer --timeout must not lengthen the outage
	defer cancel()
	peer := order[place-1].PeerURLs[0]
	return askPeers(ctx, r.Runner(), peer)[peer].Cluster != ""
}

// startOrder begins with the nodes that have the newest old data, because the others wait for their corrections.
func (r *run) startOrder(plan *Plan) []restore.Target {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedStableFunc(slices.Values(plan.Members), func(a, b restore.Target) int {
		return cmp.Compare(r.seen[b.Name].Old, r.seen[a.Name].Old)
	})
}

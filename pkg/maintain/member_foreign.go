package maintain

import (
	"cmp"
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// misleading returns the nodes from which a new member would learn another cluster. A new etcd sorts the peer URLs as
// text, and believes the first answer (server/v3 etcdserver, getRemotePeerURLs). A wiped member answers there without a quorum.
func misleading(ctx context.Context, facts MemberFacts, plan MemberPlan) (nodes []string) {
	overview := facts.Overview
	var own []string
	if plan.Existing != nil {
		own = plan.Existing.PeerURLs
	}
	for _, step := range plan.Steps {
		if step.Action == ActionAdd {
			own = step.PeerURLs
		}
		if step.Action == ActionRemove {
			overview.Members = slices.DeleteFunc(slices.Clone(overview.Members), func(m etcd.MemberView) bool { return m.ID() == step.ID })
		}
	}
	if own == nil || facts.PeerClusters == nil {
		return nil
	}
	return answerFirst(overview, own, func(peers []string) map[string]etcd.ID { return facts.PeerClusters(ctx, peers) })
}

// answerFirst is [misleading] for a new member with some peer URLs.
func answerFirst(overview etcd.Overview, own []string, ask func(peers []string) map[string]etcd.ID) (nodes []string) {
	listed := slices.DeleteFunc(slices.Clone(overview.Members), func(m etcd.MemberView) bool {
		return m.Member == nil || len(m.Member.PeerURLs) == 0 || slices.Equal(m.Member.PeerURLs, own)
	})
	slices.SortFunc(listed, func(a, b etcd.MemberView) int { return cmp.Compare(a.Member.PeerURLs[0], b.Member.PeerURLs[0]) })
	first := slices.IndexFunc(listed, func(m etcd.MemberView) bool { return m.Healthy })
	before := slices.DeleteFunc(slices.Clone(listed[:max(first, 0)]), func(m etcd.MemberView) bool { return m.NotAsked })
	var peers []string
	for _, m := range before {
		peers = append(peers, m.Member.PeerURLs[0])
	}
	answers := ask(peers)
	for i, m := range before {
		if id, answered := answers[peers[i]]; answered && id != listed[first].Status.ClusterID {
			nodes = append(nodes, cmp.Or(m.Node, m.Name))
		}
	}
	return nodes
}

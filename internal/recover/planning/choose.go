package planning

import (
	"cmp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// Kind is a kind of data.
type Kind int

// The kinds of data.
const (
	NodeData     Kind = iota + 1 // a member's data directory
	DamagedData                  // the same, if it can't be used
	RunningEtcd                  // an etcd with a quorum; it is never chosen
	SnapshotFile                 // the file that the request names
	ArchiveState                 // the state of the archive that the request names
	OldData                      // from before the last recovery
	OlderData                    // from before an earlier recovery, because the last one was given up
)

// Source is data that a control plane can start from, or that it loses.
type Source struct {
	Kind     Kind
	Member   string // for NodeData and DamagedData
	Revision int64
	Chosen   bool
}

// Archive is the state that a request has found in its archive.
type Archive struct {
	Plan    *restore.ArchivePlan
	Highest int64 // the highest revision of all timelines
}

// choose returns the data that replaces the cluster's: what the request names, or else what loses the least. The first
// node has the newest data. archive is nil unless the request names one.
func choose(nodes []*remote.Node, r Request, archive *Archive) (Kind, error) {
	first := nodes[0]
	switch {
	case r.Back:
		return chooseOld(newestOld(nodes), r)
	case archive != nil && r.IfNewer && remote.Quorum(nodes) && !remote.Revived(nodes): // the archive may only seem newer, because it was read later
		return NodeData, nil
	case archive != nil && r.IfNewer && first.HasData() && first.Reaches() >= int64(archive.Plan.Revision):
		return NodeData, nil
	case archive != nil:
		return ArchiveState, nil
	case r.namesBackup():
		return SnapshotFile, nil
	}
	return NodeData, nil
}

// chooseOld returns what an undo goes back to. If the last recovery was given up, that may be months old, so a person
// must see the warning.
func chooseOld(n *remote.Node, r Request) (Kind, error) {
	switch givenUp := n.Old > 1 && n.State.Phase == recover.Returned && n.State.Plan.Undoes == ""; {
	case !givenUp:
		return OldData, nil
	case r.Confirmed && !r.DryRun:
		return 0, ErrGivenUp
	}
	return OlderData, nil
}

// newestOld returns the node with the newest data from before a recovery.
func newestOld(nodes []*remote.Node) *remote.Node {
	return slices.MaxFunc(nodes, func(a, b *remote.Node) int { return cmp.Compare(a.Old, b.Old) })
}

// onNodes returns the data that the nodes have now, in their order.
func onNodes(nodes []*remote.Node) (sources []Source) {
	if remote.Quorum(nodes) && !remote.Revived(nodes) {
		return []Source{{Kind: RunningEtcd, Revision: nodes[0].Revision}}
	}
	for _, n := range nodes {
		switch {
		case n.HasData():
			sources = append(sources, Source{Kind: NodeData, Member: n.Member, Revision: n.Revision})
		case n.Revision > 1:
			sources = append(sources, Source{Kind: DamagedData, Member: n.Member, Revision: n.Revision})
		}
	}
	return sources
}

// knowsPods reports whether a node has data that says where the pods run now.
func knowsPods(nodes []*remote.Node, backup *recover.Review, archive *Archive) bool {
	needed := backup.Revision
	if archive != nil && remote.Quorum(nodes) { // the archive was read after the nodes
		needed = min(needed, int64(archive.Plan.Chain.Base.Info.Last))
	}
	return slices.ContainsFunc(nodes, func(n *remote.Node) bool { return n.Revision > needed })
}

package recover

import (
	"cmp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// SourceKind is a kind of data.
type SourceKind int

// The kinds of data.
const (
	NodeData     SourceKind = iota + 1 // a member's data directory
	DamagedData                        // the same, if it can't be used
	RunningEtcd                        // an etcd with a quorum; it is never chosen
	SnapshotFile                       // the file that the request names
	ArchiveState                       // the state of the archive that the request names
	OldData                            // from before the last recovery
	OlderData                          // from before an earlier recovery, because the last one was given up
)

// DataSource is data that a control plane can start from, or that it loses.
type DataSource struct {
	Kind     SourceKind
	Member   string // for NodeData and DamagedData
	Revision int64
	Chosen   bool
}

// name returns what the plan and the question call the data. file is the snapshot that the request names.
func (s DataSource) name(file string) string {
	return map[SourceKind]string{
		NodeData:     "the data of " + s.Member,
		DamagedData:  "the damaged data of " + s.Member,
		RunningEtcd:  "the running etcd",
		SnapshotFile: file,
		ArchiveState: "the archive",
		OldData:      "the data from before the recovery",
		OlderData:    "the data from before an earlier recovery",
	}[s.Kind]
}

// ArchiveSource is the state that a request has found in its archive.
type ArchiveSource struct {
	Plan    *restore.ArchivePlan
	Highest int64 // the highest revision of all timelines
}

// chooseData returns the data that replaces the cluster's: what the request names, or else what loses the least. The first
// node has the newest data. archive is nil unless the request names one.
func chooseData(nodes []*Remote, r Request, archive *ArchiveSource) (SourceKind, error) {
	first := nodes[0]
	switch {
	case r.Back:
		return chooseOld(newestOld(nodes), r)
	case archive != nil && r.IfNewer && Quorum(nodes) && !Revived(nodes): // the archive may only seem newer, because it was read later
		return NodeData, nil
	case archive != nil && r.IfNewer && first.HasData() && first.Reaches() >= int64(archive.Plan.Revision):
		return NodeData, nil
	case archive != nil:
		return ArchiveState, nil
	case r.sendsBackup():
		return SnapshotFile, nil
	}
	return NodeData, nil
}

// chooseOld returns what an undo goes back to. If the last recovery was given up, that may be months old, so a person
// must see the warning.
func chooseOld(n *Remote, r Request) (SourceKind, error) {
	switch givenUp := n.Old > 1 && n.State.Phase == Returned && n.State.Plan.Undoes == ""; {
	case !givenUp:
		return OldData, nil
	case r.Confirmed && !r.DryRun:
		return 0, ErrGivenUp
	}
	return OlderData, nil
}

// newestOld returns the node with the newest data from before a recovery.
func newestOld(nodes []*Remote) *Remote {
	return slices.MaxFunc(nodes, func(a, b *Remote) int { return cmp.Compare(a.Old, b.Old) })
}

// onNodes returns the data that the nodes have now, in their order.
func onNodes(nodes []*Remote) (sources []DataSource) {
	if Quorum(nodes) && !Revived(nodes) {
		return []DataSource{{Kind: RunningEtcd, Revision: nodes[0].Revision}}
	}
	for _, n := range nodes {
		switch {
		case n.HasData():
			sources = append(sources, DataSource{Kind: NodeData, Member: n.Member, Revision: n.Revision})
		case n.Revision > 1:
			sources = append(sources, DataSource{Kind: DamagedData, Member: n.Member, Revision: n.Revision})
		}
	}
	return sources
}

// knowsPods reports whether a node has data that says where the pods run now.
func knowsPods(nodes []*Remote, backup *Review, archive *ArchiveSource) bool {
	needed := backup.Revision
	if archive != nil && Quorum(nodes) { // the archive was read after the nodes
		needed = min(needed, int64(archive.Plan.Chain.Base.Info.Last))
	}
	return slices.ContainsFunc(nodes, func(n *Remote) bool { return n.Revision > needed })
}

package recover

import (
	"cmp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
)

// sourceKind is a kind of data.
type sourceKind int

// The kinds of data.
const (
	nodeData     sourceKind = iota + 1 // a member's data directory
	damagedData                        // the same, if it can't be used
	runningEtcd                        // an etcd with a quorum; it is never chosen
	snapshotFile                       // the file that the request names
	archiveState                       // the state of the archive that the request names
	oldData                            // from before the last recovery
	olderData                          // from before an earlier recovery, because the last one was given up
)

// dataSource is data that a control plane can start from, or that it loses.
type dataSource struct {
	Kind     sourceKind
	Member   string // for nodeData and damagedData
	Revision int64
	Chosen   bool
}

// name returns what the plan and the question call the data. file is the snapshot that the request names.
func (s dataSource) name(file string) string {
	return map[sourceKind]string{
		nodeData:     "the data of " + s.Member,
		damagedData:  "the damaged data of " + s.Member,
		runningEtcd:  "the running etcd",
		snapshotFile: file,
		archiveState: "the archive",
		oldData:      "the data from before the recovery",
		olderData:    "the data from before an earlier recovery",
	}[s.Kind]
}

// archiveSource is the state that a request has found in its archive.
type archiveSource struct {
	Plan    *archive.ReadPlan
	Highest int64 // the highest revision of all timelines
}

// chooseData returns the data that replaces the cluster's: what the request names, or else what loses the least. The first
// node has the newest data. archive is nil unless the request names one.
func chooseData(nodes []*Remote, r Request, archive *archiveSource) (sourceKind, error) {
	first, compares := nodes[0], archive != nil && r.IfNewer
	switch {
	case r.Back:
		return chooseOld(newestOld(nodes), r)
	case compares && Quorum(nodes) && !isRevived(nodes): // the archive may only seem newer, because it was read later
		return nodeData, nil
	case compares && first.HasData() && first.reaches() >= int64(archive.Plan.Revision):
		return nodeData, nil
	case archive != nil:
		return archiveState, nil
	case r.sendsBackup():
		return snapshotFile, nil
	}
	return nodeData, nil
}

// chooseOld returns what an undo goes back to. If the last recovery was given up, that may be months old, so a person
// must see the warning.
func chooseOld(n *Remote, r Request) (sourceKind, error) {
	switch givenUp := n.Old > 1 && n.State.Phase == Returned && n.State.Plan.Undoes == ""; {
	case !givenUp:
		return oldData, nil
	case r.Confirmed && !r.DryRun:
		return 0, ErrGivenUp
	}
	return olderData, nil
}

// newestOld returns the node with the newest data from before a recovery.
func newestOld(nodes []*Remote) *Remote {
	return slices.MaxFunc(nodes, func(a, b *Remote) int { return cmp.Compare(a.Old, b.Old) })
}

// onNodes returns the data that the nodes have now, in their order.
func onNodes(nodes []*Remote) (sources []dataSource) {
	if Quorum(nodes) && !isRevived(nodes) {
		return []dataSource{{Kind: runningEtcd, Revision: nodes[0].Revision}}
	}
	for _, n := range nodes {
		switch {
		case n.HasData():
			sources = append(sources, dataSource{Kind: nodeData, Member: n.Member, Revision: n.Revision})
		case n.Revision > 1:
			sources = append(sources, dataSource{Kind: damagedData, Member: n.Member, Revision: n.Revision})
		}
	}
	return sources
}

// knowsPods reports whether a node has data that says where the pods run now.
func knowsPods(nodes []*Remote, backup *Review, archive *archiveSource) bool {
	needed := backup.Revision
	if archive != nil && Quorum(nodes) { // the archive was read after the nodes
		needed = min(needed, int64(archive.Plan.Chain.Base.Info.Last))
	}
	return slices.ContainsFunc(nodes, func(n *Remote) bool { return n.Revision > needed })
}

package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// clusters groups the members that answer by the cluster that they are in, the largest first. The cluster ID doesn't
// suffice: --force-new-cluster keeps it, and etcdutl's defaults give every restored member the same.
func (f Facts) clusters() (groups [][]etcd.MemberView) {
	together := func(a, b etcd.MemberView) bool {
		if a.Leads() && b.Leads() && a.Name != b.Name {
			return false
		}
		return a.Status.ClusterID == b.Status.ClusterID && (a.Status.Leader == b.Status.Leader || a.Status.Leader == 0 || b.Status.Leader == 0)
	}
	for _, m := range f.Members {
		if m.Status == nil {
			continue
		}
		at := slices.IndexFunc(groups, func(group []etcd.MemberView) bool {
			return !slices.ContainsFunc(group, func(other etcd.MemberView) bool { return !together(m, other) })
		})
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], m)
	}
	slices.SortStableFunc(groups, func(a, b []etcd.MemberView) int { return len(b) - len(a) })
	return groups
}

// leftBehind finds a member without a leader that has later data than the working members, whose list is another. Wiped
// members start such a cluster of their own, even with the old IDs, and may be the majority. To replace the other one would lose the data.
func (f Facts) leftBehind() (finding, bool) {
	served := f.served()
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool {
		return m.Status != nil && m.Status.Leader == 0 && m.Status.Revision > served
	})
	if !f.Disagree || served == 0 || at < 0 {
		return finding{}, false
	}
	survivor, working := f.Members[at], slices.DeleteFunc(slices.Clone(f.Members), func(m etcd.MemberView) bool { return !m.Healthy })
	found := finding{etcd.AtRisk, etcd.LevelCritical, fmt.Sprintf("%s is a cluster of its own at revision %d; %s has later data, up to revision %d, but no quorum",
		nodesOf(working), served, nodeOf(survivor), survivor.Status.Revision), byHand}
	switch {
	case f.onNodes() && len(working) == 1:
		found.fix = f.recoverFromNodes(f.machineOf(survivor))
	case !f.ownersRecovery().IsZero():
		found.fix = f.ownersRecovery()
	case f.onNodes(): // with --ssh, recover takes a majority for the cluster
		found.fix = recoverOn(f.machineOf(survivor))
	}
	if len(working) > 1 && !f.Empty {
		found.fix = command.Textf("%s; or, if the others were taken back on purpose, %s", found.fix, f.rejoin(survivor, working[0]))
	}
	if f.Empty && f.Node != nil && f.Node.Elsewhere.Dir != "" {
		found.fix = command.Textf("%s; or %s", f.Node.Moved().Fix, found.fix)
	}
	return found, true
}

// split returns the finding if the members are not one cluster.
func (f Facts) split() (finding, bool) {
	if found, ok := f.leftBehind(); ok {
		return found, true
	}
	groups := f.clusters()
	if !f.Disagree || len(groups) < 2 {
		return finding{}, false
	}
	var names []string
	for _, group := range groups {
		names = append(names, nodesOf(group))
	}
	found := finding{state: etcd.AtRisk, level: etcd.LevelCritical, text: fmt.Sprintf("there are %d separate clusters: %s", len(groups), strings.Join(names, ", "))}
	if f.forcesNewCluster() && f.System.Known() {
		found.text += "; this node's etcd has --force-new-cluster"
	} else if f.forcesNewCluster() {
		found.text += "; this node's manifest has --force-new-cluster"
	}
	main, stray := groups[0], groups[len(groups)-1][0]
	switch {
	case len(main) > len(groups[1]) && main[0].Status.Leader != 0:
		found.fix = f.rejoin(stray, main[0])
	case f.Kubeadm && f.Node != nil && f.Node.Elsewhere.Dir != "" && f.Empty:
		found.fix = f.Node.Moved().Fix
	case f.onNodes():
		found.fix = f.keepOne()
	default:
		found.fix = command.Textf("name only the members of one cluster; if these should be one, %s", byHand)
	}
	return found, true
}

// nodesOf names a cluster by its members' nodes.
func nodesOf(members []etcd.MemberView) string {
	var nodes []string
	for _, m := range members {
		nodes = append(nodes, nodeOf(m))
	}
	return strings.Join(nodes, "+")
}

// keepOne is the fix for separate clusters, of which none is more likely than another to have the right data.
func (f Facts) keepOne() command.Text {
	if own := f.ownersRecovery(); !own.IsZero() {
		return command.Textf("choose the cluster whose data you keep, and back it up; the others lose their own writes; then %s", own)
	}
	return command.Textf("back up the data that you want to keep, as root on that control plane node: %s; then restore it for all nodes, which lose their own writes, there: %s",
		command.New(command.Nothing, "backup", "--on-node", "-f", "FILE"), command.New(command.Nothing, "recover", "FILE", "--on-node"))
}

// rejoin returns how a member that is a cluster of its own returns to the cluster of main.
func (f Facts) rejoin(stray, main etcd.MemberView) command.Text {
	back := command.New(command.Cluster, "member", "replace", "NAME")
	if stray.Member != nil {
		back = command.New(command.Cluster, "member", "replace", stray.Argument())
	}
	listed := stray.Status.ClusterID == main.Status.ClusterID || slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return m.Status == nil && m.Name == stray.Name })
	next := command.Textf("replace it: %s", back)
	if pod := f.Pods[stray.Source]; !listed && pod != nil {
		next = addAgain(nodeOf(stray), pod.PeerURLs)
	} else if !listed && stray.Member != nil {
		next = addAgain(stray.Name, stray.Member.PeerURLs)
	}
	if !f.onNodes() {
		return command.Textf("stop etcd on %s, and keep its data, which may have writes that the others lack; then %s", nodeOf(stray), next)
	}
	where := ""
	if f.Node != nil {
		where = ", on " + f.machineOf(main) + ","
	}
	return command.Textf("stop etcd on %s, whose own writes the others lack: %s; then%s %s", f.machineOf(stray), f.stopCommand(), where, next)
}

func (f Facts) forcesNewCluster() bool { return f.Node != nil && forcesNewCluster(&f.Node.Pods[0]) }

package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// clusters groups the members that answer by the cluster that they are in, the largest first. The cluster ID doesn't
// suffice: --force-new-cluster keeps it, and etcdutl's defaults give every restored member the same.
func (f facts) clusters() (groups [][]etcd.MemberView) {
	together := func(a, b etcd.MemberView) bool {
		if a.Leads() && b.Leads() && a.Name != b.Name || f.unseated(a) != f.unseated(b) {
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

// unseated reports whether a member is not in the list of those that work, because that has another one at its peer URL.
// A wiped founder starts a cluster with the old ID, and other wiped members may join that one.
func (f facts) unseated(m etcd.MemberView) bool {
	working := f.Working()
	if !f.Disagree || m.Healthy || m.Member == nil || len(working) == 0 || m.Status.Leader == working[0].Status.Leader {
		return false
	}
	return slices.ContainsFunc(f.Members, func(other etcd.MemberView) bool {
		return other.Status == nil && other.ID() != m.ID() && listedAt(m.Member.PeerURLs)(other)
	})
}

// leftBehind finds a member without a leader that has later data than the working members, whose list is another. Wiped
// members start such a cluster of their own, even with the old IDs, and may be the majority. To replace the other one would lose the data.
func (f facts) leftBehind() (Finding, bool) {
	served := f.served()
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool {
		return m.Status != nil && m.Status.Leader == 0 && m.Status.Revision > served
	})
	if at < 0 {
		at = f.overtaken()
	}
	if !f.Disagree || served == 0 || at < 0 {
		return Finding{}, false
	}
	survivor, working := f.Members[at], slices.DeleteFunc(slices.Clone(f.Members), func(m etcd.MemberView) bool { return !m.Healthy })
	found := newFinding(etcd.AtRisk, etcd.LevelCritical,
		fmt.Sprintf("%s is a cluster of its own at revision %d; %s has later data, up to revision %d, but no quorum",
			nodesOf(working), served, nodeOf(survivor), survivor.Status.Revision), advice.Recover(f.machineOf(survivor)))
	found.blocks = ChangeMembers
	overtaken := survivor.Status.Revision <= served // the API servers keep writing to the new cluster
	if overtaken {
		found.Text = fmt.Sprintf("%s has started anew, without the cluster's objects; %s still has data, but no quorum", nodesOf(working), nodeOf(survivor))
	}
	if len(working) > 1 || overtaken { // with --ssh, recover takes a majority or the highest revision for the cluster
		found.action = advice.RecoverOn(f.machineOf(survivor))
	}
	if len(working) > 1 && !f.Empty.Value {
		found.action = found.action.Unless(advice.TakenBack, f.rejoin(survivor, working[0]))
	}
	if f.Empty.Value && f.Node != nil && f.Node.Elsewhere.Dir != "" {
		found.action = f.Node.Moved().Fix.Or(found.action)
	}
	return found, true
}

// overtaken returns the index of the newest member of this node's cluster, or -1. That cluster must have no leader, and all
// working members must have started anew. If Founded is set, this node's data may be new too, unless its objects are older.
func (f facts) overtaken() (at int) {
	own, _ := f.own()
	working := f.Working()
	if !f.Empty.Value || f.Node == nil || !f.Node.Founded.IsZero() && !f.OwnKept || own.Status == nil || own.Status.Leader != 0 || own.Status.Revision <= 1 ||
		slices.ContainsFunc(working, func(m etcd.MemberView) bool { return m.Status.Leader != working[0].Status.Leader }) {
		return -1
	}
	at = slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own })
	for i, m := range f.Members {
		if s := m.Status; s != nil && s.Leader == 0 && s.ClusterID == own.Status.ClusterID && s.Revision > f.Members[at].Status.Revision &&
			len(working) > 0 && s.ClusterID != working[0].Status.ClusterID { // with one ID, it may be of either
			at = i
		}
	}
	return at
}

// separateClusters also gives its fix to the checks that compare members.
func (f facts) separateClusters() []Finding {
	found, apart := f.split()
	if !apart {
		return nil
	}
	found.blocks |= Compact // a revision of one cluster means another time in the other
	found.explains = append([]string{"H07", "H08", "H40"}, memberChecks...)
	return []Finding{found}
}

// isStray reports whether a source is outside the largest cluster, and that one works. Its data says nothing about that cluster.
func (f facts) isStray(source string) bool {
	groups := f.clusters()
	return f.Disagree && len(groups) > 1 && len(groups[0]) > len(groups[1]) && groups[0][0].Status.Leader != 0 &&
		!slices.ContainsFunc(groups[0], func(m etcd.MemberView) bool { return m.Source == source })
}

// split returns the finding if the members are not one cluster.
func (f facts) split() (Finding, bool) {
	if found, ok := f.leftBehind(); ok {
		return found, true
	}
	groups := f.clusters()
	if !f.Disagree || len(groups) < 2 {
		return Finding{}, false
	}
	var names []string
	for _, group := range groups {
		names = append(names, nodesOf(group))
	}
	found := Finding{State: etcd.AtRisk, Level: etcd.LevelCritical}
	found.Text = fmt.Sprintf("there are %d separate clusters: %s", len(groups), strings.Join(names, ", "))
	if f.forcesNewCluster() && f.System.Known() {
		found.Text += "; this node's etcd has --force-new-cluster"
	} else if f.forcesNewCluster() {
		found.Text += "; this node's manifest has --force-new-cluster"
	}
	main, stray := groups[0], groups[len(groups)-1][0]
	switch {
	case len(main) > len(groups[1]) && main[0].Status.Leader != 0:
		found.action = f.rejoin(stray, main[0])
		if hasNewLog(stray.Status, main[0].Status) {
			found.Causes = append(found.Causes, nodeOf(stray)+" has old data and a new history: either its write-ahead log was lost, or it was restored apart")
		}
	case f.Kubeadm && f.Node != nil && f.Node.Elsewhere.Dir != "" && f.Empty.Value:
		found.action = f.Node.Moved().Fix
	default:
		found.action = advice.KeepOneOf(f.rejoinHere(groups))
	}
	return found, true
}

// hasNewLog reports whether a stray has data of the main cluster, but not the log that made it: each revision takes an entry.
// After a recovery that holds for any member. So one that only missed the next recovery is told by the jump of the main revision.
func hasNewLog(stray, main *etcd.Status) bool {
	return stray.ClusterID != main.ClusterID && stray.Revision-1 > int64(stray.RaftIndex) && main.Revision-stray.Revision <= int64(main.RaftIndex)
}

// rejoinHere returns how another cluster joins that of this node, or nothing if that has no working member.
// older is the other one's machine, if it has to be upgraded for that.
func (f facts) rejoinHere(groups [][]etcd.MemberView) (fix advice.Action, older string) {
	own, ok := f.own()
	other := slices.IndexFunc(groups, func(group []etcd.MemberView) bool {
		return !slices.ContainsFunc(group, func(m etcd.MemberView) bool { return m.Source == f.Own })
	})
	if !ok || own.Status == nil || own.Status.Leader == 0 || other < 0 {
		return fix, ""
	}
	stray := groups[other][0]
	if f.tooOldFor(stray, own) {
		older = f.machineOf(stray)
	}
	return f.rejoin(stray, own), older
}

// tooOldFor reports whether a stray has to be upgraded before it can join the cluster of main.
func (f facts) tooOldFor(stray, main etcd.MemberView) bool {
	return slices.ContainsFunc(f.clusters(), func(group []etcd.MemberView) bool {
		return slices.ContainsFunc(group, func(m etcd.MemberView) bool { return m.Source == main.Source }) && tooOld(stray.Status.Version, group)
	})
}

// nodesOf names a cluster by its members' nodes.
func nodesOf(members []etcd.MemberView) string {
	var nodes []string
	for _, m := range members {
		nodes = append(nodes, nodeOf(m))
	}
	return strings.Join(nodes, "+")
}

// rejoin returns how a member that is a cluster of its own returns to the cluster of main.
func (f facts) rejoin(stray, main etcd.MemberView) advice.Action {
	if f.tooOldFor(stray, main) {
		return advice.UpgradeToJoin(f.machineOf(stray), f.machineOf(main))
	}
	name, peers := stray.Name, []string(nil)
	if pod := f.Pods[stray.Source]; pod != nil && len(pod.PeerURLs) > 0 {
		name, peers = nodeOf(stray), pod.PeerURLs
	} else if stray.Member != nil {
		peers = stray.Member.PeerURLs
	}
	silent := those(f.Members, func(m etcd.MemberView) bool { return m.Status == nil })
	former := those(silent, func(m etcd.MemberView) bool { // k3s takes another name whenever it starts empty
		return m.Member != nil && slices.ContainsFunc(m.Member.PeerURLs, func(url string) bool { return slices.Contains(peers, url) })
	})
	stopped := stray
	stopped.Status = nil
	next := advice.AddMember(name, peers)
	switch {
	case len(former) > 0:
		next = advice.ReplaceMember(former[0])
	case stray.Status.ClusterID == main.Status.ClusterID, slices.ContainsFunc(silent, func(m etcd.MemberView) bool { return m.Name == stray.Name }):
		next = advice.ReplaceMember(stopped)
	}
	return advice.Rejoin(f.machineOf(stray), f.machineOf(main), next)
}

func (f facts) forcesNewCluster() bool { return f.Node != nil && forcesNewCluster(&f.Node.Pods[0]) }

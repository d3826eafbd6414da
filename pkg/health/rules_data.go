package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// emptiness keeps all members while etcd is empty, or may be: one that doesn't work may have the only copy of the data.
func (f facts) emptiness() []Finding {
	var found Finding
	switch {
	case len(f.Working()) == 0, f.isStray(f.Probed), f.Empty.Known() && !f.Empty.Value:
		return nil
	case f.Empty.Known():
		found = f.startedAnew()
	default:
		found = newFinding(etcd.Attention, etcd.LevelWarning, "it is not known whether the cluster's objects are in etcd: "+f.Empty.Reason,
			advice.AllowReading())
	}
	found.blocks = ChangeMembers | Compact // if the objects were deleted, only the history has them
	if !f.Empty.Known() {
		found.allow(Compact)
	}
	return []Finding{found}
}

// startedAnew is the finding for an etcd that has started anew. It answers like a healthy one.
func (f facts) startedAnew() Finding {
	found := newFinding(etcd.AtRisk, etcd.LevelCritical, "etcd runs, but the cluster's objects are not in it",
		advice.LookOn(f.machineOf(f.Members[0]), "see where its data is"))
	if f.Node == nil {
		return found
	}
	switch pod := &f.Node.Pods[0]; {
	case f.UsualPrefix && f.Node.APIServer != nil:
		found.Text = fmt.Sprintf("the API server on this node has --etcd-prefix=%s, but the cluster's objects are under /registry", f.Node.Prefix())
		found.action = advice.ReturnToPrefix(f.Node.APIServer.Manifest, "/registry")
	case onNoVolume(pod):
		found.Text = "etcd is empty: its data directory " + pod.Settings["data-dir"].Value + " is on no volume"
		found.action = advice.PointAtData("this node", f.Node.Elsewhere.Dir)
	case f.Node.Elsewhere.Dir != "":
		moved := f.Node.Moved()
		found.Text = "etcd is empty: " + moved.Cause
		found.action = moved.Fix.Unless(advice.OutOfDate, advice.RestoreBackup())
	case f.ownDataIsAhead():
		found.Text = "etcd has started anew, without the cluster's objects; this node still has its data"
		found.action = advice.Recover("this node")
	default: // a manifest names only the members that had joined before, so there may be more
		found.action = advice.FindData(f.machinesOf(those(f.silentOthers(), func(m etcd.MemberView) bool { return m.Member != nil && !m.Unstarted() })))
	}
	found.action = found.action.Or(advice.AcceptNewCluster())
	return found
}

// ownDataIsAhead reports whether this node's member doesn't work, and has a later revision than all that do.
func (f facts) ownDataIsAhead() bool {
	own, _ := f.own()
	return !own.Healthy && f.Node.Data.Database != nil && f.Node.Data.Database.Revision > f.served()
}

// served returns the latest revision of the members that work, or 0.
func (f facts) served() (revision int64) {
	for _, m := range f.Members {
		if m.Healthy {
			revision = max(revision, m.Status.Revision)
		}
	}
	return revision
}

// outvoted explains another member list by other data. A wiped founder comes back with its old ID, and a history of its own.
// It is stopped first, because no member is replaced while the lists differ.
func (f facts) outvoted() (cause, bool) {
	odd := those(f.Members, func(m etcd.MemberView) bool { return m.Agreement == etcd.Outvoted })
	sound := those(f.Working(), func(m etcd.MemberView) bool { return m.Agreement == etcd.Agrees && !m.Status.Learner })
	if !f.Disagree || len(odd) == 0 || len(sound) < max(f.Tally.Quorum, 1) {
		return cause{}, false
	}
	return cause{fix: f.rejoin(odd[0], sound[0]), explains: append([]string{"H07"}, memberChecks...)}, true
}

// leftoverAlarm fits once the data was repaired. etcd never clears CORRUPT by itself.
func (f facts) leftoverAlarm() (cause, bool) {
	voters := f.Voters()
	disproved := len(voters) > 0 && f.Votes()[voters[0].Source].Same == len(voters) && !slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool {
		compared := len(voters) > 1 && m.Member != nil && !m.Member.Learner
		return m.Agreement != etcd.Agrees || slices.Contains(m.Alarms, "CORRUPT") && !compared
	})
	return cause{
		headline: "the alarm CORRUPT still stops etcd, although all voters have the same data now",
		fix:      advice.DisarmCorrupt(),
		explains: []string{"H02", "H20", "H48"},
	}, f.leadIs(alarmCorrupt) && disproved
}

// staleCache finds an API server that kept running while etcd went back (kubernetes/kubernetes#95958).
func (f facts) staleCache() []Finding {
	cache, nodes := f.Cache.Value, []string{}
	for _, node := range slices.Sorted(maps.Keys(f.Caches)) {
		if one := f.Caches[node].Value; one.Revision > one.Stored {
			cache, nodes = one, append(nodes, node)
		}
	}
	if cache.Revision <= cache.Stored {
		return nil
	}
	found := newFinding(etcd.AtRisk, etcd.LevelCritical, "the API server is ahead of etcd, so it shows objects that are gone and misses changes",
		advice.EmptyCaches())
	found.Causes = []string{fmt.Sprintf("etcd has gone back, as after a restore: it is at revision %d, and the API server at %d", cache.Stored, cache.Revision)}
	if len(nodes) > 0 {
		found.Causes[0] += " (on " + strings.Join(nodes, " and ") + ")"
	}
	return []Finding{found}
}

// skippedWrites comes before the lost data of one member, because no member can be replaced without a write.
func (f facts) skippedWrites() (cause, bool) {
	working := f.Working()
	if !f.leadIs(noWrites) || f.lead.State != etcd.Down || len(working) == 0 {
		return cause{}, false
	}
	newest := slices.MaxFunc(working, func(a, b etcd.MemberView) int { return cmp.Compare(a.Status.Revision, b.Status.Revision) })
	fix := advice.RestoreOwnBackup(f.machineOf(newest))
	if unseen := those(f.silentOthers(), func(m etcd.MemberView) bool { return !f.visited(m) }); len(unseen) > 0 { // they may apply each write
		fix = advice.LookOn(f.machinesOf(unseen), "see whether the other members work").Unless(advice.OthersDontWork, fix)
	}
	const text = "etcd skips writes while its database is ahead of its write-ahead log: either the logs were damaged, or a database was copied in"
	return memberCause(text, fix), true
}

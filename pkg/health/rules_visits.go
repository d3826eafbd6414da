package health

import (
	"cmp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// view is the cluster as one node sees it.
type view struct {
	facts
	node string
	main Finding  // the one for etcd itself
	rest Findings // the others
}

// evaluateVisits judges what several nodes have observed. The node that sees most decides on the quorum, and the node
// of a member that fails on the cause.
func evaluateVisits(widest facts, checks []rule) (all Findings) {
	var views []view
	withoutEtcd := those(widest.Members, widest.in(memberNoManifest, memberWasReset))
	for _, visit := range widest.Visits {
		switch {
		case visit.Seen.Known():
			views = append(views, viewFrom(visit, widest))
		case !slices.ContainsFunc(withoutEtcd, func(m etcd.MemberView) bool { return widest.visitOf(m).Login == visit.Login }):
			all = append(all, unvisited(visit))
		}
	}
	slices.SortStableFunc(views, func(a, b view) int {
		return cmp.Or(parallel.FalseFirst(b.hasCause(), a.hasCause()), parallel.FalseFirst(a.advisesRecovery(), b.advisesRecovery()),
			parallel.FalseFirst(b.main.diagnosed, a.main.diagnosed), parallel.FalseFirst(b.isDown(), a.isDown()),
			parallel.FalseFirst(replacesData(a.main.Fix), replacesData(b.main.Fix)))
	})
	main := etcdItself(views)
	for _, m := range withoutEtcd {
		main.Causes, main.explained = append(main.Causes, On([]string{widest.machineOf(m)}, widest.visitOf(m).Seen.Reason)), true
	}
	all = slices.Concat(Findings{main}, distinct(views), all)
	if !slices.ContainsFunc(all, func(f Finding) bool { return f.rule.id == split || f.rule.id == empty }) {
		all = append(all, strangers(views)...)
	}
	return widest.reconcile(append(all, widest.find(checks)...))
}

func viewFrom(visit Visit, widest facts) view {
	v := view{facts: factsOf(new(*visit.Seen.Value)), node: visit.Name()}
	v.Visits = widest.Visits
	v.learnQuorum(widest)
	for _, found := range evaluate(v.facts, allRules()) {
		found.offer(v.placed(found))
		if found.rule.scope == ofRaft {
			v.main = found
		} else {
			v.rest = append(v.rest, found)
		}
	}
	return v
}

// learnQuorum gives a node that sees no quorum the verdict of one that sees more. By itself, a node that is cut off
// would advise a recovery, which loses the writes of the others.
func (v *view) learnQuorum(widest facts) {
	at := slices.IndexFunc(widest.Members, v.isOwn)
	if v.hasQuorum() || at < 0 && widest.Tally.Voters < 2 { // a member that has started empty knows no others
		return
	}
	v.lead, v.Tally, v.Members = widest.lead, widest.Tally, slices.Clone(v.Members)
	for i, m := range v.Members {
		if at >= 0 && m.Source == v.Own {
			v.Members[i].Member = cmp.Or(m.Member, widest.Members[at].Member)
		}
	}
	unusable := "etcd works, but can't be used from " + v.node
	switch {
	case v.Node == nil && v.hasQuorum() && v.lead.Level != etcd.LevelCritical: // it has an API server, and no member
		v.lead.Level, v.lead.State, v.lead.Text, v.lead.rule = etcd.LevelCritical, etcd.AtRisk, unusable, rule{}
		v.lead.action = advice.ReachFromAPIServer()
	case v.lead.Level == etcd.LevelOK:
		v.lead.Level, v.lead.State, v.lead.Text = etcd.LevelWarning, etcd.Degraded, unusable
	}
}

// isOwn reports whether a member in the view of another node is that of this one.
func (f facts) isOwn(m etcd.MemberView) bool {
	joinsHere := f.Node != nil && m.Unstarted() && slices.Equal(m.Member.PeerURLs, f.Node.Pods[0].PeerURLs)
	return m.Name == f.Own || joinsHere
}

// visitOf returns what --ssh has found on a member's machine. It is zero if the user has not named that.
func (f facts) visitOf(m etcd.MemberView) Visit {
	var found Visit
	for _, v := range f.Visits {
		if !found.answered() && v.isOf(m, f.machineOf(m)) {
			found = v
		}
	}
	return found
}

// visited reports whether --ssh has a result from a member's node, so that looking there shows nothing new.
func (f facts) visited(m etcd.MemberView) bool { return f.visitOf(m).answered() }

// advisesRecovery reports whether the node's own fault leads to a recovery, which starting another member may spare.
func (v *view) advisesRecovery() bool {
	return v.hasCause() && !v.hasQuorum() && (v.main.needsData || replacesData(v.main.Fix))
}

func (v *view) isDown() bool {
	_, down := v.ownDown()
	return down
}

// hasCause reports whether the node's member fails by itself, and not for lack of the others.
func (v *view) hasCause() bool {
	own, down := v.ownDown()
	_, faulty := v.ownFault()
	return faulty || down && own.Status == nil && v.Node.Process.PID == 0
}

// onlyMissesMachines reports whether all that fails is other machines, so that the fix is the same from every node.
func (v *view) onlyMissesMachines() bool {
	own, down := v.ownDown()
	silent := v.silentOthers()
	allMissing := len(silent) > 0 && len(those(silent, v.in(memberNoSign, memberNoManifest, memberWasReset))) == len(silent)
	namesItsNode := v.Kubeadm || !v.hasQuorum() // other ways to replace a member need --on-node
	ownIsFine := !down || v.awaitsOthers(own)
	return allMissing && namesItsNode && ownIsFine
}

// placed returns the ways of a finding, each with the node that it calls "this node".
func (v *view) placed(found Finding) (ways []command.Text) {
	if found.rule.scope == ofRaft && !found.diagnosed && v.onlyMissesMachines() {
		return found.ways()
	}
	place := "seen from"
	if found.rule.scope == ofNode || v.hasCause() {
		place = "on"
	}
	for _, way := range found.ways() {
		if !advice.UsesSSH(way) {
			way = command.Textf("%s %s: %s", place, v.node, way)
		}
		ways = append(ways, way)
	}
	return ways
}

// replacesData reports whether a fix is a last resort, which the repair of another node may make unnecessary.
func replacesData(fix command.Text) bool {
	for value := range fix.Commands() {
		if c, ok := value.(command.Command); ok && (operationOf(c) == ChangeMembers || slices.Index(c.Args, "recover") == 0) {
			return true
		}
	}
	return false
}

// etcdItself returns the first of the worst findings for etcd, with every cause that any node knows.
func etcdItself(views []view) Finding {
	lead := slices.MinFunc(views, func(a, b view) int { return byUrgency(a.main, b.main) })
	var causes Said
	causes.Add(lead.node, lead.main.Causes...)
	for _, v := range views {
		if v.hasCause() || v.main.explained {
			causes.Add(v.node, v.main.Causes...)
		}
		lead.main.explained = lead.main.explained || v.main.explained
	}
	lead.main.Causes = causes.Lines()
	return lead.main
}

// distinct returns each of the other findings once. It names the nodes, unless all have found the same about the cluster.
func distinct(views []view) (all Findings) {
	nodes := map[string][]string{}
	for _, v := range views {
		for _, found := range v.rest {
			if nodes[found.Text] == nil {
				all = append(all, found)
			}
			nodes[found.Text] = append(nodes[found.Text], v.node)
		}
	}
	for i, found := range all {
		if on := nodes[found.Text]; found.rule.scope == ofNode || found.rule.id == storage || len(on) < len(views) {
			all[i].Text = On(on, found.Text)
		}
	}
	return all
}

// strangers finds two members that work, although neither is in the cluster of the other. Each node alone sees no fault.
func strangers(views []view) Findings {
	knows := func(a, b view) bool {
		other, _ := b.own()
		return !other.Healthy || slices.ContainsFunc(a.Members, func(m etcd.MemberView) bool { return m.ID() == other.ID() && m.Name == other.Name })
	}
	for _, a := range views {
		for _, b := range views {
			if knows(a, b) || knows(b, a) {
				continue
			}
			found := Finding{State: etcd.AtRisk, Level: etcd.LevelCritical, Text: a.node + " and " + b.node + " are in separate clusters", rule: rule{id: split}}
			found.offer(advice.NameOneCluster().Ways(siteOf(a.Observation)))
			return Findings{found}
		}
	}
	return nil
}

func unvisited(visit Visit) Finding {
	if visit.NoEtcd {
		visit.Hint = On([]string{visit.Login}, visit.Hint)
	}
	return Finding{
		State: etcd.Attention, Level: etcd.LevelWarning, rule: rule{id: "visit", scope: ofNode},
		Text: visit.Login + " was not checked: " + visit.Seen.Reason, Fix: command.Textf("%s", visit.Hint),
	}
}

// uncheckedOnNodes is [Unchecked] for several nodes.
func uncheckedOnNodes(o *Observation) []string {
	var said Said
	left := those(o.Members, func(m etcd.MemberView) bool { return m.Member != nil && !facts{Observation: o}.visitOf(m).NoEtcd })
	for _, visit := range o.Visits {
		if seen := visit.Seen.Value; seen != nil {
			said.Add(visit.Name(), Unchecked(seen)...)
			left = those(left, func(m etcd.MemberView) bool { return !facts{Observation: seen}.isOwn(m) && m.Node != visit.Name() })
		}
	}
	notes := said.Lines()
	for _, m := range left {
		notes = append(notes, "not checked: the node of "+m.Name+" (--ssh has no result from it)")
	}
	return notes
}

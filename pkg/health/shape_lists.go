package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func judgeOrphans(f *Facts, _ Limits, o *outcome) {
	switch {
	case !f.throughKubernetes():
		o.unknown("", f.WithoutKubernetes)
		return
	case len(f.listed()) == 0:
		o.unknown("", noList)
		return
	}
	spare := f.observed().Tally.CanLose
	for _, m := range f.Members {
		switch {
		case m.View.Member == nil:
			judgeStray(m, o)
		case m.Pod != nil && (m.Pod.Node != "" || !f.System.Rancher()), f.System.Podless() && !f.System.Rancher():
		case f.System.Rancher() && m.View.Healthy:
			o.warn("member %s (%s) works, but has no server node", m.Name(), m.View.Member.ID)
			o.advise(advice.RegisterNode(o.site.Machine(m.View)))
		case f.System.Podless():
			o.warn("member %s (%s) has no server node", m.Name(), m.View.Member.ID)
			o.fix("check its node: kubectl get nodes; if that is gone for good, remove it: %s",
				command.New(command.Cluster, "member", "remove", m.View.Argument(), "--overrule", "owner"))
		case len(f.Kubernetes.Uncounted) > 0: // one of them may be its pod, so don't suggest removing the member
			o.warn("member %s (%s) has no pod that counts as etcd", m.Name(), m.View.Member.ID)
			o.shows("%s", strings.Join(f.Kubernetes.Uncounted, "; "))
			o.fix("nothing to do while its node exists; check it: kubectl get nodes")
		case spare == nil || *spare == 0:
			o.critical("member %s (%s) has no pod, and no further member may fail", m.Name(), m.View.Member.ID)
			o.fix("check its node: kubectl get nodes; if that is gone for good, remove it: %s", command.New(command.Cluster, "member", "remove", m.View.Argument()))
		default:
			o.warn("member %s (%s) has no pod", m.Name(), m.View.Member.ID)
			o.fix("check its node: kubectl get nodes; if that is gone for good, remove it: %s", command.New(command.Cluster, "member", "remove", m.View.Argument()))
		}
	}
	if f.System.Podless() {
		o.ok("every member has its server, and every server its member")
	}
	o.ok("every member has its pod, and every pod its member")
}

// judgeStray judges a pod whose member is not in the list. If the pod did not answer, its member may be
// in the list.
func judgeStray(m Member, o *outcome) {
	if why := m.silent(); why != "" {
		o.unknown(m.Name(), why)
		return
	}
	what := "pod "
	if o.site.System.Podless() {
		what = ""
	}
	o.critical("%s%s runs member %s, which is not in the member list", what, m.Name(), m.View.Status.MemberID)
	name := cmp.Or(m.Settings.Value["name"], "NAME")
	peerURLs := cmp.Or(m.Settings.Value["initial-advertise-peer-urls"], "https://ADDRESS:2380")
	o.fix("add it again, and follow the steps that this prints: %s", command.New(command.Cluster, "member", "add", name, "--peer-urls", peerURLs))
}

// Parts of the fixes for members that disagree.
const (
	oddMember    = "the member that differs from the others"
	upgradeFirst = " (if it is older than 3.5.26, upgrade it first)"
)

func judgeLists(f *Facts, _ Limits, o *outcome) {
	lists := map[string][]string{}
	for _, m := range f.answering(o) {
		if m.View.Status.Learner {
			continue // a learner refuses to list the members
		}
		if !m.List.Known() {
			o.doubt(m, m.List.Reason)
			continue
		}
		key := describeList(m.List.Value)
		lists[key] = append(lists[key], m.Name())
	}
	if len(lists) == 0 {
		return
	}
	if len(lists) == 1 {
		for _, names := range lists {
			if len(names) == 1 {
				o.ok("there is only the list of %s", names[0])
				continue
			}
			o.ok("%s list the same members", etcd.Count(len(names), "member"))
		}
		return
	}
	o.critical("the members do not list the same members")
	if odd := outvoted(lists); odd != "" {
		o.advise(advice.RestartMember(odd + upgradeFirst))
	}
	for _, list := range sortedKeys(lists) {
		o.shows("%s: %s", strings.Join(lists[list], ", "), list)
	}
}

// describeList returns a text that is equal for lists with the same members in the same roles.
func describeList(members []etcd.Member) string {
	texts := make([]string, len(members))
	for i, m := range members {
		texts[i] = fmt.Sprintf("%s (%s)", m.Name, m.ID)
		if m.Learner {
			texts[i] += " learner"
		}
	}
	slices.Sort(texts)
	return strings.Join(texts, ", ")
}

func judgeSplit(f *Facts, _ Limits, o *outcome) {
	clusters, leaders := map[string][]string{}, map[string][]string{}
	var term uint64
	answered := f.answering(o)
	for _, m := range answered {
		term = max(term, last(m).RaftTerm)
	}
	for _, m := range answered {
		status := last(m)
		clusters[status.ClusterID.String()] = append(clusters[status.ClusterID.String()], m.Name())
		if status.RaftTerm == term && status.Leader != 0 {
			leaders[status.Leader.String()] = append(leaders[status.Leader.String()], m.Name())
		}
	}
	if len(answered) == 0 {
		return
	}
	if len(clusters) > 1 {
		o.critical("the members belong to %d clusters", len(clusters))
		if odd := outvoted(clusters); odd != "" {
			o.advise(advice.StopMember(odd + ", which belongs to another cluster"))
		}
		showEach(o, "cluster", clusters)
	}
	if len(leaders) > 1 {
		o.critical("%d members claim to be the leader at term %d", len(leaders), term)
		if odd := outvoted(leaders); odd != "" {
			o.adviseSummary(advice.StopMember(odd + ", which follows another leader"))
		}
		showEach(o, "leader", leaders)
	}
	o.ok("one cluster, %s", sortedKeys(clusters)[0])
}

func showEach(o *outcome, what string, groups map[string][]string) {
	for _, key := range sortedKeys(groups) {
		o.shows("%s %s: %s", what, key, strings.Join(groups[key], ", "))
	}
}

// last returns a member's latest status.
func last(m Member) etcd.Status {
	if n := len(m.Statuses); n > 0 {
		return m.Statuses[n-1]
	}
	return *m.View.Status
}

func judgeNames(f *Facts, _ Limits, o *outcome) {
	listed := f.listed()
	if len(listed) == 0 {
		o.unknown("", noList)
		return
	}
	names := map[string]int{}
	for _, m := range listed {
		names[m.View.Member.Name]++
	}
	for _, name := range sortedKeys(names) {
		switch {
		case name == "": // H03 reports it
		case names[name] > 1:
			o.warn("%d members are called %s", names[name], name)
		case name == "default" && len(listed) > 1:
			o.warn("a member is called default: it was started without --name")
		}
	}
	o.ok("each has a name of its own")
}

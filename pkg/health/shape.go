package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

const kubeClusters = "kubernetes.io, Operating etcd clusters for Kubernetes"

// shapeChecks returns the checks of the membership: how many members there are, where they run, and
// whether they agree.
func shapeChecks() []Check {
	return []Check{
		{
			ID: "H01", Title: "number of voters", Category: Shape, judge: judgeVoters,
			Measures: "voting members in the member list",
			Source:   "etcd FAQ (odd numbers, at most 7); " + kubeClusters + " (five in production)",
			action:   advice.AddVoter(),
		},
		{
			ID: "H02", Title: "quorum margin", Category: Shape, judge: judgeMargin,
			Measures: "the number of healthy voters minus the quorum; a voter is healthy if it answers a linearizable read and a write",
			Source:   "etcdctl endpoint health; etcd mixin etcdInsufficientMembers",
			Remedy:   command.Textf("start the member that is down; if it is lost, replace it: %s", command.New(command.Cluster, "member", "replace", "NAME")),
		},
		{
			ID: "H03", Title: "members that never started", Category: Shape, judge: judgeUnstarted,
			Measures: "members without a name in the list",
			Source:   "etcd runtime reconfiguration; OpenShift's HasStarted",
			Remedy:   command.Textf("start it; if it is not needed, remove it: %s", command.New(command.Cluster, "member", "remove", "ID")),
		},
		{
			ID: "H04", Title: "learners", Category: Shape, judge: judgeLearners, Limits: []string{"learner-age", "learner-ready"},
			Measures: "learners, whether they answer, how long they run, and their match index against the leader's",
			Source:   "etcd learner design (readyPercentThreshold 0.9); kubeadm #3287; the age is ours",
			Remedy:   command.Textf("promote it to a full member: %s", command.New(command.Cluster, "member", "promote", "ID")),
		},
		{
			ID: "H05", Title: "failure domains", Category: Shape, judge: judgeDomains,
			Measures: "nodes and zones of the voters' pods",
			Source:   "etcd clustering guide; Kubernetes' HA topology",
			Remedy: command.Textf("add a member on another node (in another zone, if there is one): %s; then remove one of these: %s",
				command.New(command.Cluster, "member", "add", "NAME", "--peer-urls", "https://ADDRESS:2380"), command.New(command.Cluster, "member", "remove", "NAME")),
		},
		{
			ID: "H06", Title: "members and pods", Category: Shape, judge: judgeOrphans,
			Measures: "members without a pod, and pods whose member is in no list",
			Source:   "Cluster API's compareMachinesAndMembers",
			Remedy:   command.Textf("remove what a deleted node left: %s", command.New(command.Cluster, "member", "remove", "ID")),
		},
		{
			ID: "H07", Title: "member lists agree", Category: Shape, judge: judgeLists,
			Measures: "the serializable member list of each member",
			Source:   "etcd-diagnosis, membership; etcd blog on zombie members (3.5.26)",
			action:   advice.RestartMember(oddMember + upgradeFirst),
		},
		{
			ID: "H08", Title: "one cluster, one leader", Category: Shape, judge: judgeSplit,
			Measures: "cluster id of each answer, and the leaders named at one term",
			Source:   "etcd-diagnosis; Gardener's MultipleClusterIDsDetected",
			action:   advice.StopMember(oddMember),
		},
		{
			ID: "H09", Title: "member names", Category: Shape, judge: judgeNames,
			Measures: "names in the member list",
			Source:   "server/v3 embed, Validate; etcd #13757",
			action:   advice.RenameMembers(),
		},
	}
}

func shapeLimits() []Limit {
	return []Limit{
		{"learner-age", 600, Duration, "H04", Warning, "ours"},
		{"learner-ready", 0.9, Share, "H04", Warning, "server/v3 etcdserver readyPercentThreshold"},
	}
}

// listed returns the members that are in the member list.
func (f *Facts) listed() []Member {
	return slices.DeleteFunc(slices.Clone(f.Members), func(m Member) bool { return m.View.Member == nil })
}

// voters returns the listed members that are not learners.
func (f *Facts) voters() []Member {
	return slices.DeleteFunc(f.listed(), func(m Member) bool { return m.View.Member.Learner })
}

// answering returns the members that answered. It adds the reason for the others to o.
func (f *Facts) answering(o *outcome) []Member { return having(f.Members, o, Member.silent) }

// leader returns the member that says that it is the leader, or nil.
func (f *Facts) leader() *Member {
	for i := range f.Members {
		if f.Members[i].View.Leads() {
			return &f.Members[i]
		}
	}
	return nil
}

const noList = "no member list could be read"

func judgeVoters(f *Facts, _ Limits, o *outcome) {
	n := len(f.voters())
	switch {
	case n == 0:
		o.unknown("", noList)
	case f.observed().Disagree:
		o.unknown("", "the members have different member lists")
	case n == 1:
		o.info("1 voter: any failure stops etcd")
	case n == 2:
		o.critical("2 voters are worse than 1: if either of them fails, etcd stops")
	case n%2 == 0:
		o.warn("%d voters are no safer than %d: both survive the loss of %d", n, n-1, (n-1)/2)
	case n > 7:
		o.warn("%d voters: more than 7 slow every write", n)
		o.fix("remove members one by one, until 7 are left; start with: %s", removeOne(f.voters()))
	case n > 5:
		o.info("%d voters: each write waits for %d of them", n, n/2+1)
	default:
		o.ok("%s", etcd.Count(n, "voter"))
	}
}

// removeOne returns the command that removes the voter that is needed least: an unhealthy one, or else a follower.
func removeOne(voters []Member) command.Command {
	at := slices.IndexFunc(voters, func(m Member) bool { return !m.View.Healthy })
	if at < 0 {
		at = slices.IndexFunc(voters, func(m Member) bool { return !m.View.Leads() })
	}
	m := voters[max(at, 0)]
	return command.New(command.Cluster, "member", "remove", m.View.Argument())
}

func judgeMargin(f *Facts, _ Limits, o *outcome) {
	v := f.observed().Tally
	if v.Voters == 0 || v.HasQuorum == nil {
		o.unknown("", "no linearizable read came back, nor failed for good")
		return
	}
	if *v.HasQuorum {
		o.shows("%d of %d voters healthy, quorum is %d", v.Healthy, v.Voters, v.Quorum)
	} else { // none can be healthy
		answering := slices.DeleteFunc(f.voters(), func(m Member) bool { return m.silent() != "" })
		o.shows("%d of %d voters left, quorum is %d", len(answering), v.Voters, v.Quorum)
	}
	notAsked := 0
	for _, m := range f.voters() {
		if m.View.NotAsked && *v.HasQuorum {
			why := "add --all-members"
			if m.View.Err != nil {
				why = m.View.Error
			}
			o.unknown(m.Name(), "it was not asked; "+why)
			notAsked++
		} else if !m.View.Healthy && m.silent() == "" {
			o.shows("%s: %s", m.Name(), cmp.Or(m.View.Error, strings.Join(m.View.Alarms, ", ")))
			o.fix("%s runs; on its machine, %s", m.Name(), advice.ReadLog().Text(o.site))
		} else if !m.View.Healthy {
			o.shows("%s: %s", m.Name(), m.View.Error)
			o.fix("%s", m.unlessHidden(advice.StartUnlessLost(m.View).Text(o.site)))
		}
	}
	switch margin := v.Healthy - v.Quorum; {
	case !*v.HasQuorum:
		o.critical("quorum is lost: writes are refused")
		o.fix("%s", etcd.RegainQuorum(f.observed().Members))
	case notAsked > 0 && v.Healthy+notAsked == v.Voters: // the margin is not known, and no member is known to be down
	case margin < 0:
		o.warn("there is quorum, but from here only %s can be seen healthy", etcd.Count(v.Healthy, "voter"))
		o.fix("some of them run, but can't be reached from here; log in to a control plane node, and run there as root: %s", command.New(command.Nothing, "status", "--on-node"))
	case margin == 0 && v.Voters > 1:
		o.warn("no further voter may fail")
		if v.Healthy == v.Voters {
			o.advise(advice.AddVoter())
		}
	case margin == 0:
		o.ok("the only voter is healthy")
	default:
		o.ok("%d more may fail", margin)
	}
}

// unlessHidden returns the advice for a member that is down, unless only the way to it fails.
func (m Member) unlessHidden(down command.Text) command.Text {
	if m.View.Hidden() {
		return etcd.PastKubelet()
	}
	return down
}

func judgeUnstarted(f *Facts, _ Limits, o *outcome) {
	listed := f.listed()
	if len(listed) == 0 {
		o.unknown("", noList)
		return
	}
	for _, m := range listed {
		switch {
		case m.View.Member.Name != "":
		case !m.View.Member.Learner:
			o.critical("voter %s never started, but counts for the quorum", m.View.Member.ID)
		default:
			o.warn("learner %s never started", m.View.Member.ID)
		}
		if m.View.Member.Name == "" {
			o.advise(advice.StartAdded(m.View))
		}
	}
	o.ok("all %d have started", len(listed))
}

func judgeLearners(f *Facts, limits Limits, o *outcome) {
	listed := f.listed()
	if len(listed) == 0 {
		o.unknown("", noList)
		return
	}
	for _, m := range listed {
		if m.View.Member.Learner && m.View.Member.Name != "" {
			judgeLearner(f, m, limits, o)
		}
	}
	o.ok("no learner waits")
}

func judgeLearner(f *Facts, m Member, limits Limits, o *outcome) {
	ready, share := f.caughtUp(m, limits.at("learner-ready"))
	where := "its lag is unknown"
	if ready.Known() {
		where = fmt.Sprintf("it has %.0f%% of the leader's log", share*100)
	}
	if why := m.silent(); why != "" && m.View.Source != "" {
		o.warn("%s is a learner: it does not answer (%s), %s", m.Name(), why, where)
		o.fix("%s", m.unlessHidden(command.Textf("start it, and don't promote it while it is down; if it is not needed, remove it: %s", command.New(command.Cluster, "member", "remove", m.View.Argument()))))
		return
	}
	age := "its uptime is unknown"
	running := f.running(m)
	if running.Known() {
		age = "it runs for " + deadline.Age.Format(running.Value)
	}
	text := fmt.Sprintf("%s is a learner: %s, %s", m.Name(), age, where)
	if !running.Known() || running.Value < limits.seconds("learner-age") {
		o.info("%s", text)
		return
	}
	o.warn("%s", text)
	if ready.Known() && !ready.Value {
		o.fix("it does not catch up, so it can't be promoted; %s", advice.ReplaceLearner(m.View).Text(o.site))
		return
	}
	o.fix("promote it to a full member: %s", command.New(command.Cluster, "member", "promote", m.View.Argument()))
}

// caughtUp returns whether the leader would promote m (etcdserver isLearnerReady), and which share of
// the leader's log m has.
func (f *Facts) caughtUp(m Member, ready float64) (is Fact[bool], share float64) {
	leader := f.leader()
	if leader == nil || !leader.Vars.Known() {
		return Unknown[bool]("the leader's view is not known"), 0
	}
	progress := leader.Vars.Value.Raft.Progress
	own, ok := progress[leader.View.Status.MemberID]
	its, has := progress[m.View.Member.ID]
	if !ok || !has || own.Match == 0 {
		return Unknown[bool]("the leader says nothing of it"), 0
	}
	share = float64(its.Match) / float64(own.Match)
	return Known(share >= ready), share
}

func judgeDomains(f *Facts, _ Limits, o *outcome) {
	nodes, zones := map[string][]string{}, map[string][]string{}
	voters, placed, zoned := f.voters(), 0, 0
	for _, m := range voters {
		node := f.machine(m)
		if node == "" {
			o.unknown(m.Name(), "its node is not known")
			continue
		}
		placed++
		nodes[node] = append(nodes[node], m.Name())
		if m.Pod != nil && m.Pod.Zone != "" {
			zoned++
			zones[m.Pod.Zone] = append(zones[m.Pod.Zone], m.Name())
		}
	}
	if placed == 0 {
		if len(voters) == 0 {
			o.unknown("", noList)
		}
		return
	}
	f.judgeShared(o, nodes)
	if zoned == len(voters) && len(voters) > 1 {
		f.judgeZones(o, zones, len(voters)/2+1)
	} else if len(voters) > 1 {
		o.unknown("zones", "the nodes have no label topology.kubernetes.io/zone, or could not be read")
	}
	o.ok("%s on %s", etcd.Count(placed, "voter"), etcd.Count(len(nodes), "node"))
}

// fixCrowded says how to move one of these voters to another place.
func (f *Facts) fixCrowded(o *outcome, names []string, place string) {
	crowded := slices.DeleteFunc(f.voters(), func(m Member) bool { return !slices.Contains(names, m.Name()) })
	o.fixSummary("add a member on %s, with that node's name and IP address: %s; once it is promoted: %s",
		place, command.New(command.Cluster, "member", "add", "NAME", "--peer-urls", "https://ADDRESS:2380"), removeOne(crowded))
}

func (f *Facts) judgeShared(o *outcome, nodes map[string][]string) {
	for _, node := range sortedKeys(nodes) {
		if members := nodes[node]; len(members) > 1 {
			o.critical("%s share node %s: if it fails, all of them fail", strings.Join(members, " and "), node)
			f.fixCrowded(o, members, "another node")
		}
	}
}

func (f *Facts) judgeZones(o *outcome, zones map[string][]string, quorum int) {
	for _, zone := range sortedKeys(zones) {
		o.shows("zone %s: %s", zone, strings.Join(zones[zone], ", "))
		if len(zones) > 1 && len(zones[zone]) >= quorum {
			o.warn("zone %s has %s: if it fails, etcd stops", zone, etcd.Count(len(zones[zone]), "voter"))
			f.fixCrowded(o, zones[zone], "a node in another zone that has no member yet")
		}
	}
	if len(zones) == 1 {
		o.info("all voters are in one zone, %s", sortedKeys(zones)[0])
	}
}

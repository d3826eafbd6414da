package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

const (
	// quotaWarning is the share of the quota above which the database's size gives a warning (H21 in docs/checks.md).
	quotaWarning = 0.85
	// maxQuota is the largest quota that etcd itself doesn't warn about (server/v3 embed
	// MaxQuotaBytes).
	maxQuota = 8 << 30
)

// judge returns the verdict for an overview that is otherwise complete.
func judge(o Overview) Verdict {
	j := judgement{Verdict: Verdict{Level: LevelOK, State: Healthy}}
	j.count(o.Members)
	j.leader = j.findLeader(o.Members)
	if o.Disagree {
		j.add(AtRisk, LevelCritical, seeHealth, "the members disagree about who is a member")
	}
	j.judgeQuorum(o.Members)
	j.judgeAlarms(o)
	j.judgeWrites(o.Members)
	j.judgeAgreement(o.Members)
	j.judgeMembers(o.Members)
	for _, member := range o.Members {
		j.judgeQuota(member)
	}
	j.judgeCertificates(o.Members, o.At)
	j.conclude()
	return j.Verdict
}

// CompletedBy fills in the members that were not asked from rows that other machines have read, and judges the result.
// It returns o itself unless all members are healthy then, and etcd answers writes.
func (o Overview) CompletedBy(rows []MemberView) Overview {
	if !slices.ContainsFunc(o.Members, func(m MemberView) bool { return m.NotAsked }) || o.Verdict.Topic == TopicSkipping {
		return o
	}
	members := slices.Clone(o.Members)
	for i, m := range members {
		if at := slices.IndexFunc(rows, func(row MemberView) bool { return row.ID() == m.ID() }); m.NotAsked && at >= 0 {
			m = rows[at]
		}
		if !m.Healthy {
			return o
		}
		m.passed = !m.learner()
		members[i] = m
	}
	o.Members = members
	o.Verdict = judge(o)
	return o
}

// Fixes that several problems share.
var (
	seeHealth  = command.Textf("find the cause: %s", command.New(command.Cluster, "health"))
	makeRoom   = command.Textf("%s", command.New(command.Cluster, "defrag"))
	backUpEach = command.Textf("back up every member, one after the other, and then choose what to restore: %s", command.New(command.Cluster, "backup", "--from", "MEMBER"))
	pastProxy  = command.Textf("connect to the members themselves: %s", command.New(command.Nothing, "status", "--endpoints", "URL"))
)

// askAll returns how to ask the members that were not asked.
func askAll(members []MemberView) command.Text {
	if slices.ContainsFunc(members, func(m MemberView) bool { return errors.Is(m.Err, deadline.ErrOwnMachine) }) {
		return command.Textf("each member serves only its own machine, so log in to each, and run there as root: %s",
			rerun.Elsewhere{Command: command.New(command.Nothing, "status", "--on-node")})
	}
	return command.Textf("ask all members: %s", command.New(command.Cluster, "status", "--all-members"))
}

// judgement is a verdict under construction.
type judgement struct {
	Verdict
	problems []problem
	leader   string // the leader's name, or ""
	reached  bool   // at least one voter answered
	passed   bool   // at least one linearizable read succeeded
	open     int    // voters that answered, but whose linearizable read neither succeeded nor failed
	answer   int    // voters that answered
	late     int    // voters that were not asked, or for which our time ran out

	slow []string // members that have a problem only because our time ran out
}

// problem is a problem with its fix.
type problem struct {
	state State
	level Level
	text  string
	fix   command.Text
	topic Topic
}

func (j *judgement) add(state State, level Level, fix command.Text, format string, args ...any) {
	j.problems = append(j.problems, problem{state, level, fmt.Sprintf(format, args...), fix, TopicOther})
}

// about sets the topic of the problem that was added last.
func (j *judgement) about(t Topic) { j.problems[len(j.problems)-1].topic = t }

// urgency is the order of states in which conclude chooses the main problem. Later ones are usually
// consequences of earlier ones.
var urgency = []State{Down, Unknown, AtRisk, ReadOnly, Degraded, Attention}

// conclude makes the most urgent problem the verdict, and adds the others to its reasons.
func (j *judgement) conclude() {
	slices.SortStableFunc(j.problems, func(a, b problem) int {
		if a.level != b.level {
			return cmp.Compare(a.level, b.level) // "critical" sorts before "warning"
		}
		return cmp.Compare(slices.Index(urgency, a.state), slices.Index(urgency, b.state))
	})
	if len(j.problems) == 0 {
		j.Summary = fmt.Sprintf("%d of %d members, leader %s; %s", j.Healthy, j.Voters, j.leader, j.spare())
		return
	}
	first := j.problems[0]
	j.Level, j.State, j.Summary, j.Fix, j.Topic = first.level, first.state, first.text, first.fix, first.topic
	if first.state == Degraded {
		j.Summary += "; " + j.spare()
	}
	for _, p := range j.problems[1:] {
		j.Reasons = append(j.Reasons, p.text)
	}
	if len(j.slow) > 0 {
		j.Reasons = append(j.Reasons, strings.Join(j.slow, " and ")+" may only be slow: to wait longer, raise --timeout")
	}
}

// spare describes how many more members can fail.
func (j *judgement) spare() string {
	switch {
	case j.CanLose == nil:
		return "how many can fail is not known"
	case *j.CanLose > 0:
		return fmt.Sprintf("%d more can fail", *j.CanLose)
	case j.Voters == 1:
		return "it is the only one"
	}
	return "no further member may fail"
}

// count counts the voters in the member list, each once. Without a list, it counts the sources that
// were asked.
func (j *judgement) count(members []MemberView) {
	seen := map[ID]bool{}
	listed := slices.ContainsFunc(members, func(m MemberView) bool { return m.Member != nil })
	for _, m := range members {
		if m.learner() || (listed && m.Member == nil) || (m.ID() != 0 && seen[m.ID()]) {
			continue
		}
		seen[m.ID()] = true
		j.Voters++
		if m.Healthy {
			j.Healthy++
		}
		j.countRead(m)
	}
	j.Quorum = j.Voters/2 + 1
	j.HasQuorum = j.hasQuorum()
	if j.passed {
		spare := max(j.Healthy-j.Quorum, 0)
		j.CanLose = &spare
	}
}

func (j *judgement) countRead(m MemberView) {
	switch {
	case m.Status == nil:
		if m.NotAsked || errors.Is(m.Err, context.DeadlineExceeded) {
			j.late++
		}
		return
	case m.passed:
		j.passed = true
	case !m.failed:
		j.open++
	}
	j.reached = true
	j.answer++
}

// hasQuorum decides from linearizable reads, since each successful one proves a quorum. It returns nil
// if no voter answered, or if only our own timeouts speak against a quorum: some voter knows a leader, and
// enough others may just be slow.
func (j *judgement) hasQuorum() *bool {
	if !j.passed && (!j.reached || j.open > 0 && j.open+j.late >= j.Quorum) {
		return nil
	}
	has := j.passed
	return &has
}

// findLeader returns the name of the leader at the highest raft term, or "". It adds a problem if there
// are several.
func (j *judgement) findLeader(members []MemberView) string {
	var term uint64
	for _, m := range members {
		if m.Status != nil {
			term = max(term, m.Status.RaftTerm)
		}
	}
	leaders := map[ID]bool{}
	var leader ID
	for _, m := range members {
		if m.Status != nil && m.Status.Leader != 0 && m.Status.RaftTerm == term {
			leader = m.Status.Leader
			leaders[leader] = true
		}
	}
	switch {
	case len(leaders) > 1:
		j.add(AtRisk, LevelCritical, seeHealth, "%d members claim to be the leader at term %d", len(leaders), term)
	case leader == 0:
		return ""
	}
	return nameOf(members, leader)
}

func nameOf(members []MemberView, id ID) string {
	for _, m := range members {
		if m.ID() == id {
			return m.Name
		}
	}
	return id.String()
}

// RegainQuorum returns the fix for a lost quorum. Kubernetes is down then, so recover needs SSH. Peer URLs
// that don't look like kubeadm's may not belong to control plane nodes, so in that case the fix points to the
// manual.
func RegainQuorum(members []MemberView) command.Text {
	const fix = "start one of the members that are down; if that is impossible: %s"
	manual := command.Textf(fix, command.New(command.Nothing, "help", "recovery"))
	var hosts []string
	for _, m := range members {
		if m.Member == nil || len(m.Member.PeerURLs) == 0 {
			continue
		}
		peer, err := netip.ParseAddrPort(strings.TrimPrefix(m.Member.PeerURLs[0], "https://"))
		if err != nil || peer.Port() != 2380 || peer.Addr().IsLoopback() || peer.Addr().Zone() != "" {
			return manual
		}
		hosts = append(hosts, "root@"+peer.Addr().String())
	}
	if len(hosts) == 0 {
		return manual
	}
	slices.Sort(hosts)
	return command.Textf(fix, command.New(command.Nothing, "recover", "--ssh", strings.Join(slices.Compact(hosts), ",")))
}

func (j *judgement) judgeQuorum(members []MemberView) {
	switch {
	case j.HasQuorum == nil && slices.ContainsFunc(members, func(m MemberView) bool { return m.untried }):
		j.add(Unknown, LevelCritical, PastKubelet(), "members answer, but the quorum is not known, because etcdctl in their pods has failed")
	case j.HasQuorum == nil && j.reached:
		j.add(Unknown, LevelCritical, seeHealth, "members answer, but reads do not come back in time")
	case j.HasQuorum == nil:
		j.add(Unknown, LevelCritical, command.Textf("log in to a control plane node, and run there as root: %s", command.New(command.Nothing, "status", "--on-node")), "no member answers")
	case !*j.HasQuorum && j.answer >= j.Quorum:
		j.add(Down, LevelCritical, seeHealth, "no quorum: %d of %d members answer, but can't agree; nothing can be changed", j.answer, j.Voters)
	case !*j.HasQuorum && slices.ContainsFunc(members, func(m MemberView) bool { return m.NotAsked }):
		j.add(Down, LevelCritical, askAll(members), "no quorum among the members that were asked; nothing can be changed through them")
	case !*j.HasQuorum:
		j.add(Down, LevelCritical, RegainQuorum(members), "quorum lost, %d of %d members left; nothing can be changed", j.answer, j.Voters)
	}
	if j.Voters > 0 && j.Voters%2 == 0 && j.reached { // otherwise they are only those that were asked
		j.add(Attention, LevelWarning, command.Textf("add one more member, with the name and IP address of a new machine: %s", command.New(command.Cluster, "member", "add", "NAME", "--peer-urls", "https://ADDRESS:2380")),
			"%d members are no safer than %d", j.Voters, j.Voters-1)
	}
}

// judgeAlarms adds one problem for each type of alarm, whichever member has it. etcd refuses writes for
// every alarm (server/v3 etcdserver/apply, uberApplier).
func (j *judgement) judgeAlarms(o Overview) {
	raised := map[string][]string{} // members by alarm
	for _, m := range o.Members {
		for _, alarm := range m.Alarms {
			who := m.Name
			if alarm == "NOSPACE" {
				who += m.fullness()
			}
			raised[alarm] = append(raised[alarm], who)
		}
	}
	for _, alarm := range o.Alarms {
		by := "a member that was removed, " + alarm.MemberID.String()
		switch {
		case alarm.MemberID == 0:
			by = "the whole cluster"
		case !slices.ContainsFunc(o.Members, func(m MemberView) bool { return m.Member != nil }): // no member list was read
			by = "member " + alarm.MemberID.String()
		}
		raised[alarm.Type] = append(raised[alarm.Type], by)
	}
	for _, alarm := range slices.Sorted(maps.Keys(raised)) {
		who := strings.Join(raised[alarm], ", ")
		switch alarm {
		case "NOSPACE":
			j.add(ReadOnly, LevelCritical, roomFor(o.Members...), "the database is full (%s)", who)
		case "CORRUPT":
			j.add(AtRisk, LevelCritical, command.Textf("find the member that differs: %s", command.New(command.Cluster, "health", "--check", "H20,H40", "--deep")),
				"members hold different data (alarm CORRUPT: %s)", who)
			j.about(TopicCorrupt)
		default:
			j.add(AtRisk, LevelCritical, seeHealth, "the alarm %s is raised (%s)", alarm, who)
		}
	}
}

// mostlyInUse is the share of the quota above which a defragmented database is soon full again.
const mostlyInUse = 2.0 / 3

// roomFor returns the fix for full databases. Defragmenting frees only what is not in use.
func roomFor(members ...MemberView) command.Text {
	for _, m := range members {
		if m.Status != nil && m.Quota > 0 && float64(m.Status.DBSizeInUse) > mostlyInUse*float64(m.Quota) {
			return command.Textf("%s; that frees little, so see what fills it: %s", makeRoom, command.New(command.Cluster, "top"))
		}
	}
	return makeRoom
}

// fullness returns, for example, " at 108% of its quota", or "" if that is unknown.
func (v MemberView) fullness() string {
	if v.Status == nil || v.Quota <= 0 {
		return ""
	}
	return fmt.Sprintf(" at %.0f%% of its quota", 100*float64(v.Status.DBSize)/float64(v.Quota))
}

// judgeMembers adds the problems of individual members. Members that are down are reported as
// one problem.
func (j *judgement) judgeMembers(members []MemberView) {
	var down, notAsked []string
	var silent []MemberView
	listed := slices.ContainsFunc(members, func(m MemberView) bool { return m.Member != nil })
	if at := slices.IndexFunc(members, MemberView.IsProxy); at >= 0 {
		j.add(Unknown, LevelWarning, pastProxy, "%s is a gRPC proxy, which hides the members", members[at].Name)
	} else if !listed && j.reached {
		j.add(Attention, LevelWarning, seeHealth, "no member reported the member list")
	}
	for _, m := range members {
		switch {
		case m.unstarted():
			j.add(Degraded, LevelWarning, command.Textf("show how to start it (NAME is its node): %s; if it is not needed, remove it: %s", m.AddCommand(), command.New(command.Cluster, "member", "remove", m.ID().String())),
				"member %s was added but never started", m.Name)
		case m.NotAsked:
			notAsked = append(notAsked, m.Name)
		case m.HiddenByKubelet():
			j.add(Degraded, LevelWarning, PastKubelet(), "%s can't be asked, because its kubelet has no API server", m.Name)
		case m.HiddenByCtl():
			j.add(Degraded, LevelWarning, PastKubelet(), "%s runs, but can't be asked, because etcdctl in its pod is too slow", m.Name)
			j.slow = append(j.slow, m.Name)
		case m.Status == nil:
			down, silent = append(down, m.Name), append(silent, m)
		case listed && m.Member == nil && !m.learner():
			j.add(Attention, LevelWarning, seeHealth, "%s is in no member list", m.Name)
		case !m.Healthy && m.Error != "" && j.HasQuorum != nil && *j.HasQuorum:
			j.add(Degraded, LevelWarning, seeHealth, "%s is not healthy: %s", m.Name, m.Error)
		}
	}
	if len(notAsked) == 1 {
		j.add(Attention, LevelWarning, askAll(members), "%s was not asked, so its state is not known", notAsked[0])
	} else if len(notAsked) > 1 {
		j.add(Attention, LevelWarning, askAll(members), "%s were not asked, so their state is not known", strings.Join(notAsked, " and "))
	}
	if len(down) == 0 || j.HasQuorum == nil || !*j.HasQuorum { // judgeQuorum has added a problem
		return
	}
	for _, m := range silent {
		if m.waited > 0 {
			j.slow = append(j.slow, m.Name)
		}
	}
	if j.Healthy < j.Quorum {
		j.add(Degraded, LevelWarning, seeHealth, "there is quorum, but %s can't be reached from here", strings.Join(down, " and "))
		j.about(TopicSilent)
		return
	}
	j.add(Degraded, LevelWarning, command.Textf("start etcd on %s, or replace it: %s", down[0], command.New(command.Cluster, "member", "replace", down[0])),
		"%s", describeSilent(silent))
	j.about(TopicSilent)
}

// describeSilent says which members without a status are down, and for which only our time ran out.
func describeSilent(members []MemberView) string {
	var down, late, parts []string
	var waited time.Duration
	for _, m := range members {
		if m.waited > 0 {
			late, waited = append(late, m.Name), max(waited, m.waited)
		} else {
			down = append(down, m.Name)
		}
	}
	if len(down) == 1 {
		parts = append(parts, down[0]+" is down")
	} else if len(down) > 1 {
		parts = append(parts, strings.Join(down, " and ")+" are down")
	}
	if len(late) > 0 {
		parts = append(parts, fmt.Sprintf("%s did not answer in %s", strings.Join(late, " and "), waited))
	}
	return strings.Join(parts, ", and ")
}

func (j *judgement) judgeQuota(m MemberView) {
	if m.Status == nil || m.Quota <= 0 {
		return
	}
	if share := float64(m.Status.DBSize) / float64(m.Quota); share > quotaWarning && !m.has("NOSPACE") {
		j.add(AtRisk, LevelWarning, roomFor(m), "%s uses %.0f%% of its quota; etcd stops taking writes when it is full", m.Name, share*100)
	}
	if m.Quota > maxQuota {
		j.add(Attention, LevelWarning, command.Textf("set --quota-backend-bytes=8589934592 in /etc/kubernetes/manifests/etcd.yaml (kubeadm) on its node"),
			"%s has a quota of %.1f GiB, more than the 8 GiB that etcd is made for", m.Name, float64(m.Quota)/(1<<30))
		j.about(TopicLargeQuota)
	}
}

// AddCommand returns the command that added a member which never started. Run again, it only prints the next steps.
func (v MemberView) AddCommand() command.Command {
	return command.New(command.Cluster, "member", "add", "NAME", "--peer-urls", strings.Join(v.Member.PeerURLs, ","))
}

// Repair returns the fix for a member that doesn't agree with the others.
func (v MemberView) Repair() command.Text {
	if v.Agreement == Disputed || v.Member == nil {
		return backUpEach
	}
	return command.Textf("back it up, in case it has writes that the others lack: %s; then replace it: %s",
		command.New(command.Cluster, "backup", "--from", v.Argument()), command.New(command.Cluster, "member", "replace", v.Argument(), "--overrule", "running"))
}

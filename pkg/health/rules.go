package health

import (
	"cmp"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// This part of the package decides what is wrong with a cluster, why, and which changes must wait. It does no I/O.
//
// [Evaluate] runs every rule on an observation. status shows the [Findings.Verdict], health adds its checks to
// the rules, and a command that changes something refuses on those that are [Findings.Blocking].
//
// The order of the rules only decides between equally urgent findings [ofAnswers]. Any other rule names those that it has
// to wait for.

// RuleID names a rule. Users type those of rules that block something, so these never change.
type RuleID string

// The rules that others wait for, or that block something.
const (
	clone         RuleID = "clone"
	empty         RuleID = "empty"
	split         RuleID = "split"
	differentData RuleID = "different-data"
	unsafeRestart RuleID = "unsafe-restart"
)

// The rules whose findings others explain.
const (
	noQuorum     RuleID = "quorum"
	alarmCorrupt RuleID = "corrupt"
	noWrites     RuleID = "writes"
	noAnswer     RuleID = "silent"
	troubled     RuleID = "member"
	quotaNear    RuleID = "quota"
)

// scope is what a rule looks at. Of two findings that are equally urgent, the one that is nearer to the data comes first.
type scope int

const (
	ofData    scope = iota
	ofAnswers       // the most urgent of these findings is the lead
	ofRaft          // the lead with its causes
	ofNode
	ofSettings
	ofKubernetes
	ofCheck // it comes first only if its level is worse, so that health has the verdict of status
)

type rule struct {
	id     RuleID
	scope  scope
	after  []RuleID  // a critical finding of these is fixed first, however urgent this one is
	blocks Operation // what its findings may block
	deep   bool      // as in Check
	check  func(facts) []Finding
}

func allRules() []rule {
	return []rule{
		{id: "leaders", scope: ofAnswers, check: facts.severalLeaders},
		{id: noQuorum, scope: ofAnswers, check: facts.missingQuorum},
		{id: "even", scope: ofAnswers, check: facts.evenVoters},
		{id: "lists", scope: ofAnswers, check: facts.memberLists},
		{id: alarmCorrupt, scope: ofAnswers, check: facts.corruptAlarm},
		{id: "alarm", scope: ofAnswers, check: facts.otherAlarms},
		{id: noWrites, scope: ofAnswers, check: facts.unansweredWrites},
		{id: "revisions", scope: ofAnswers, check: facts.oddRevisions},
		{id: troubled, scope: ofAnswers, check: facts.troubledMembers},
		{id: "not-asked", scope: ofAnswers, check: facts.unaskedMembers},
		{id: noAnswer, scope: ofAnswers, check: facts.silentMembers},
		{id: quotaNear, scope: ofAnswers, check: facts.nearlyFullMembers},
		{id: "large-quota", scope: ofAnswers, check: facts.largeQuotas},
		{id: "expiry", scope: ofAnswers, check: facts.endingCertificates},

		{id: split, scope: ofData, blocks: ChangeMembers | Compact, check: facts.separateClusters},
		{id: empty, scope: ofData, blocks: ChangeMembers | Compact, after: []RuleID{split}, check: facts.emptiness},
		{id: differentData, scope: ofData, blocks: needSameData, after: []RuleID{split, empty}, check: facts.differentData},
		{id: "refounded", scope: ofData, check: facts.refounded},
		{id: "etcd", scope: ofRaft, after: []RuleID{split, empty, clone}, check: facts.explained},
		{id: clone, scope: ofData, check: facts.clonedData},
		{id: "link", scope: ofSettings, check: facts.brokenLinks},
		{id: "address", scope: ofSettings, check: facts.borrowedAddresses},
		{id: "learner", scope: ofSettings, check: facts.learners},
		{id: "node", scope: ofNode, check: facts.nodeFindings},
		{id: "slow-disk", scope: ofNode, check: facts.slowDisk},
		{id: unsafeRestart, scope: ofSettings, blocks: Restart | Defragment, check: facts.unsafeRestarts},
		{id: "placement", scope: ofSettings, after: []RuleID{unsafeRestart}, check: facts.placement},
		{id: storage, scope: ofKubernetes, after: []RuleID{"etcd"}, check: facts.apiServersWithoutStorage},
		{id: "outsider", scope: ofKubernetes, check: facts.outsiders},
		{id: "last-member", scope: ofKubernetes, check: facts.lastMember},
		{id: "former-server", scope: ofKubernetes, check: facts.formerServers},
		{id: "stale-cache", scope: ofKubernetes, check: facts.staleCache},
	}
}

// Guards returns the IDs of the rules that may block an operation.
func Guards(op Operation) (ids []string) {
	for _, r := range allRules() {
		if r.blocks&op != 0 {
			ids = append(ids, string(r.id))
		}
	}
	return ids
}

// facts gives the rules their helpers.
type facts struct {
	*Observation
	lead Finding // the most urgent problem in the members' answers, before its cause is known
}

func factsOf(o *Observation) facts {
	f := facts{Observation: o}
	f.lead = f.judgeAnswers()
	return f
}

func (f facts) leadIs(id RuleID) bool { return f.lead.rule.id == id }

func (r rule) run(f facts) Findings {
	all := r.check(f)
	for i := range all {
		all[i].rule = r
	}
	return all
}

// Evaluate returns the findings of all rules, beginning with the one to fix first. There is always one for etcd itself.
// No fix names a command that another finding blocks.
func Evaluate(o *Observation) Findings { return evaluateWith(o) }

// evaluateWith is [Evaluate] with the checks of health as further rules.
func evaluateWith(o *Observation, checks ...rule) Findings {
	if len(o.Visits) > 0 {
		return evaluateVisits(factsOf(o), checks)
	}
	return evaluate(factsOf(o), append(allRules(), checks...))
}

func evaluate(f facts, rules []rule) Findings {
	all := f.find(rules)
	own, _ := f.own()
	unlisted := own.Status != nil && own.Member == nil // it runs, and may count as lost only because the list was not read
	if f.lead.State != etcd.Attention && !unlisted {   // a fault that has stopped a member is as serious as the loss of that member
		all = slices.DeleteFunc(slices.Clone(all), func(found Finding) bool { return !found.isCheck() && all.nameAsCause(found.Text) })
	}
	return f.reconcile(all)
}

// find runs rules, and words their fixes.
func (f facts) find(rules []rule) (all Findings) {
	site := siteOf(f.Observation)
	for _, r := range rules {
		if r.scope == ofAnswers {
			continue
		}
		for _, found := range r.run(f) {
			found.offer(found.action.Ways(site))
			all = append(all, found)
		}
	}
	return all
}

// reconcile sorts findings, and makes their fixes agree.
func (f facts) reconcile(all Findings) Findings {
	for i, found := range all {
		all[i].waits = f.mustWait(found, all)
		if maintain.Alarmed(f.Overview) { // etcd takes no writes until it has room
			all[i].allow(Defragment | Compact)
		}
	}
	slices.SortStableFunc(all, byUrgency)
	for i := range all {
		all[i].avoid(all)
	}
	all.shareFixes(siteOf(f.Observation))
	return all
}

// mustWait reports whether another finding has to be fixed first. Nothing that is only a warning is changed while a voter is missing.
func (f facts) mustWait(found Finding, all Findings) bool {
	voterIsMissing := f.lead.State == etcd.Degraded && f.Tally.Healthy < f.Tally.Voters
	if found.Level == etcd.LevelWarning && found.rule.scope != ofRaft && voterIsMissing {
		return true
	}
	return slices.ContainsFunc(all, func(other Finding) bool {
		return other.Level == etcd.LevelCritical && slices.Contains(found.rule.after, other.rule.id)
	})
}

func byLevel(a, b Finding) int { return b.Level.Rank() - a.Level.Rank() }

// byState puts a state before those that are usually its consequences.
func byState(a, b Finding) int {
	states := []etcd.State{etcd.Down, etcd.Unknown, etcd.AtRisk, etcd.ReadOnly, etcd.Degraded, etcd.Attention, etcd.Healthy}
	return slices.Index(states, a.State) - slices.Index(states, b.State)
}

func byUrgency(a, b Finding) int {
	return cmp.Or(
		byLevel(a, b),
		parallel.FalseFirst(a.isCheck(), b.isCheck()),
		parallel.FalseFirst(a.waits, b.waits),
		byState(a, b),
		cmp.Compare(a.rule.scope, b.rule.scope),
		cmp.Compare(a.rule.id, b.rule.id),
	)
}

// own returns the member of the node that this runs on.
func (f facts) own() (etcd.MemberView, bool) {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own })
	if f.Node == nil || at < 0 {
		return etcd.MemberView{}, false
	}
	return f.Members[at], true
}

func (f facts) hasQuorum() bool { return f.Tally.QuorumWorks() }

// nodeOf returns the name of a member's node. kubeadm names a member after it.
func nodeOf(m etcd.MemberView) string { return cmp.Or(m.Node, m.Name) }

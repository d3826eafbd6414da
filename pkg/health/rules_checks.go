package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// rule returns the result of a check as a row of the rules. A check needs measurements that status doesn't wait for.
// deep means that it has run with --deep.
func (r Result) rule(deep bool) rule {
	found := newFinding(etcd.Healthy, OK, r.Summary, advice.Worded(r.Remedy))
	switch r.Level {
	case Warning:
		found.State, found.Level = etcd.Attention, Warning
	case Critical:
		found.State, found.Level = etcd.AtRisk, Critical
	}
	return rule{id: RuleID(r.ID), scope: ofCheck, deep: deep, check: func(facts) []Finding { return []Finding{found} }}
}

// of returns the finding of a check that was passed to [evaluateWith].
func (all Findings) of(check RuleID) Finding {
	return all[slices.IndexFunc(all, func(f Finding) bool { return f.rule.id == check })]
}

func (f Finding) isCheck() bool { return f.rule.scope == ofCheck }

// quorumMargin is the check that notices every missing vote.
const quorumMargin RuleID = "H02"

// causes reports whether a check sees only the symptoms of f.
func (f Finding) causes(check RuleID) bool {
	return slices.Contains(f.explains, string(check)) || check == quorumMargin && (f.State == etcd.Degraded || f.State == etcd.Down)
}

// shareFixes gives a check the fix of the rule that has found its cause. A rule that knows no cause says to run health,
// and gets the fix of the worst check once that has happened.
func (all Findings) shareFixes(site advice.Site) {
	for i, found := range all {
		at := slices.IndexFunc(all, func(cause Finding) bool { return cause.causes(found.rule.id) && all.leadsOn(cause) })
		if at >= 0 && found.Level != etcd.LevelOK {
			all[i].offer(all[at].ways())
			all[i].Causes = append(slices.Clone(found.Causes), all[at].Causes...)
		}
	}
	worst := slices.IndexFunc(all, func(f Finding) bool { return f.isCheck() && f.Level != etcd.LevelOK && all.leadsOn(f) })
	for i, found := range all {
		switch {
		case found.isCheck() || found.Fix.IsZero() || all.leadsOn(found):
		case worst >= 0:
			all[i].offer(all[worst].ways())
		case found.State == etcd.Unknown:
			all[i].offer(advice.CheckLoad().Ways(site))
		default:
			all[i].offer(advice.ReadPodLogs().Ways(site))
		}
	}
}

// leadsOn reports whether a finding has a fix, and that is not the run of health which has just happened.
func (all Findings) leadsOn(f Finding) bool {
	ran := slices.IndexFunc(all, Finding.isCheck)
	for value := range f.Fix.Commands() {
		if c, _ := value.(command.Command); ran >= 0 && len(c.Args) > 0 && c.Args[0] == "health" && (all[ran].rule.deep || len(c.Args) == 1) {
			return false
		}
	}
	return !f.Fix.IsZero()
}

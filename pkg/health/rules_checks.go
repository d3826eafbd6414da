package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// RuleCheck is the result of a check of health. Those need measurements that status doesn't wait for.
type RuleCheck struct {
	ID    RuleID
	Level etcd.Level
	Text  string
	Fix   command.Text
	Deep  bool // it has run with --deep
}

func (c RuleCheck) rule() rule {
	state := map[etcd.Level]etcd.State{etcd.LevelOK: etcd.Healthy, etcd.LevelWarning: etcd.Attention, etcd.LevelCritical: etcd.AtRisk}[c.Level]
	found := newFinding(state, c.Level, c.Text, advice.Worded(c.Fix))
	return rule{id: c.ID, scope: ofCheck, deep: c.Deep, check: func(facts) []Finding { return []Finding{found} }}
}

// Of returns the finding of a check that was passed to [Evaluate].
func (all Findings) Of(check RuleID) Finding {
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

package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Verdict says what state the cluster is in, and what to do.
type Verdict struct {
	Level   etcd.Level   `json:"level"`
	State   etcd.State   `json:"state"`
	Summary string       `json:"summary"`           // for example "3 of 3 members, leader a; 1 more can fail"
	Fix     command.Text `json:"fix,omitzero"`      // empty if there is nothing to fix
	Reasons []string     `json:"reasons,omitempty"` // other problems
	etcd.Tally
	// Alternatives are what to try, in this order, if Fix is not possible or doesn't help.
	Alternatives []command.Text `json:"alternatives,omitempty"`
}

// Verdict returns the first finding with the others as its reasons.
func (all Findings) Verdict(tally etcd.Tally) Verdict {
	first := all[0]
	v := Verdict{Level: first.Level, State: first.State, Summary: first.Text, Fix: first.Fix, Tally: tally, Alternatives: first.Alternatives}
	v.Reasons = first.reasons()
	if first.rule.id == split { // the other rules have taken the members for one cluster
		return v
	}
	for _, found := range all[1:] {
		if found.Level != etcd.LevelOK {
			v.Reasons = slices.Concat(v.Reasons, []string{found.Text}, found.reasons())
		}
	}
	v.Reasons = slices.DeleteFunc(v.Reasons, func(reason string) bool { return reason == v.Summary })
	return v
}

// reasons returns the lines that belong below the text of f.
func (f Finding) reasons() []string {
	lines := slices.Concat(f.Causes, f.also)
	if len(f.slow) > 0 {
		lines = append(lines, namesOf(f.slow)+" may only be slow: to wait longer, raise --timeout")
	}
	return lines
}

// VerdictOf returns what the members' answers alone show, for a command that has observed nothing else.
func VerdictOf(overview etcd.Overview) Verdict {
	f := factsOf(&Observation{Overview: overview})
	f.lead.offer(f.lead.action.Ways(siteOf(f.Observation)))
	return Findings{f.lead}.Verdict(overview.Tally)
}

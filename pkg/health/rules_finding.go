package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Finding is a problem, with the step that ends it.
type Finding struct {
	State  etcd.State
	Level  etcd.Level
	Text   string
	Causes []string
	Fix    command.Text
	// Alternatives are what to try if Fix is not possible, or doesn't help.
	Alternatives []command.Text

	action    advice.Action // what its rule advises; Evaluate words it
	also      []string      // lesser problems that the same rule has found
	explains  []string      // the checks of health that see only its symptoms
	blocks    Operation     // these must wait
	warns     Operation     // these are risky, but may go on
	waits     bool          // another finding has to be fixed first
	explained bool          // a cause is known, or it needs none
	diagnosed bool          // its fix is for a cause, and not only for etcd's state
	needsData bool          // it leads to new data, perhaps after a repair of the node
	rule      rule

	slow []etcd.MemberView // the members that have a problem only because our time ran out
	odd  []etcd.MemberView // the members that have other data than the majority
}

func newFinding(state etcd.State, level etcd.Level, text string, fix advice.Action) Finding {
	return Finding{State: state, Level: level, Text: text, action: fix}
}

// ways returns the fix and its alternatives.
func (f Finding) ways() []command.Text {
	return slices.DeleteFunc(append([]command.Text{f.Fix}, f.Alternatives...), command.Text.IsZero)
}

// offer makes the first of ways the fix.
func (f *Finding) offer(ways []command.Text) {
	f.Fix, f.Alternatives = command.Text{}, nil
	if len(ways) > 0 {
		f.Fix, f.Alternatives = ways[0], ways[1:]
	}
}

// avoid drops the ways that another rule blocks. If the fix is among them, that rule's takes its place.
func (f *Finding) avoid(all Findings) {
	others := slices.DeleteFunc(slices.Clone(all), func(other Finding) bool { return other.rule.id == f.rule.id })
	if first, blocked := others.obstacle(f.Fix); blocked {
		f.offer(first.ways())
		if f.isCheck() {
			f.Causes = []string{"this comes first: " + first.Text}
		}
	}
	f.Alternatives = slices.DeleteFunc(f.Alternatives, func(way command.Text) bool {
		_, blocked := others.obstacle(way)
		return blocked
	})
}

// Rule returns the ID of the rule that has found it.
func (f Finding) Rule() RuleID { return f.rule.id }

// Operation is a change that a finding can block, or several joined by |. recover is none: it is the fix for
// these findings, and has its own obstacles.
type Operation int

// The operations.
const (
	ChangeMembers Operation = 1 << iota // add, remove or replace one; the steps set a machine's data aside
	DisarmCorrupt
	Restart
	Defragment
	Compact
	Promote
	MoveLeader // nothing blocks it, but it needs to know the odd members
)

// operationOf returns what one of our commands does, or 0 if nothing blocks that.
func operationOf(c command.Command) Operation {
	switch {
	case len(c.Args) == 0:
	case c.Args[0] == "defrag" && slices.Contains(c.Args, "--compact"):
		return Defragment | Compact
	case c.Args[0] == "defrag":
		return Defragment
	case c.Args[0] == "compact":
		return Compact
	case len(c.Args) == 1:
	case c.Args[0] == "member" && slices.Contains([]string{"add", "remove", "replace"}, c.Args[1]):
		return ChangeMembers
	case c.Args[0] == "member" && c.Args[1] == "promote":
		return Promote
	case c.Args[0] == "alarm" && slices.Contains(c.Args, "corrupt"):
		return DisarmCorrupt
	case c.Args[0] == "tune" && slices.Contains(c.Args, "--apply"):
		return Restart
	}
	return 0
}

// Findings are the result of [Evaluate].
type Findings []Finding

// Unexplained reports whether the first finding is that members, their quorum or an API server fail, and no rule knows why.
func (all Findings) Unexplained() bool {
	first := all[0]
	if seesSymptom := first.rule.scope == ofRaft || first.rule.id == storage; !seesSymptom || first.explained || first.diagnosed {
		return false
	}
	return !slices.ContainsFunc(all[1:], func(other Finding) bool {
		stopsMembers := slices.ContainsFunc(other.explains, func(check string) bool { return slices.Contains(memberChecks, check) })
		return !other.isCheck() && (stopsMembers || other.Level == etcd.LevelCritical)
	})
}

// Blocking returns the findings for which an operation must be refused.
func (all Findings) Blocking(op Operation) Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.blocks&op == 0 })
}

// Warning returns the findings that make an operation risky, and don't block it.
func (all Findings) Warning(op Operation) Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.warns&op == 0 })
}

// allow turns the blocking of an operation into a warning.
func (f *Finding) allow(op Operation) { f.blocks, f.warns = f.blocks&^op, f.warns|f.blocks&op }

// obstacle returns a finding that blocks one of the commands in a fix.
func (all Findings) obstacle(fix command.Text) (Finding, bool) {
	for value := range fix.Commands() {
		c, _ := value.(command.Command) // any other has no operation
		for _, blocking := range all.Blocking(operationOf(c)) {
			if !blocking.advises(c) {
				return blocking, true
			}
		}
	}
	return Finding{}, false
}

func (all Findings) nameAsCause(text string) bool {
	return slices.ContainsFunc(all, func(f Finding) bool { return slices.Contains(f.Causes, text) })
}

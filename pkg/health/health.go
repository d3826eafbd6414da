// Package health checks an etcd cluster, and says for each check what was found, why that matters and
// how to fix it.
//
// [Collect] does all I/O, and returns [Facts]. [Judge] then runs the checks, which are pure functions
// over the facts. If something could not be measured, the fact has the reason, and the check does not
// pass.
package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Level is the result of a check. Rules and the faults of a node have the same levels.
type Level = etcd.Level

// The levels, by the short names that the tables of checks use.
const (
	OK         = etcd.LevelOK
	Info       = etcd.LevelInfo
	Warning    = etcd.LevelWarning
	Critical   = etcd.LevelCritical
	Unmeasured = etcd.LevelUnmeasured
)

// Category is the topic of a check.
type Category string

// The categories, in the order in which they are shown.
const (
	Shape     Category = "members"
	Raft      Category = "raft"
	Space     Category = "space"
	Latency   Category = "latency"
	Integrity Category = "integrity"
	Wiring    Category = "kubernetes"
)

// Categories returns all categories in this order.
func Categories() []Category {
	return []Category{Shape, Raft, Space, Latency, Integrity, Wiring}
}

// Result is the result of a check.
type Result struct {
	ID       string   `json:"id"` // for example "H01"; never changes
	Title    string   `json:"title"`
	Category Category `json:"category"`
	Level    Level    `json:"level"`
	// Summary is the result in one sentence.
	Summary string `json:"summary"`
	// Evidence has the measured numbers and further findings, one per line.
	Evidence []string `json:"evidence,omitempty"`
	// Unmeasured says what could not be measured and why, one per line. The result may still be
	// ok for the other members, unless the gap itself hints at a fault.
	Unmeasured []string `json:"unmeasured,omitempty"`
	Source     string   `json:"source"`
	// Remedy is the command or the step that fixes the problem. It is empty if there is none.
	Remedy command.Text `json:"remedy,omitzero"`
}

// Report is the result of all checks of an etcd cluster.
type Report struct {
	At     time.Time     `json:"at"`
	Sample time.Duration `json:"sample"` // between the two measurements of the metrics; 0 if there was only one
	Level  Level         `json:"level"`  // of the worst finding; Unmeasured if nothing was measured
	// State, Summary and Fix are the verdict. It is the same as in kubectl etcd status, unless a
	// check found something worse.
	State   etcd.State   `json:"state"`
	Summary string       `json:"summary"`
	Fix     command.Text `json:"fix,omitzero"`
	// Alternatives are what to try, in this order, if Fix is not possible or doesn't help.
	Alternatives []command.Text `json:"alternatives,omitempty"`
	// Results has the result of every check that was run, the worst first, then sorted by ID.
	Results []Result      `json:"results"`
	Counts  map[Level]int `json:"counts"`
	// NotApplicable says, by ID, why a check doesn't apply to this distribution. It is in neither Results nor Counts.
	NotApplicable map[string]string `json:"notApplicable,omitempty"`
}

// Judge runs checks on the collected facts, together with the rules of kubectl etcd status. If checks are left out, those
// rules raise the report's level only for an etcd that doesn't answer.
func Judge(facts *Facts, checks []Check, limits Limits) Report {
	report := Report{At: facts.At, Sample: facts.Sample, Level: Unmeasured, Counts: map[Level]int{}, NotApplicable: map[string]string{}}
	var judged []rule
	for _, check := range checks {
		if why := facts.inapplicable(check); why != "" {
			report.NotApplicable[check.ID] = why
			continue
		}
		result := check.run(facts, limits)
		judged = append(judged, result.rule(facts.Deep))
		report.Results = append(report.Results, result)
		report.Counts[result.Level]++
		if result.Level.AtLeast(report.Level) {
			report.Level = result.Level
		}
	}
	slices.SortStableFunc(report.Results, func(a, b Result) int {
		return cmp.Or(b.Level.Rank()-a.Level.Rank(), cmp.Compare(a.ID, b.ID))
	})
	all := evaluateWith(facts.observed(), judged...)
	for i, result := range report.Results {
		found := all.of(RuleID(result.ID))
		report.Results[i].Remedy, report.Results[i].Evidence = found.Fix, append(result.Evidence, found.Causes...)
	}
	first := all[0]
	report.State, report.Summary, report.Fix, report.Alternatives = first.State, first.Text, first.Fix, first.Alternatives
	counts := len(checks) == len(Checks()) || facts.observed().Tally.HasQuorum == nil
	if counts && report.Level != Unmeasured && first.Level.AtLeast(report.Level) {
		report.Level = first.Level
	}
	return report
}

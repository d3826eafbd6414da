package maintain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain/replace"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// replacement is the plan of member replace --ssh, and its result.
type replacement struct {
	Cluster   string          `json:"cluster"`
	Namespace string          `json:"namespace,omitempty"`
	Plan      replace.Plan    `json:"plan"`
	Report    *replace.Report `json:"report,omitempty"`
	Kept      []keptFiles     `json:"kept,omitempty"`
	GoOn      string          `json:"goOn,omitempty"` // the command that continues an unfinished run

	machines []*replace.Machine
}

// keptFiles are the old data and settings on a machine.
type keptFiles struct {
	Host  string   `json:"host"`
	Paths []string `json:"paths,omitempty"`
}

func (r replacement) names() (names []string) {
	for _, m := range r.machines {
		names = append(names, m.Member)
	}
	return names
}

func viewReplacement(s *render.Screen, done replacement) {
	r, names := done.Report, strings.Join(done.names(), " and ")
	if r == nil {
		viewReplacementPlan(s, done)
		return
	}
	for _, kept := range done.Kept {
		if r.Finished && len(kept.Paths) > 0 {
			s.Line(render.Cell{Text: "the old data is kept; once you are sure, delete it as root on " + kept.Host + ":"})
			s.Line(render.Cell{Text: "  " + command.Join(append([]string{"rm", "-rf"}, kept.Paths...))})
		}
	}
	if r.Finished {
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: ": replaced " + names, Tone: render.Strong})
	} else {
		s.Say(2, s.State("not finished", render.Bad), render.Cell{Text: fmt.Sprintf(": %d of %d steps are done", len(r.Done), len(done.Plan.Steps))})
	}
	if r.After != nil {
		cli.ViewFact(s, "now", "%s", *r.After)
	}
	if done.GoOn != "" {
		s.Line(render.Cell{Text: "to continue: " + done.GoOn, Tone: render.Strong})
	}
}

func viewReplacementPlan(s *render.Screen, done replacement) {
	plan := done.Plan
	switch {
	case len(plan.Steps) > 0:
		s.Line(render.Cell{Text: "plan for etcd " + done.Cluster + ":", Tone: render.Strong})
	case len(plan.Refusals) == 0:
		text := ": replaced earlier, and healthy: " + strings.Join(done.names(), " and ") + "; --overrule running replaces a member again"
		s.Say(2, s.State("ok", render.Good), render.Cell{Text: text, Tone: render.Strong})
	}
	for i, step := range plan.Steps {
		s.Say(5, render.Cell{Text: fmt.Sprintf("  %d. %s", i+1, step)})
	}
	cli.ViewFact(s, "now", "%s", plan.Before)
	if len(plan.Steps) > 0 {
		cli.ViewFact(s, "then", "%s", plan.After)
		if slices.ContainsFunc(done.machines, func(m *replace.Machine) bool { return m.Pod }) {
			cli.ViewFact(s, "kubelet", "is restarted if it doesn't start etcd; its pods keep running")
		}
	}
	cli.ViewRefusals(s, plan.Refusals, plan.Warnings)
}

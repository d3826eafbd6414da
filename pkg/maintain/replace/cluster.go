package replace

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Cluster is an etcd in which members are replaced.
type Cluster struct {
	Sources   []etcd.Source // Plan and Run keep them up to date
	Strangers []string      // the sources that were left out, because they run as another cluster
	Machines  []*Machine    // of the members to replace
	Force     bool          // replace them even if they answer
	Timeout   time.Duration // how long a member may take to answer
	Wait      time.Duration // how long a learner may take to catch up
	Progress  func(Event)
	Notice    func(warning.Warning) // receives the safeguards that a run has to do without; it may be nil

	sourceOf map[*Machine]string
}

// Plan returns what is left to do, and changes nothing. overview is that of the Sources.
func (c *Cluster) Plan(ctx context.Context, overview etcd.Overview) (Plan, error) {
	overview = c.askMachines(ctx, overview)
	plan := newPlan(overview, c.Machines, c.Force)
	for _, step := range slices.Clone(plan.Steps) {
		if step.Action != actionStop {
			continue
		}
		a, err := step.machine.ask(ctx, request{Op: opCheck, Roster: plan.roster, Size: plan.size})
		if err != nil {
			return plan, fmt.Errorf("%s: %w", step.Host, err)
		}
		for _, f := range a.Obstacles {
			instead := ByHand
			if f.Fix != "" {
				instead = command.Textf("on %s, %s; then run this again: %s", step.Host, f.Fix, rerun.Same())
			}
			plan.Refuse(maintain.Refusal{Reason: step.Host + ": " + f.Problem, Instead: instead})
		}
	}
	if err := ctx.Err(); err != nil {
		return plan, err
	}
	for _, name := range c.Strangers {
		plan.Warnings = append(plan.Warnings, warning.Advisory(warning.Cost, "%s runs as another cluster; what was written there is lost to this one", name))
	}
	if len(plan.Steps) > 0 {
		refusals, warnings := maintain.CheckLock(ctx, c.Sources, c.Timeout)
		plan.Warnings = append(plan.Warnings, warnings...)
		plan.Refuse(refusals...)
	}
	return plan, nil
}

// askMachines asks each silent member on its own machine, so that it doesn't count as lost only because of the way to it.
// Sources of no member are dropped: they could become a second way to a new one.
func (c *Cluster) askMachines(ctx context.Context, overview etcd.Overview) etcd.Overview {
	for _, view := range overview.Members {
		if view.Member == nil {
			c.drop(view.Source)
		}
	}
	c.sourceOf = map[*Machine]string{}
	for _, m := range c.Machines {
		view := viewOf(overview, m)
		c.sourceOf[m] = view.Source
		if view.Member != nil && view.Status == nil {
			c.use(m)
		}
	}
	overview = etcd.Observe(ctx, c.Sources, c.Timeout)
	sources, strangers := etcd.WithoutStrangers(c.Sources, overview)
	c.Sources = sources
	if len(strangers) > 0 {
		overview = etcd.Observe(ctx, c.Sources, c.Timeout)
	}
	return overview
}

func (c *Cluster) drop(source string) {
	c.Sources = slices.DeleteFunc(slices.Clone(c.Sources), func(s etcd.Source) bool { return s.Name == source })
}

// use reaches a machine's member through its shell.
func (c *Cluster) use(m *Machine) {
	c.drop(c.sourceOf[m])
	c.Sources, c.sourceOf[m] = append(c.Sources, m.Source()), m.Login
}

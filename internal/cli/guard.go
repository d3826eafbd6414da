package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/warning"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	judge "github.com/kubectl-etcd/kubectl-etcd/internal/rules"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// Guard refuses an operation for the findings of status that block it. It is the value of --overrule.
type Guard struct {
	op        judge.Operation
	overruled []string
}

// AddFlag makes g guard an operation, and adds --overrule.
func (g *Guard) AddFlag(flags *pflag.FlagSet, op judge.Operation) {
	g.op = op
	flags.Var(g, "overrule", "continue despite these `FINDINGS`, at the risk of losing data: "+strings.Join(judge.Guards(op), ", "))
}

// Only leaves the part of its operation that this run carries out.
func (g *Guard) Only(op judge.Operation) { g.op &= op }

// Set implements [pflag.Value].
func (g *Guard) Set(list string) error {
	for id := range strings.SplitSeq(list, ",") {
		if !slices.Contains(judge.Guards(g.op), id) {
			return fmt.Errorf("use %s", strings.Join(judge.Guards(g.op), " or "))
		}
		g.overruled = append(g.overruled, id)
	}
	return nil
}

// Type implements [pflag.Value].
func (g *Guard) Type() string { return "string" }

func (g *Guard) String() string { return strings.Join(g.overruled, ",") }

// Refusals returns why the operation must wait. It prints a warning for each finding that is only a risk, or overruled.
func (g *Guard) Refusals(ctx context.Context, t *Target, c *connect.Cluster, overview etcd.Overview) (refusals []maintain.Refusal) {
	if g.op == 0 {
		return nil
	}
	var needs cluster.Needs
	if g.op&(judge.DisarmCorrupt|judge.Defragment|judge.Compact) != 0 {
		needs = cluster.Hashes
	}
	seen := facts.Observer{Cluster: c, NodeRoot: t.NodeRoot, Timeout: t.Timeout, Deep: true}.Observe(ctx, overview, needs)
	all := judge.Evaluate(seen)
	for _, found := range all.Warning(g.op) {
		t.Warn(warning.Advisory("%s", found.Text))
	}
	blocking := all.Blocking(g.op)
	var ids []string
	for _, found := range blocking {
		ids = append(ids, string(found.Rule()))
	}
	anyway := rerun.Set("--overrule", rerun.List(rerun.Each(slices.Compact(ids))...))
	for _, found := range blocking {
		if slices.Contains(g.overruled, string(found.Rule())) {
			t.Warn(warning.Advisory("overruled: %s", found.Text))
			continue
		}
		instead := command.Textf("%s; to continue anyway, at the risk of losing data: %s", found.Fix, anyway)
		refusals = append(refusals, maintain.Refusal{Reason: found.Text, Instead: instead})
	}
	return refusals
}

// Check returns the first of [Guard.Refusals] as an error, for a command that has no plan to show it in.
func (g *Guard) Check(ctx context.Context, t *Target, c *connect.Cluster, overview etcd.Overview) error {
	if refusals := g.Refusals(ctx, t, c, overview); len(refusals) > 0 {
		return WithHints(fmt.Errorf("nothing was changed: %s", refusals[0].Reason), refusals[0].Instead)
	}
	return nil
}

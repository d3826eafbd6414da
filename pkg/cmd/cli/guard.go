package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Guard refuses an operation for the findings of status that block it.
type Guard struct {
	op        health.Operation
	overruled []string
	goes      []string // the members that the change removes
	adds      bool
	odd       []etcd.MemberView // by their hashes
}

// Removes names the members that the change removes, and whether new ones follow. A member with other data may go.
func (g *Guard) Removes(members []string, adds bool) { g.goes, g.adds = members, adds }

// Marked returns an overview with the agreements that [Guard.Refusals] has found, so that a plan lets no odd member lead.
func (g *Guard) Marked(overview etcd.Overview) etcd.Overview {
	overview.Members = slices.Clone(overview.Members)
	for _, odd := range g.odd {
		if at := slices.IndexFunc(overview.Members, func(m etcd.MemberView) bool { return m.Source == odd.Source }); at >= 0 {
			overview.Members[at].Agreement = odd.Agreement
		}
	}
	return overview
}

// findings returns what status finds, with the hashes that the operation needs.
func (g *Guard) findings(ctx context.Context, t *Target, c *connect.Cluster, overview etcd.Overview) health.Findings {
	var needs health.Needs
	switch {
	case g.op&(health.ChangeMembers|health.Promote) != 0:
		needs = health.FreshHashes
	case g.op&(health.DisarmCorrupt|health.Defragment|health.Compact|health.MoveLeader) != 0:
		needs = health.NeedsHashes
	}
	observer := collect.Observer{Cluster: c, NodeRoot: t.NodeRoot, Timeout: t.Timeout, Deep: true}
	seen := observer.Observe(ctx, overview, needs)
	all := health.Evaluate(seen)
	if sources, strangers := etcd.WithoutStrangers(c.Sources(), overview); len(strangers) > 0 && needs == health.FreshHashes {
		seen = observer.Observe(ctx, etcd.Observe(ctx, sources, t.Timeout), needs) // the change goes on without them
		all = append(all, slices.DeleteFunc(health.Evaluate(seen), func(f health.Finding) bool { return !f.IsDifferentData() })...)
	}
	g.odd = seen.OddHashes()
	if g.adds && len(g.odd) == 0 {
		if found, ok := health.UnconfirmedCopy(seen, g.going(overview)); ok {
			return append(all, found)
		}
	}
	for _, m := range seen.Members {
		if reason := seen.Hashes[m.Source].Reason; reason != "" && needs == health.FreshHashes {
			t.Warn(warning.Note(warning.Detour, "the data of %s was not compared with the others' (%s)", m.Name, reason))
		}
	}
	return all
}

// going returns the members that the change removes.
func (g *Guard) going(overview etcd.Overview) (goes []etcd.MemberView) {
	for _, name := range g.goes {
		if view, err := maintain.FindMember(overview, name); err == nil { // the plan reports the others
			goes = append(goes, view)
		}
	}
	return goes
}

// AddFlag makes g guard an operation, and adds --overrule.
func (g *Guard) AddFlag(flags *pflag.FlagSet, op health.Operation) {
	g.op = op
	AddOverruleList(flags, &g.overruled, health.Guards(op),
		"continue despite these `FINDINGS`, at the risk of losing data: "+strings.Join(health.Guards(op), ", "))
}

// Watch makes g look at the cluster for an operation that no finding blocks.
func (g *Guard) Watch(op health.Operation) { g.op = op }

// Only leaves the part of its operation that this run carries out.
func (g *Guard) Only(op health.Operation) { g.op &= op }

// Refusals returns why the operation must wait. It prints a warning for each finding that is only a risk, or overruled.
func (g *Guard) Refusals(ctx context.Context, t *Target, c *connect.Cluster, overview etcd.Overview) (refusals []maintain.Refusal) {
	if g.op == 0 {
		return nil
	}
	all := g.findings(ctx, t, c, overview)
	for _, found := range all.Warning(g.op) {
		t.Warn(warning.Advisory(warning.Cost, "%s", found.Text))
	}
	goes := g.going(overview)
	blocking := slices.DeleteFunc(all.Blocking(g.op), func(f health.Finding) bool { return f.Allows(goes, g.adds) })
	var ids []string
	for _, found := range blocking {
		ids = append(ids, string(found.Rule()))
	}
	anyway := rerun.Set("--overrule", rerun.List(rerun.Each(slices.Compact(ids))...))
	for _, found := range blocking {
		if slices.Contains(g.overruled, string(found.Rule())) {
			t.Warn(warning.Advisory(warning.Chosen, "overruled: %s", found.Text))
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
		return command.WithHints(fmt.Errorf("nothing was changed: %s", refusals[0].Reason), refusals[0].Instead)
	}
	return nil
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const uninstallLong = `Stops the continuous backup, and removes all that agent install has made: the agents, their Secrets,
the CronJob that defragments, and the program on the nodes. With --through-api it removes the agent
that records objects, with its role; its namespace stays.

The archive and your private key stay, so you can still restore from them.`

// uninstallOptions are the options of "kubectl etcd agent uninstall".
type uninstallOptions struct {
	agentOptions
	yes, losesChanges bool
}

func newAgentUninstallCommand(s *cli.Session) *cobra.Command {
	o := &uninstallOptions{agentOptions: newAgentOptions(s)}
	c := &cobra.Command{
		Use: "uninstall", Short: "Stop the continuous backup; the archive stays", Long: uninstallLong,
		Example: "  # See what would be removed\n  kubectl etcd agent uninstall --dry-run", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.Target.Complete(nil); err != nil {
				return err
			}
			return o.run(c.Context(), c.Flags())
		},
	}
	cli.AddYes(c.Flags(), &o.yes)
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "show the plan, and change nothing")
	cli.AddCheck(c.Flags(), &o.force, rerun.Owner, "Argo CD, Flux or Cluster API would undo it")
	cli.AddCheck(c.Flags(), &o.losesChanges, rerun.DataLoss, "the recording agent has changes that the store has not taken")
	o.flags = c.Flags()
	o.addAgentName(o.flags)
	o.addThroughAPI()
	o.AddSomeFlags(c.Flags(), findFlags+" helper-image")
	declareInCluster(s, c, "agent-name agent-namespace dry-run helper-image overrule=data-loss overrule=owner through-api", onlyForEtcd(""))
	return c
}

func (o *uninstallOptions) run(ctx context.Context, flags *pflag.FlagSet) error {
	site, err := o.openSite(ctx, flags)
	if err != nil {
		return err
	}
	defer site.shells.Close(ctx)
	plan := site.PlanRemoval(site.installed)
	if len(plan.Objects)+len(plan.Roles) == 0 {
		return o.Print(o.object(plan), func(s *render.Screen) {
			s.Result(render.Good, "ok", fmt.Sprintf("nothing to remove: there is no agent %s/%s", o.space, o.name))
		})
	}
	if !o.losesChanges {
		err = site.CheckUploaded(ctx, site.installed)
	}
	if errors.Is(err, agent.ErrWaiting) {
		return command.WithHints(fmt.Errorf("nothing was changed, because %w", err), command.Textf("see the state of the agent and its store: %s", hint.SeeAgents),
			command.Textf("to give those changes up: %s", rerun.Overrule(rerun.DataLoss)))
	}
	if err != nil {
		return err
	}
	plan.Warnings = append(site.WaitingChanges(ctx, site.installed), site.warnings...)
	if site.installed.Options().Heartbeat != "" {
		plan.Warnings = append(plan.Warnings, warning.Advisory(warning.Cost, "the heartbeat stops: pause its check, or the service pages you"))
	}
	if agreed, err := o.Propose(ctx, cli.UpkeepFlags{DryRun: o.DryRun, Yes: o.yes}, cli.Proposal{
		Result:   o.object(plan),
		View:     func(s *render.Screen) { viewRemoval(s, o.work(site.cluster), plan) },
		Question: fmt.Sprintf("Stop %s of context %q?", o.deed(site.cluster, "backing up", "recording"), o.ContextName()),
	}); !agreed {
		return err
	}
	if plan.Left, err = site.Uninstall(ctx, site.installed); err != nil {
		if ctx.Err() != nil {
			o.Warn(warning.Note(warning.Verdict, "the backup may have stopped. Run this again to finish, or start the backup again with agent install"))
		}
		return site.explain(err, o.HintFlags)
	}
	err = o.Print(o.object(plan), func(s *render.Screen) { viewRemoved(s, plan) })
	if err == nil && len(plan.Left) > 0 {
		return cli.ExitWith(cli.ExitFindings)
	}
	return err
}

func (o *uninstallOptions) object(plan agent.Removal) render.Object {
	return render.Object{Kind: "AgentRemoval", Name: o.name, Value: plan}
}

func viewRemoval(s *render.Screen, work string, plan agent.Removal) {
	s.Header("plan: stop " + work)
	if len(plan.Objects) > 0 {
		s.Fact("deletes", strings.Join(plan.Objects, ", ")+" in namespace "+plan.Namespace)
	}
	if len(plan.Roles) > 0 {
		s.Fact("deletes", strings.Join(plan.Roles, ", "))
	}
	if plan.Program != "" {
		s.Fact("program", "temporary privileged pods remove it from "+plan.Program+" on each node")
	}
	s.Fact("keeps", "the archive, and your private key")
	cli.ViewWarnings(s, plan.Warnings)
}

func viewRemoved(s *render.Screen, plan agent.Removal) {
	const removed = "the agent is removed; the archive stays"
	if len(plan.Left) == 0 {
		s.Result(render.Good, "ok", removed)
		return
	}
	s.Result(render.Warn, "incomplete", removed)
	for _, text := range plan.Left {
		s.Item(text, render.Plain)
	}
}

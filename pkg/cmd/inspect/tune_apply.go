package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// applyFlags are the flags of "kubectl etcd tune --apply".
type applyFlags struct {
	apply, dryRun, force bool
	guard                cli.Guard
	set, unset           []string
	giveUpAfter          time.Duration
	ssh                  cli.SSHHosts

	given  rollout.Flags // set and unset, parsed
	parsed bool          // the flags of --apply are valid, though they may not reach kubeadm's nodes
}

func (f *applyFlags) addApplyFlags(flags *pflag.FlagSet) {
	flags.BoolVar(&f.apply, "apply", false, "set the suggested values, or those of --set, on all members")
	flags.StringArrayVar(&f.set, "set", nil, "with --apply: `FLAG=VALUE` to set instead of the suggested ones; repeat it for several")
	flags.StringSliceVar(&f.unset, "unset", nil, "with --apply: `FLAGS` to remove, also from kubeadm's configuration; separate them with commas")
	flags.BoolVar(&f.dryRun, "dry-run", false, "with --apply: show the changes, but restart nothing")
	f.guard.AddFlag(flags, health.Restart)
	cli.AddCheck(flags, &f.force, rerun.Outage, "--apply restarts the only member")
	flags.DurationVar(&f.giveUpAfter, "give-up-after", 3*time.Minute, "with --apply: `TIME` after which a member that is not back gets its old manifest")
	f.ssh.AddFlag(flags)
}

// NewRolloutCommand builds the command that tune --apply runs on the nodes.
func NewRolloutCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use: rollout.ServeCommand, Short: "Answer a request of tune --apply or status --ssh, on a node", Hidden: true,
		Args: cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs), ValidArgs: []string{rollout.WorkArgument, rollout.TunnelArgument, observeArgument},
		RunE: func(c *cobra.Command, args []string) error {
			switch strings.Join(args, "") {
			case observeArgument:
				return serveObservation(c.Context(), s)
			case rollout.WorkArgument:
				return rollout.Work(c.Context(), recover.IsUnderWay)
			case rollout.TunnelArgument:
				return rollout.Tunnel(c.Context(), s.In, s.Out)
			}
			return rollout.Serve(c.Context(), s.In, s.Out, recover.IsUnderWay)
		},
	}
}

// shortestWait is the time that the kubelet may need to notice a manifest, and to stop the old etcd.
const shortestWait = 30 * time.Second

func (o *tuneOptions) completeApply() error {
	switch {
	case !o.apply:
		return nil
	case o.simulate != "" || o.forVersion != "" || o.Format.Special != "":
		return cli.AgainWithout(cli.Usagef("--apply can't be combined with --simulate, --for-version or -o patch"),
			"--apply", "--set", "--unset", "--dry-run", rerun.Outage.Flag(), "--give-up-after", "--ssh")
	case o.giveUpAfter < shortestWait:
		return cli.RunThis(cli.Usagef("--give-up-after must be at least %s", shortestWait), rerun.Set("--give-up-after", rerun.Duration))
	}
	o.given = rollout.Flags{}
	for _, text := range o.set {
		if err := o.given.Set(text); err != nil {
			return cli.RunThis(cli.Usagef("--set %.80q: %w", text, err), rerun.Set("--set", rerun.Flag).Without(strayValue(text, o.Name)...))
		}
	}
	if o.Given("unset") && len(o.unset) == 0 { // an empty variable must not apply the suggested values
		o.unset = []string{""}
	}
	for _, text := range o.unset {
		if err := o.given.Unset(text); err != nil {
			return cli.Usagef("--unset %.80q: %w", text, err).Hint("name a flag that etcd can do without: %s", rerun.Set("--unset", rerun.Any))
		}
	}
	o.parsed = true
	switch {
	case o.here() && o.NodeRoot != "/":
		return cli.AgainWithout(cli.Usagef("--apply changes a running node: leave out --node-root"), "--node-root")
	case len(o.Endpoints) > 0 && len(o.ssh) == 0:
		hints := o.withoutKubernetes("name each control plane node for SSH")
		return cli.Usagef("--apply changes files on the nodes, which --endpoints doesn't reach").Hints(hints[0], hints[1:]...)
	case o.here() && !o.onlyQuota():
		return cli.Usagef("with --on-node, --apply sets only quota-backend-bytes").Hint("for other flags, name each control plane node for SSH: %s", bySSH)
	}
	o.Name = cmp.Or(o.Name, "main")
	return nil
}

// strayValue returns the argument if it was meant as the value in --set FLAG VALUE.
func strayValue(set, argument string) []string {
	if strings.Contains(set, "=") || argument == "" {
		return nil
	}
	return []string{argument}
}

// canApply returns why --apply can't change a cluster.
func canApply(c discover.Cluster) error {
	switch {
	case distro.Of(c.Distro).Known():
		return &ownedError{c}
	case c.Owner.Managed:
		return command.WithHint(cli.ManagedBy(c, "configure"), "give it the values; this prints the suggested ones: %s", printPatch)
	case c.Distro != "kubeadm" || c.Name != "main":
		return command.WithHint(fmt.Errorf("etcd %q (%s) is not the main etcd of kubeadm, so --apply can't change it", c.Name, c.Distro),
			"make the change by hand, one member at a time; this prints the suggested ones: %s", printPatch)
	}
	return nil
}

var printPatch = command.New(command.Cluster, "tune", "--suggest", "-o", "patch")

func (o *tuneOptions) runApply(ctx context.Context) error {
	s := &site{timeout: o.Timeout, shells: cli.PodShells{Session: o.Session, Image: o.HelperImage}}
	defer s.close(ctx)
	if err := o.reach(ctx, s); err != nil {
		return o.unreached(ctx, err)
	}
	apply := o.newApply(s)
	defer apply.Close(ctx)
	plan, err := apply.Plan(ctx)
	statusFails := s.kubernetes == nil && !o.OnNode && len(o.Endpoints) == 0 // it would need a kubeconfig
	if errors.Is(err, rollout.ErrUnhealthy) && statusFails {
		return command.WithHints(err, hint.LookOnNode, command.Textf("when it is fixed, run this again: %s", rerun.Same()))
	}
	if err != nil {
		return err
	}
	if err := o.ShowPlan(func(s *render.Screen) { viewApplyPlan(s, plan, o.HintFlags) }); err != nil {
		return err
	}
	if !o.dryRun {
		err := apply.Run(ctx, &plan, func() error { return o.Agreed(ctx, "Continue?", o.yes) })
		if plan.Interrupted {
			o.Noticef("%s", command.Textf("a restart that has begun goes on, and the members may differ now; to finish: %s", rerun.Same()).With(o.HintFlags))
		}
		if err != nil {
			return err
		}
	}
	err = o.Print(render.Object{Kind: "Rollout", Name: o.Name, Value: plan}, func(s *render.Screen) { viewApplied(s, plan, o.HintFlags) })
	if err == nil && !o.dryRun && len(plan.Remaining) > 0 {
		return cli.ExitWith(cli.ExitFindings)
	}
	return err
}

// newApply returns the change that the flags describe.
func (o *tuneOptions) newApply(s *site) *rollout.Apply {
	apply := &rollout.Apply{
		Nodes: s.nodes, Members: s.members, Observe: s.observe,
		Given: o.given, OneNode: o.here(), Force: o.force, DryRun: o.dryRun, GiveUpAfter: o.giveUpAfter, Timeout: o.Timeout,
		Notice: func(text string) { o.Noticef("%s", text) }, Warn: o.Warn, Heed: o.Heed,
		Suggest: func(context.Context) (rollout.Flags, error) {
			return nil, command.WithHint(errors.New("nothing was changed, because measuring needs Kubernetes"),
				"set values of your own: %s", rerun.Set("--set", rerun.Flag))
		},
	}
	if s.kubernetes != nil {
		apply.ConfigMaps, apply.Suggest = s.kubernetes.Client.CoreV1(), o.suggested
	}
	return apply
}

// sharedFlags returns the changes that can be set on all members alike. Each of the others is a shortfall.
func (o *tuneOptions) sharedFlags(screen *render.Screen, changes []tune.Change) rollout.Flags {
	flags := rollout.Flags{}
	for _, change := range changes {
		if rollout.Shared(change.Flag) {
			flags[change.Flag] = change.Value
			continue
		}
		left := warning.Shortfall("this command can't set --%s=%s; set it by hand, in each manifest", change.Flag, change.Value)
		o.Heed(left)
		cli.ViewWarning(screen, left)
	}
	return flags
}

// suggested measures the cluster, and returns what --suggest would set.
func (o *tuneOptions) suggested(ctx context.Context) (rollout.Flags, error) {
	var r tuneReport
	podsAllowed := o.yes || len(o.ssh) == 0
	err := o.advise(ctx, podsAllowed, func(reports []tuneReport) error { r = reports[0]; return nil })
	if err != nil {
		return nil, err
	}
	screen := o.PlanScreen()
	viewUnmeasured(screen, r)
	for _, found := range r.Obsolete {
		viewObsolete(screen, found, o.HintFlags)
	}
	flags := o.sharedFlags(screen, r.Changes())
	viewAdvice(screen, r)
	viewUnsteady(screen, r, o.HintFlags)
	if r.Timing == nil {
		err = command.WithHint(errors.New("nothing was changed, because there is no advice on the timeouts"),
			"set values of your own: %s", rerun.Set("--set", rerun.Flag))
	}
	return flags, errors.Join(screen.Flush(), err)
}

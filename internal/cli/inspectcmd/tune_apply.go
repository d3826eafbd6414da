package inspectcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/maintain/lock"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/internal/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// applyFlags are the flags of "kubectl etcd tune --apply".
type applyFlags struct {
	apply, dryRun, force bool
	set                  []string
	giveUpAfter          time.Duration
	ssh                  cli.SSHHosts

	given rollout.Flags // set, parsed
}

func (f *applyFlags) addApplyFlags(flags *pflag.FlagSet) {
	flags.BoolVar(&f.apply, "apply", false, "set the suggested values, or those of --set, on all members")
	flags.StringArrayVar(&f.set, "set", nil, "with --apply: `FLAG=VALUE` to set instead of the suggested ones; repeat it for several")
	flags.BoolVar(&f.dryRun, "dry-run", false, "with --apply: show the changes, but restart nothing")
	flags.BoolVar(&f.force, "force", false, "with --apply: restart the only member, although Kubernetes' API is down meanwhile")
	flags.DurationVar(&f.giveUpAfter, "give-up-after", 3*time.Minute, "with --apply: `TIME` after which a member that is not back gets its old manifest")
	f.ssh.AddFlag(flags)
}

// NewRolloutCommand builds the command that tune --apply runs on the nodes.
func NewRolloutCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use: rollout.ServeCommand, Short: "Answer a request of tune --apply, on a node", Hidden: true,
		Args: cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs), ValidArgs: []string{rollout.WorkArgument, rollout.TunnelArgument},
		RunE: func(c *cobra.Command, args []string) error {
			switch strings.Join(args, "") {
			case rollout.WorkArgument:
				return rollout.Work(c.Context())
			case rollout.TunnelArgument:
				return rollout.Tunnel(c.Context(), s.In, s.Out)
			}
			return rollout.Serve(c.Context(), s.In, s.Out)
		},
	}
}

// shortestWait is the time that the kubelet may need to notice a manifest, and to stop the old etcd.
const shortestWait = 30 * time.Second

func (o *tuneOptions) completeApply() error {
	switch {
	case !o.apply && (len(o.set) > 0 || o.dryRun || o.force || o.Given("give-up-after") || len(o.ssh) > 0):
		return cli.RunThis(cli.Usagef("--set, --dry-run, --force, --give-up-after and --ssh work only with --apply"), rerun.Add("--apply").Without("--yes"))
	case !o.apply:
		return nil
	case o.simulate != "" || o.forVersion != "" || o.Format.Special != "":
		return cli.AgainWithout(cli.Usagef("--apply can't be combined with --simulate, --for-version or -o patch"), "--apply", "--set", "--dry-run", "--force", "--give-up-after", "--ssh")
	case len(o.Endpoints) > 0 || o.OnNode:
		return cli.AgainWithout(cli.Usagef("--apply finds the nodes through Kubernetes: leave out --endpoints and --on-node"), "--endpoints", "--all-members", "--on-node", "--node-root", "--yes")
	case o.giveUpAfter < shortestWait:
		return cli.RunThis(cli.Usagef("--give-up-after must be at least %s", shortestWait), rerun.Set("--give-up-after", rerun.Duration))
	}
	o.given = rollout.Flags{}
	for _, text := range o.set {
		if err := o.given.Set(text); err != nil {
			return cli.RunThis(cli.Usagef("--set %.80q: %w", text, err), rerun.Set("--set", rerun.Flag).Without(strayValue(text, o.Name)...))
		}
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
	case c.Owner.Managed:
		return cli.WithHint(cli.ManagedBy(c, "configure"), "give it the values; this prints the suggested ones: %s", printPatch)
	case c.Distro != "kubeadm" || c.Name != "main":
		return cli.WithHint(fmt.Errorf("etcd %q (%s) is not the main etcd of kubeadm, so --apply can't change it", c.Name, c.Distro), "make the change by hand, one member at a time; this prints the suggested ones: %s", printPatch)
	}
	return nil
}

var printPatch = command.New(command.Cluster, "tune", "--suggest", "-o", "patch")

// applied is the plan or the result of --apply.
type applied struct {
	Flags   rollout.Flags  `json:"flags"`
	Steps   []rollout.Step `json:"restarts"`
	Kubeadm bool           `json:"clusterConfiguration"` // it changes too
	DryRun  bool           `json:"dryRun,omitempty"`

	members int
}

func (o *tuneOptions) runApply(ctx context.Context) error {
	k, err := o.Find(ctx)
	if err != nil {
		return err
	}
	main, err := k.One()
	if err != nil {
		return err
	}
	if err := canApply(main); err != nil {
		return err
	}
	program, err := nodeprogram.Load(o.NodeProgram(o.Program))
	if err != nil {
		return err
	}
	shells := &cli.PodShells{Session: o.Session, Image: o.HelperImage}
	defer shells.Close(ctx)
	targets, err := o.targets(ctx, k, main, shells)
	if err != nil {
		return err
	}
	var telling sync.Mutex
	nodes, err := rollout.Open(ctx, targets, program, func(text string) {
		telling.Lock()
		defer telling.Unlock()
		o.Noticef("%s", text)
	})
	switch {
	case nodes == nil && len(o.ssh) > 0 && !errors.Is(err, nodeprogram.ErrBuild):
		return cli.LoginHint(err, targets[0])
	case err != nil:
		return err
	}
	if err := nodes.BelongTo(main.Pods); err != nil {
		return cli.WithHint(err, "nothing was changed; name the control plane nodes of the kubeconfig's cluster: %s", rerun.Set("--ssh", rerun.Login))
	}
	clusters, err := o.Connect(ctx)
	if err != nil {
		return err
	}
	defer connect.Close(clusters) //nolint:errcheck // the result of the restarts counts
	members, err := rollout.Members(targets, program)
	for _, m := range members {
		defer m.Client.Close() //nolint:errcheck // the result of the restarts counts
	}
	if err != nil {
		return err
	}
	// The lock of a killed command lasts as long as its node may restart the member, and restart it again.
	held := &lock.Lock{Members: members, Work: lock.Restart, Longer: 2 * o.giveUpAfter, Timeout: o.Timeout, Notice: func(text string) { o.NoticeWrapped("warning: %s", text) }}
	defer held.Release(ctx)
	if nodes.Hold = held.Hold; !o.dryRun {
		if err := held.Hold(ctx); err != nil {
			return err
		}
	}
	plan, err := o.planApply(ctx, k, clusters[0], nodes, held)
	if err != nil {
		return err
	}
	if err := o.ShowPlan(func(s *render.Screen) { viewApplyPlan(s, plan) }); err != nil {
		return err
	}
	if !o.dryRun {
		if err := o.carryOut(ctx, k, nodes, held, &plan); err != nil {
			return err
		}
	}
	return o.Print(render.Object{Kind: "Rollout", Name: main.Name, Value: plan}, func(s *render.Screen) { viewApplied(s, plan) })
}

// targets returns the hosts of --ssh, or else a pod for each node of a cluster.
func (o *tuneOptions) targets(ctx context.Context, k *connect.Kubernetes, c discover.Cluster, shells *cli.PodShells) ([]node.Target, error) {
	if len(o.ssh) > 0 {
		return o.ssh.Targets(c.Pods), nil
	}
	for _, pod := range c.Pods {
		if !pod.NodeReady {
			return nil, fmt.Errorf("%w: node %s is not ready", rollout.ErrUnhealthy, pod.Node)
		}
	}
	return shells.Ask(ctx, k, c, o.yes, command.Textf("or reach the nodes by SSH: %s", rerun.Set("--ssh", rerun.Login)))
}

// planApply chooses the flags, and refuses what can't work.
func (o *tuneOptions) planApply(ctx context.Context, k *connect.Kubernetes, c *connect.Cluster, nodes *rollout.Rollout, held *lock.Lock) (plan applied, err error) {
	plan = applied{Flags: rollout.Flags{}, DryRun: o.dryRun, members: len(nodes.Nodes)}
	if err := nodes.Failure(); err != nil { // of a run that was interrupted
		if !o.dryRun {
			err = errors.Join(err, nodes.Forget(ctx))
		}
		return plan, errors.Join(errors.New("an earlier run has failed"), err)
	}
	overview, err := c.Observe(ctx, o.Timeout) // a member that has just restarted may not answer yet: the nodes say who is healthy
	if err != nil {
		return plan, err
	}
	if err := rollout.Admit(nodes.Nodes, overview.Members, o.force); err != nil {
		return plan, err
	}
	switch unfinished := nodes.Unfinished(); {
	case unfinished != nil && (len(o.given) == 0 || maps.Equal(unfinished, o.given)):
		o.NoticeWrapped("going on with an interrupted run, which sets %s", strings.Join(unfinished.Args(), " "))
		plan.Flags = unfinished
	case unfinished != nil:
		o.NoticeWrapped("warning: an interrupted run is given up, so only some members may have %s", strings.Join(unfinished.Args(), " "))
		plan.Flags = o.given
	case len(o.given) > 0:
		plan.Flags = o.given
	default:
		held.Release(ctx) // measuring may ask for pods
		if plan.Flags, err = o.suggested(ctx); err != nil || len(plan.Flags) == 0 {
			return plan, err
		}
	}
	if err := errors.Join(rollout.CheckLimits(plan.Flags, overview.Members), nodes.Check(ctx, plan.Flags)); err != nil {
		return plan, err
	}
	if plan.Steps, err = rollout.NewPlan(nodes.Nodes, plan.Flags); err != nil {
		return plan, err
	}
	if len(o.given) > 0 && rollout.ShortensTimeout(nodes.Nodes, plan.Flags) {
		o.NoticeWrapped("warning: this shortens the election timeout, and the network was not measured. Below ten round trips, the members may keep electing leaders")
	}
	plan.Kubeadm, err = rollout.Remember(ctx, k.Client.CoreV1(), plan.Flags, true)
	return plan, err
}

// suggested measures the cluster, and returns what --suggest would set.
func (o *tuneOptions) suggested(ctx context.Context) (rollout.Flags, error) {
	var r tuneReport
	podsAllowed := o.yes || len(o.ssh) == 0
	err := o.advise(ctx, podsAllowed, func(reports []tuneReport) error { r = reports[0]; return nil })
	if err != nil {
		return nil, err
	}
	flags := rollout.Flags{}
	screen := o.PlanScreen()
	viewAdvice(screen, r)
	viewUnmeasured(screen, r, o.HintFlags)
	for _, change := range r.Changes() {
		if rollout.Shared(change.Flag) {
			flags[change.Flag] = change.Value
		} else {
			screen.Text(0, fmt.Sprintf("note: set --%s=%s by hand, in each manifest", change.Flag, change.Value), render.Dim)
		}
	}
	screen.Line()
	if r.Timing == nil {
		err = cli.WithHint(errors.New("nothing was changed, because there is no advice on the timeouts"), "set values of your own: %s", rerun.Set("--set", rerun.Flag))
	}
	return flags, errors.Join(screen.Flush(), err)
}

// carryOut asks, restarts the members, and updates kubeadm's configuration. plan then has the restarts that were done.
func (o *tuneOptions) carryOut(ctx context.Context, k *connect.Kubernetes, nodes *rollout.Rollout, held *lock.Lock, plan *applied) (err error) {
	if len(plan.Steps) > 0 || plan.Kubeadm {
		question := "Restart etcd's members with these changes, one at a time?"
		if len(plan.Steps) == 0 {
			question = "Update kubeadm's ClusterConfiguration?"
		}
		held.Release(ctx) // a question that nobody answers must not keep a recovery away
		if err := o.Agreed(ctx, question, o.yes); err != nil {
			return err
		}
		if err := held.Hold(ctx); err != nil {
			return err
		}
		if plan.Steps, err = nodes.Run(ctx, plan.Flags, o.giveUpAfter); err != nil {
			return o.stopped(ctx, held, err)
		}
		if _, err := rollout.Remember(ctx, k.Client.CoreV1(), plan.Flags, false); err != nil {
			return cli.WithHint(err, "the members have the new values, but an upgrade would lose them; run this again: %s", cli.SameAgain)
		}
	}
	return nodes.Forget(ctx)
}

// stopped returns the error that has ended the restarts. It leaves the lock in place if a restart may be going on.
func (o *tuneOptions) stopped(ctx context.Context, held *lock.Lock, err error) error {
	if ctx.Err() != nil || errors.Is(err, rollout.ErrUnreached) {
		held.Leave()
	}
	if ctx.Err() != nil {
		o.Noticef("%s", command.Textf("a restart that has begun goes on, and the members may differ now; to finish: %s", cli.SameAgain).With(o.HintFlags))
	}
	return err
}

package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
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
		return cli.WithHint(cli.ManagedBy(c, "configure"), "give it the values; this prints the suggested ones: %s", printPatch)
	case c.Distro != "kubeadm" || c.Name != "main":
		return cli.WithHint(fmt.Errorf("etcd %q (%s) is not the main etcd of kubeadm, so --apply can't change it", c.Name, c.Distro), "make the change by hand, one member at a time; this prints the suggested ones: %s", printPatch)
	}
	return nil
}

var printPatch = command.New(command.Cluster, "tune", "--suggest", "-o", "patch")

// applied is the plan or the result of --apply.
type applied struct {
	Flags   rollout.Flags  `json:"flags"` // with an empty value if it is removed
	Steps   []rollout.Step `json:"restarts"`
	Kubeadm bool           `json:"clusterConfiguration"` // it changes too
	DryRun  bool           `json:"dryRun,omitempty"`
	Disarm  bool           `json:"clearsAlarm,omitempty"` // etcd is full, and its alarm is cleared at the end
	// Remaining are the members that still need the values, after --on-node.
	Remaining []string `json:"remainingMembers,omitempty"`
	// NotKept says why kubeadm's configuration was not updated.
	NotKept string `json:"clusterConfigurationError,omitempty"`
	// Warnings are what tune and health will say about the values.
	Warnings []warning.Warning `json:"warnings,omitempty"`

	saved     rollout.Flags // what kubeadm's configuration gets
	untouched bool          // nothing had to be changed
	members   int
	unready   string // the nodes whose API server is not ready after the alarm
}

// idle reports whether there is nothing to confirm.
func (a applied) idle() bool { return len(a.Steps) == 0 && !a.Kubeadm && !a.Disarm }

func (o *tuneOptions) runApply(ctx context.Context) error {
	s := &site{timeout: o.Timeout, shells: cli.PodShells{Session: o.Session, Image: o.HelperImage}}
	defer s.close(ctx)
	if err := o.reach(ctx, s); err != nil {
		return o.unreached(ctx, err)
	}
	// The lock of a killed command lasts as long as its node may restart the member, and restart it again.
	held := &lock.Lock{Members: s.members, Work: lock.Restart, Longer: 2 * o.giveUpAfter, Timeout: o.Timeout,
		Notice: func(text string) { o.Warn(warning.Advisory("%s", text)) }}
	defer held.Release(ctx)
	s.nodes.Hold = held.Hold
	plan, err := o.planApply(ctx, s, held)
	if errors.Is(err, rollout.ErrUnhealthy) && s.kubernetes == nil && !o.OnNode && len(o.Endpoints) == 0 { // status would need a kubeconfig
		return cli.WithHints(err, cli.OnNodeHint, command.Textf("when it is fixed, run this again: %s", cli.SameAgain))
	}
	if err != nil {
		return err
	}
	if err := o.ShowPlan(func(s *render.Screen) { viewApplyPlan(s, plan, o.HintFlags) }); err != nil {
		return err
	}
	if !o.dryRun {
		if err := o.carryOut(ctx, s, held, &plan); err != nil {
			return err
		}
	}
	err = o.Print(render.Object{Kind: "Rollout", Name: o.Name, Value: plan}, func(s *render.Screen) { viewApplied(s, plan, o.HintFlags) })
	if err == nil && !o.dryRun && len(plan.Remaining) > 0 {
		return cli.ExitWith(cli.ExitFindings)
	}
	return err
}

// admit refuses a cluster whose members can't be restarted, and takes the lock. It returns the members as they are then.
func (o *tuneOptions) admit(ctx context.Context, s *site, held *lock.Lock) (overview etcd.Overview, err error) {
	if err := s.nodes.Failure(); err != nil { // of a run that was interrupted
		if !o.dryRun {
			err = errors.Join(err, s.nodes.Forget(ctx))
		}
		return overview, errors.Join(errors.New("an earlier run has failed"), err)
	}
	if !o.dryRun && slices.ContainsFunc(s.nodes.Nodes, func(n *rollout.Node) bool { return n.Quorum }) { // or else it would only time out
		if err := held.Hold(ctx); err != nil {
			return overview, err
		}
	}
	if err := rollout.AdmitNodes(s.nodes.Nodes); err != nil {
		return overview, err
	}
	if overview, err = s.observe(ctx); err != nil { // a member that has just restarted may not answer yet: the nodes say who is healthy
		return overview, err
	}
	if o.here() {
		return overview, rollout.AdmitOne(overview, o.force)
	}
	return overview, rollout.Admit(s.nodes.Nodes, overview, o.force)
}

// planApply chooses the flags, and refuses what can't work.
func (o *tuneOptions) planApply(ctx context.Context, s *site, held *lock.Lock) (plan applied, err error) {
	nodes := s.nodes
	overview, refusal := o.admit(ctx, s, held)
	if refusal != nil && (len(o.given) == 0 || !errors.Is(refusal, rollout.ErrNoSpare)) { // given values may need no restart
		return plan, refusal
	}
	nodes.Full = rollout.Full(overview)
	plan = applied{Flags: o.given, DryRun: o.dryRun, members: rollout.Count(overview)}
	switch unfinished := nodes.Unfinished(); {
	case unfinished != nil && (len(o.given) == 0 || maps.Equal(unfinished, o.given)):
		o.NoticeWrapped("going on with an interrupted run, which sets %s", unfinished.Describe())
		plan.Flags = unfinished
	case unfinished != nil:
		o.Warn(warning.Advisory("an interrupted run is given up, so only some members may have %s", unfinished.Describe()))
	case len(o.given) > 0 || nodes.Full:
	case s.kubernetes == nil:
		return plan, cli.WithHint(errors.New("nothing was changed, because measuring needs Kubernetes"), "set values of your own: %s", rerun.Set("--set", rerun.Flag))
	default:
		held.Release(ctx) // measuring may ask for pods
		if plan.Flags, err = o.suggested(ctx); err != nil || len(plan.Flags) == 0 {
			return plan, err
		}
	}
	if err := errors.Join(rollout.CheckRoom(plan.Flags, overview), rollout.CheckLimits(plan.Flags), nodes.Check(ctx, plan.Flags)); err != nil {
		return plan, err
	}
	if plan.Steps, err = rollout.NewPlan(nodes.Nodes, plan.Flags); err != nil {
		return plan, err
	}
	if refusal != nil && len(plan.Steps) > 0 {
		return plan, refusal
	}
	if len(o.given) > 0 && rollout.ShortensTimeout(nodes.Nodes, plan.Flags) {
		o.Warn(warning.Advisory("this shortens the election timeout, and the network was not measured. Below ten round trips, the members may keep electing leaders"))
	}
	if plan.saved = plan.Flags; len(o.given) == 0 { // only the user may choose a flag that breaks a later upgrade
		plan.saved = rollout.Lasting(plan.Flags)
	}
	plan.Warnings = rollout.Risks(nodes.Nodes, overview, plan.Flags)
	if quota, _ := plan.Flags.Quota(); o.here() {
		plan.Remaining = slices.DeleteFunc(rollout.Lacking(quota, overview.Members), func(name string) bool { return name == nodes.Nodes[0].Member })
	}
	if len(plan.Remaining) > 0 {
		return plan, nil
	}
	plan.Disarm = nodes.Full
	if plan.Kubeadm, err = s.remember(ctx, plan.saved, true); err != nil && plan.survivesKubernetes(s) {
		plan.Kubeadm, err = true, ctx.Err()
	}
	return plan, err
}

// survivesKubernetes reports whether the plan is carried out although no API server may work.
func (a applied) survivesKubernetes(s *site) bool { return a.Disarm || s.kubernetes == nil }

// remember is [rollout.Remember], with the kubeconfig or else through a node.
func (s *site) remember(ctx context.Context, flags rollout.Flags, dryRun bool) (changed bool, err error) {
	if len(flags) == 0 {
		return false, nil
	}
	if s.kubernetes == nil {
		return s.nodes.Remember(ctx, flags, dryRun)
	}
	return rollout.Remember(ctx, s.kubernetes.Client.CoreV1(), flags, dryRun)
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
	viewUnsteady(screen, r, o.HintFlags)
	for _, found := range r.Obsolete {
		viewObsolete(screen, found, o.HintFlags)
	}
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

// carryOut asks, restarts the members, clears the alarm, and updates kubeadm's configuration. plan then has what was done.
func (o *tuneOptions) carryOut(ctx context.Context, s *site, held *lock.Lock, plan *applied) (err error) {
	if plan.idle() {
		plan.untouched = true
		return s.nodes.Forget(ctx)
	}
	question := "Update kubeadm's ClusterConfiguration?"
	switch {
	case len(plan.Steps) > 0:
		question = "Restart etcd's members with these changes, one at a time?"
	case plan.Disarm:
		question = "Clear the alarm NOSPACE?"
	}
	held.Release(ctx) // a question that nobody answers must not keep a recovery away
	if err := o.Agreed(ctx, question, o.yes); err != nil {
		return err
	}
	if err := held.Hold(ctx); err != nil {
		return err
	}
	if plan.Steps, err = s.nodes.Run(ctx, plan.Flags, o.giveUpAfter); err != nil {
		return o.stopped(ctx, held, err)
	}
	if len(plan.Remaining) == 0 {
		if err := o.finish(ctx, s, plan); err != nil {
			return err
		}
	}
	if err := s.nodes.Forget(ctx); err != nil {
		return err
	}
	if plan.Disarm {
		plan.unready = s.nodes.Unready()
	}
	return nil
}

// comeback is how long etcd, and then an API server, may take to work after the last restart.
const comeback = time.Minute

// finish does what needs all members to have the new values.
func (o *tuneOptions) finish(ctx context.Context, s *site, plan *applied) error {
	if _, set := plan.Flags.Quota(); set { // also without an alarm before: etcd may have become full meanwhile
		if err := rollout.Reopen(ctx, s.members, comeback); err != nil {
			return err
		}
	}
	var err error
	node.Patience{Limit: comeback, Quiet: comeback / 6, Notice: func(text string) { o.Noticef("%s", text) }}.Reconnect(ctx, "the API server", func() bool {
		_, err = s.remember(ctx, plan.saved, false)
		return !rollout.MayPass(err)
	})
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case plan.survivesKubernetes(s):
		plan.NotKept = etcd.Shorten(err)
		o.Heed(warning.Shortfall("kubeadm's configuration was not updated: %s", plan.NotKept)) // the result shows it
		return nil
	}
	return cli.WithHint(err, "the members have the new values, but an upgrade would lose them; when that is fixed, run this again: %s", cli.SameAgain)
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

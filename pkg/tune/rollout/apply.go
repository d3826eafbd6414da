package rollout

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Apply gives all members new flags. Call Plan, then Run unless it is a dry run, and always Close.
type Apply struct {
	Nodes   *Rollout
	Members []etcd.Source // with a client for each
	Observe func(context.Context) (etcd.Overview, error)
	// ConfigMaps leads to kubeadm's configuration. If it is nil, the nodes do.
	ConfigMaps coreclient.ConfigMapsGetter

	Given Flags
	// Suggest returns the flags if none are given, and no run was interrupted. It is called without the lock.
	Suggest     func(context.Context) (Flags, error)
	OneNode     bool // the other members' nodes can't be reached
	Force       bool // restart the only member
	DryRun      bool
	GiveUpAfter time.Duration // for a member to come back
	Timeout     time.Duration // for a member to answer

	Notice func(string)
	Warn   func(warning.Warning)
	Heed   func(...warning.Warning) // gets the warnings that the Plan has in a field

	lock *lock.Lock
}

// Plan is what an [Apply] will do, and after Run what it has done.
type Plan struct {
	Flags   Flags  `json:"flags"` // with an empty value if it is removed
	Steps   []Step `json:"restarts"`
	Kubeadm bool   `json:"clusterConfiguration"` // it changes too
	DryRun  bool   `json:"dryRun,omitempty"`
	Disarm  bool   `json:"clearsAlarm,omitempty"` // etcd is full, and its alarm is cleared at the end
	// Remaining are the members that still need the values, after OneNode.
	Remaining []string `json:"remainingMembers,omitempty"`
	// NotKept says why kubeadm's configuration was not updated.
	NotKept string `json:"clusterConfigurationError,omitempty"`
	// Warnings are what tune and health will say about the values.
	Warnings []warning.Warning `json:"warnings,omitempty"`

	Saved       Flags  `json:"-"` // what kubeadm's configuration gets
	Members     int    `json:"-"`
	Untouched   bool   `json:"-"` // nothing had to be changed
	Interrupted bool   `json:"-"` // a restart may be going on
	Unready     string `json:"-"` // the nodes whose API server is not ready after the alarm
}

// Idle reports whether there is nothing to confirm.
func (p Plan) Idle() bool { return len(p.Steps) == 0 && !p.Kubeadm && !p.Disarm }

// Plan chooses the flags, and refuses what can't work. It takes the lock on the members, unless it is a dry run.
func (a *Apply) Plan(ctx context.Context) (plan Plan, err error) {
	// The lock of a killed command lasts as long as its node may restart the member, and restart it again.
	a.lock = &lock.Lock{Members: a.Members, Work: lock.Restart, Longer: 2 * a.GiveUpAfter, Timeout: a.Timeout,
		Notice: func(text string) { a.Warn(warning.Advisory(warning.Detour, "%s", text)) }}
	nodes := a.Nodes
	nodes.Hold = a.lock.Hold
	overview, refusal := a.admit(ctx)
	if refusal != nil && (len(a.Given) == 0 || !errors.Is(refusal, ErrNoSpare)) { // given values may need no restart
		return plan, refusal
	}
	nodes.Full = Full(overview)
	plan = Plan{Flags: a.Given, DryRun: a.DryRun, Members: count(overview)}
	switch unfinished := nodes.Unfinished(); {
	case unfinished != nil && (len(a.Given) == 0 || maps.Equal(unfinished, a.Given)):
		a.Notice("going on with an interrupted run, which sets " + unfinished.Describe())
		plan.Flags = unfinished
	case unfinished != nil:
		a.Warn(warning.Advisory(warning.Cost, "an interrupted run is given up, so only some members may have %s", unfinished.Describe()))
	case len(a.Given) == 0 && !nodes.Full:
		a.lock.Release(ctx) // measuring may ask for pods
		plan.Flags, err = a.Suggest(ctx)
		if err != nil || len(plan.Flags) == 0 {
			return plan, err
		}
	}
	if err := errors.Join(CheckRoom(plan.Flags, overview), CheckLimits(plan.Flags), nodes.Check(ctx, plan.Flags)); err != nil {
		return plan, err
	}
	plan.Steps, err = newPlan(nodes.Nodes, plan.Flags)
	if err != nil {
		return plan, err
	}
	if refusal != nil && len(plan.Steps) > 0 {
		return plan, refusal
	}
	if len(a.Given) > 0 && shortensTimeout(nodes.Nodes, plan.Flags) {
		a.Warn(warning.Advisory(warning.Cost,
			"this shortens the election timeout, and the network was not measured. Below ten round trips, the members may keep electing leaders"))
	}
	plan.Saved = plan.Flags
	if len(a.Given) == 0 { // only the user may choose a flag that breaks a later upgrade
		plan.Saved = lasting(plan.Flags)
	}
	plan.Warnings = Risks(nodes.Nodes, overview, plan.Flags)
	if quota, _ := plan.Flags.Quota(); a.OneNode {
		plan.Remaining = slices.DeleteFunc(lacking(quota, overview.Members), func(name string) bool { return name == nodes.Nodes[0].Member })
	}
	if len(plan.Remaining) > 0 {
		return plan, nil
	}
	plan.Disarm = nodes.Full
	plan.Kubeadm, err = a.remember(ctx, plan.Saved, true)
	if err != nil && a.survivesKubernetes(plan) {
		plan.Kubeadm, err = true, ctx.Err()
	}
	return plan, err
}

// admit refuses a cluster whose members can't be restarted, and takes the lock. It returns the members as they are then.
func (a *Apply) admit(ctx context.Context) (overview etcd.Overview, err error) {
	if err := a.Nodes.Failure(); err != nil { // of a run that was interrupted
		if !a.DryRun {
			err = errors.Join(err, a.Nodes.Forget(ctx))
		}
		return overview, errors.Join(errors.New("an earlier run has failed"), err)
	}
	if !a.DryRun && slices.ContainsFunc(a.Nodes.Nodes, func(n *Node) bool { return n.Quorum }) { // or else it would only time out
		if err := a.lock.Hold(ctx); err != nil {
			return overview, err
		}
	}
	if err := admitNodes(a.Nodes.Nodes); err != nil {
		return overview, err
	}
	overview, err = a.Observe(ctx) // a member that has just restarted may not answer yet: the nodes say who is healthy
	if err != nil {
		return overview, err
	}
	if a.OneNode {
		return overview, admitOne(overview, a.Force)
	}
	return overview, admit(a.Nodes.Nodes, overview, a.Force)
}

// survivesKubernetes reports whether the plan is carried out although no API server may work.
func (a *Apply) survivesKubernetes(plan Plan) bool { return plan.Disarm || a.ConfigMaps == nil }

// remember changes kubeadm's configuration, with the kubeconfig or else through a node.
func (a *Apply) remember(ctx context.Context, flags Flags, dryRun bool) (changed bool, err error) {
	if len(flags) == 0 {
		return false, nil
	}
	if a.ConfigMaps == nil {
		return a.Nodes.Remember(ctx, flags, dryRun)
	}
	return remember(ctx, a.ConfigMaps, flags, dryRun)
}

// Run calls confirm, restarts the members, clears the alarm, and updates kubeadm's configuration. plan then has what was done.
func (a *Apply) Run(ctx context.Context, plan *Plan, confirm func() error) (err error) {
	if plan.Idle() {
		plan.Untouched = true
		return a.Nodes.Forget(ctx)
	}
	a.lock.Release(ctx) // a question that nobody answers must not keep a recovery away
	if err := confirm(); err != nil {
		return err
	}
	if err := a.lock.Hold(ctx); err != nil {
		return err
	}
	plan.Steps, err = a.Nodes.Run(ctx, plan.Flags, a.GiveUpAfter)
	if err != nil {
		plan.Interrupted = ctx.Err() != nil
		a.leaveLockIfRestarting(ctx, err)
		return err
	}
	if len(plan.Remaining) == 0 {
		if err := a.finish(ctx, plan); err != nil {
			return err
		}
	}
	if err := a.Nodes.Forget(ctx); err != nil {
		return err
	}
	if plan.Disarm {
		plan.Unready = a.Nodes.Unready()
	}
	return nil
}

// leaveLockIfRestarting keeps Close from releasing the lock if a restart may be going on after err.
func (a *Apply) leaveLockIfRestarting(ctx context.Context, err error) {
	if ctx.Err() != nil || errors.Is(err, ErrUnreached) {
		a.lock.Leave()
	}
}

// comeback is how long etcd, and then an API server, may take to work after the last restart.
const comeback = time.Minute

// finish does what needs all members to have the new values.
func (a *Apply) finish(ctx context.Context, plan *Plan) error {
	if _, set := plan.Flags.Quota(); set { // also without an alarm before: etcd may have become full meanwhile
		a.Nodes.notice("waiting until etcd takes a write")
		if err := Reopen(ctx, a.Members, comeback); err != nil {
			return err
		}
	}
	var err error
	node.Patience{Limit: comeback, Quiet: comeback / 6, Notice: a.Nodes.notice}.Reconnect(ctx, "the API server", func() bool {
		_, err = a.remember(ctx, plan.Saved, false)
		return !mayPass(err)
	})
	switch {
	case err == nil || ctx.Err() != nil:
		return ctx.Err()
	case a.survivesKubernetes(*plan):
		plan.NotKept = etcd.Shorten(err)
		a.Heed(warning.Shortfall("kubeadm's configuration was not updated: %s", plan.NotKept))
		return nil
	}
	return command.WithHint(err, "the members have the new values, but an upgrade would lose them; when that is fixed, run this again: %s", rerun.Same())
}

// Close releases the lock that Plan or Run has taken.
func (a *Apply) Close(ctx context.Context) { a.lock.Release(ctx) }

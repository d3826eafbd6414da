package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// changesList reports whether a member comes or goes. A distribution with a row does that in its own way.
func (o *memberChange) changesList() bool { return o.wish.Adds() || o.wish.Removes() }

// ownersWay is the [cli.OwnersWay] of a change. It keeps the cluster, for the steps.
func (o *memberChange) ownersWay(c discover.Cluster) (how string, only bool) {
	system := distro.Of(c.Distro)
	o.found = c
	switch {
	case o.wish.Action == maintain.ActionMove:
		return c.Owner.Advice, c.Owner.Managed && !system.AllowsUpkeep()
	case o.changesList() && system.Known(): // the nodes of k3s show enough, so no pod is started to ask the members
		return c.Owner.Advice, system.Rancher() && !o.OnNode
	}
	return c.Owner.Advice, c.Owner.Managed
}

// unasked returns the owner's steps as far as discovery shows the members, or else err, which has kept them from being asked.
func (o *memberChange) unasked(ctx context.Context, err error) error {
	if !o.changesList() || o.Overridden() || ctx.Err() != nil {
		return err
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](err); ok {
		if system := distro.Of(absent.Distro); system.ID == distro.Talos || system.ID == distro.K0s {
			var old distro.Machine
			if o.wish.Removes() {
				old.Node = *o.wish.Member
			}
			change := o.wish.OnMachines(&old)
			return cmp.Or(o.printSteps(system, discover.Cluster{Name: "main"}, change), err)
		}
	}
	system := collect.SystemOf(o.found)
	if !system.Known() {
		return err
	}
	machines := collect.Machines(o.found, system, etcd.Overview{})
	nodesShowHealth := system.Rancher() && !o.OnNode
	plan, found := maintain.PlanForOwnerUnasked(o.wish, system, o.found.Pods, machines, nodesShowHealth)
	if !found {
		var nodes []string
		for _, m := range machines {
			nodes = append(nodes, m.Name())
		}
		o.Warn(warning.Note(warning.Verdict, "no server node has the member %q; to get the steps for a server, name one of these: %s",
			*o.wish.Member, strings.Join(nodes, ", ")))
		return err
	}
	if !nodesShowHealth {
		o.Warn(warning.Advisory(warning.Cost, "the members were not asked, so check first that the others are healthy (%s)", etcd.Shorten(err)))
	}
	return o.leaveToOwner(system, o.found, plan)
}

// ownerOf returns the distribution that makes the change in place of us, or the zero value. With --endpoints, that is only one
// that would not use the member that we add.
func (o *memberChange) ownerOf(ctx context.Context, c *connect.Cluster, overview etcd.Overview) distro.System {
	removesByAddress := !o.wish.Adds() && c.Transport == connect.Direct
	if !o.changesList() || o.Overridden() || removesByAddress {
		return distro.System{}
	}
	system := collect.Recognise(ctx, c, overview, o.Timeout)
	if c.Transport == connect.Direct && system.Plain() {
		return distro.System{}
	}
	return system
}

// asked returns the owner's steps for the members as they answer.
func (o *memberChange) asked(ctx context.Context, system distro.System, c *connect.Cluster, overview etcd.Overview) error {
	if err := o.guard.Check(ctx, &o.Target, c, overview); err != nil {
		return err
	}
	overview = collect.MemberFacts(ctx, c, overview, o.Timeout).Overview
	outsiders := o.findOutsiders(ctx, system, c, overview)
	if err := ctx.Err(); err != nil {
		return err
	}
	plan, err := maintain.PlanForOwner(o.wish, system, overview, func(view etcd.MemberView) distro.Machine { return collect.Machine(c.Cluster, system, view) })
	if err != nil {
		return err
	}
	if plan.New != nil {
		plan.Strays = straysBeside(*plan.New, outsiders)
	}
	return o.leaveToOwner(system, c.Cluster, plan)
}

// leaveToOwner prints the steps, unless the plan advises against them. It returns the error that nothing was changed.
func (o *memberChange) leaveToOwner(system distro.System, c discover.Cluster, plan maintain.OwnersPlan) error {
	c.Owner.Kind = system.Name()
	notDone := cli.ManagedBy(c, "change the members of")
	if system.ID == distro.External {
		notDone = fmt.Errorf("nothing was changed: a service on each member's machine runs etcd %q", c.Name)
	}
	hints := []command.Text{plan.Instead}
	if plan.Instead.IsZero() {
		if err := o.printSteps(system, c, plan.Change); err != nil {
			return err
		}
		hints = hint.Texts("follow the steps above")
		inPlace := plan.Old != nil && plan.New != nil && *plan.Old == *plan.New
		if system.Plain() && c.Name != "events" && inPlace {
			hints = append(hints, command.Textf("or, if its machine still works, have it replaced there: %s", rerun.Set("--ssh", rerun.Login)))
		}
	}
	if !o.wish.Adds() || system.ID == distro.Kubespray { // the others would not use a member that we add
		hints = append(hints, cli.OverrideHint)
	}
	return command.WithHints(notDone, hints...)
}

// findOutsiders looks for the servers of k3s or RKE2 that have no member, if one is to be added. Only a node shows them.
func (o *memberChange) findOutsiders(ctx context.Context, system distro.System, c *connect.Cluster, overview etcd.Overview) []health.ControlNode {
	selfManaged := system.Rancher() && !system.Manager.Managed
	if !selfManaged || !o.OnNode || o.wish.Removes() {
		return nil
	}
	seen := collect.Observer{Cluster: c, NodeRoot: o.NodeRoot, Timeout: o.Timeout}.Observe(ctx, overview, health.NeedsCauses)
	if why := whyNoOutsiders(seen); why != "" {
		o.Warn(warning.Note(warning.Detour, "not checked: whether further servers run an etcd outside this cluster (%s)", why))
	}
	return seen.Outsiders()
}

// whyNoOutsiders returns why an observation may lack some servers without a member, or "".
func whyNoOutsiders(seen *health.Observation) string {
	if seen.ControlPlane.Reason == "" && len(seen.ControlPlane.Value) == 0 {
		return "no server's Node was read, which needs all members to work"
	}
	if m, found := seen.WithoutNode(); found && seen.ControlPlane.Reason == "" {
		return "member " + cmp.Or(m.Name, m.ID().String()) + " has no control plane Node"
	}
	return seen.ControlPlane.Reason
}

// straysBeside returns the machines other than that of a new member which run an etcd outside the cluster.
func straysBeside(next distro.Machine, outsiders []health.ControlNode) (strays []distro.Machine) {
	for _, n := range outsiders {
		if n.RunsEtcd && n.Name != next.Node && n.Address != next.Address() {
			strays = append(strays, distro.Machine{Node: n.Name})
		}
	}
	return strays
}

func (o *memberChange) printSteps(system distro.System, c discover.Cluster, change distro.Change) error {
	change.At, change.Kube, change.List = time.Now(), o.KubeFlags(), hint.SeeMembers.With(o.HintFlags)
	change.Ours = rerun.Overrule(rerun.Owner).Without("--dry-run").With(o.HintFlags)
	change.Events = c.Name == "events"
	if change.Old != nil {
		name := cmp.Or(change.Old.ID, change.Old.Member, *o.wish.Member)
		change.Remove = command.New(command.Cluster, "member", "remove", name, "--overrule", "owner").With(o.HintFlags)
	}
	done := membership{Cluster: c.Name, Namespace: c.Namespace, Next: system.MemberSteps(change)}
	if change.New != nil && c.ControlPlane {
		done.Agent = checkAgent.With(o.HintFlags)
	}
	return o.Print(render.Object{Kind: "MemberChange", Name: c.Name, Value: &done}, func(s *render.Screen) {
		if change.Events {
			s.Header("etcd events")
		}
		cli.ViewSteps(s, "to make this change, in this order:", done.Next)
		viewAgentStep(s, done)
	})
}

// joinService adds the steps that start the new member of a plain etcd.
func joinService(c *connect.Cluster, done *membership, j maintain.Joining) {
	joining := distro.Joining{
		Machine: distro.Machine{Member: j.Member.Name, ID: j.Member.ID.String(), URL: cmp.Or(j.Member.PeerURLs...)}, Promote: j.Promote,
		Settings: []distro.Setting{
			{Flag: "name", Value: j.Member.Name}, {Flag: "initial-cluster", Value: j.InitialCluster}, {Flag: "initial-cluster-state", Value: "existing"},
			{Flag: "initial-advertise-peer-urls", Value: strings.Join(j.Member.PeerURLs, ",")},
		},
	}
	for _, pod := range c.Pods {
		joining.LogDir = cmp.Or(joining.LogDir, pod.LogDir)
	}
	done.Next = collect.System(c).JoinSteps(joining)
}

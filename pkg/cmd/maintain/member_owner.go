package maintain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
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

// wish is a change of members that a distribution with a row makes in its own way.
type wish struct {
	goes bool                // a member goes
	old  string              // its name, ID, pod or node
	new  *maintain.NewMember // nil if none comes; what it leaves empty stays as it was
}

// ownersWay is the [cli.OwnersWay] of a change. It keeps the cluster, for the steps.
func (o *memberChange) ownersWay(c discover.Cluster) (how string, only bool) {
	system := distro.Of(c.Distro)
	o.found = c
	switch {
	case o.moves:
		return c.Owner.Advice, c.Owner.Managed && !system.AllowsUpkeep()
	case o.wish != nil && system.Known(): // the nodes of k3s show enough, so no pod is started to ask the members
		return c.Owner.Advice, system.Rancher() && !o.OnNode
	}
	return c.Owner.Advice, c.Owner.Managed
}

// unasked returns the owner's steps as far as discovery shows the members, or else err, which has kept them from being asked.
func (o *memberChange) unasked(ctx context.Context, err error) error {
	if o.wish == nil || o.Overridden() || ctx.Err() != nil {
		return err
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](err); ok {
		if system := distro.Of(absent.Distro); system.ID == distro.Talos || system.ID == distro.K0s {
			change := o.changeOf(&distro.Machine{Node: o.wish.old})
			return cmp.Or(o.printSteps(system, discover.Cluster{Name: "main"}, change), err)
		}
	}
	system := collect.SystemOf(o.found)
	if !system.Known() {
		return err
	}
	machines := collect.Machines(o.found, system, etcd.Overview{})
	var voters []voter
	for i, pod := range o.found.Pods {
		named := o.wish.old != "" && slices.Contains([]string{pod.Name, pod.Node, machines[i].Member, machines[i].Address()}, o.wish.old)
		voters = append(voters, voter{machines[i], named || system.Rancher() && pod.Node != "" && pod.Node == distro.NodeOfMember(o.wish.old) && machines[i].Member == "", pod.NodeReady})
	}
	var old *distro.Machine
	switch at := slices.IndexFunc(voters, func(v voter) bool { return v.goes }); {
	case !o.wish.goes:
	case at >= 0:
		old = &voters[at].Machine
	case system.Rancher():
		var nodes []string
		for _, m := range machines {
			nodes = append(nodes, m.Name())
		}
		o.NoticeWrapped("note: no server node has the member %q; to get the steps for a server, name one of these: %s", o.wish.old, strings.Join(nodes, ", "))
		return err
	default:
		old = &distro.Machine{Member: o.wish.old}
	}
	if !system.Rancher() || o.OnNode {
		o.Warn(warning.Advisory("the members were not asked, so check first that the others are healthy (%s)", etcd.Shorten(err)))
		voters = nil
	}
	return o.leaveToOwner(system, o.found, old, voters)
}

// ownerOf returns the distribution that makes the change in place of us, or the zero value. With --endpoints, that is only one
// that would not use the member that we add.
func (o *memberChange) ownerOf(ctx context.Context, c *connect.Cluster, overview etcd.Overview) distro.System {
	if o.wish == nil || o.Overridden() || o.wish.new == nil && c.Transport == connect.Direct {
		return distro.System{}
	}
	system := collect.Recognise(ctx, c, overview, o.Timeout)
	if c.Transport == connect.Direct && system.Plain() {
		return distro.System{}
	}
	return system
}

// asked returns the owner's steps for the members as they have answered.
func (o *memberChange) asked(system distro.System, c discover.Cluster, overview etcd.Overview) error {
	var goes etcd.MemberView
	var old *distro.Machine
	if text := o.wish.old; o.wish.goes {
		for _, view := range overview.Members {
			if view.Member != nil && view.Node == "" && collect.Machine(c, system, view).Name() == text {
				text = view.Member.ID.String()
			}
		}
		var err error
		if goes, err = maintain.FindMember(overview, text); err != nil {
			return err
		}
		old = new(collect.Machine(c, system, goes))
	}
	var voters []voter
	for _, view := range overview.Members {
		if view.Member != nil && !view.Member.Learner {
			voters = append(voters, voter{collect.Machine(c, system, view), old != nil && view.Member.ID == goes.Member.ID, view.Healthy || view.NotAsked || system.ID == distro.K0s})
		}
	}
	return o.leaveToOwner(system, c, old, voters)
}

// voter is a member with a vote.
type voter struct {
	distro.Machine
	goes, works bool
}

// occupies reports whether it stays, and is on the machine of a new member. A node that doesn't work may have no member.
func (v voter) occupies(next *distro.Machine) bool {
	same := func(a, b string) bool { return a != "" && a == b }
	return next != nil && !v.goes && (v.works || v.ID != "") && (same(v.URL, next.URL) || same(v.Node, next.Node) || same(v.Member, next.Member))
}

// leaveToOwner prints the steps, unless they would end the quorum or move another member's data. It returns the error that nothing was changed.
func (o *memberChange) leaveToOwner(system distro.System, c discover.Cluster, old *distro.Machine, voters []voter) error {
	change := o.changeOf(old)
	if change.New != nil {
		change.Strays = straysBeside(*change.New, o.outsiders)
	}
	working, staying, stayingWorks := 0, 0, 0
	for _, v := range slices.Backward(voters) {
		if v.works {
			working++
		}
		if !v.goes {
			staying++
		}
		if v.works && !v.goes {
			stayingWorks, change.Through = stayingWorks+1, v.Machine
		}
	}
	change.Needed = len(voters) > 0 && stayingWorks <= len(voters)/2
	c.Owner.Kind = system.Name()
	notDone := cli.ManagedBy(c, "change the members of")
	if system.ID == distro.External {
		notDone = fmt.Errorf("nothing was changed: a service on each member's machine runs etcd %q", c.Name)
	}
	var hints []command.Text
	switch taken := slices.IndexFunc(voters, func(v voter) bool { return v.occupies(change.New) }); {
	case taken >= 0:
		name := voters[taken].Name()
		hints = cli.Texts("%s has a member already; name another machine, or replace that member: %s", name, command.New(command.Cluster, "member", "replace", name))
	case len(voters) > 0 && staying == 0:
		hints = cli.Texts("this is the only member, so its data would be lost: add another one first, or restore a backup")
	case len(voters) > 0 && (working <= len(voters)/2 || stayingWorks <= staying/2):
		hints = cli.Texts("too few of the other members work, so etcd would have no quorum; see how to fix that: %s", cli.SeeStatus)
	default:
		if err := o.printSteps(system, c, change); err != nil {
			return err
		}
		hints = cli.Texts("follow the steps above")
		if system.Plain() && c.Name != "events" && old != nil && change.New != nil && *old == *change.New {
			hints = append(hints, command.Textf("or, if its machine still works, have it replaced there: %s", rerun.Set("--ssh", rerun.Login)))
		}
	}
	if o.wish.new == nil || system.ID == distro.Kubespray { // the others would not use a member that we add
		hints = append(hints, cli.OverrideHint)
	}
	return cli.WithHints(notDone, hints...)
}

// findOutsiders looks for the servers of k3s or RKE2 that have no member, if one is to be added. Only a node shows them.
func (o *memberChange) findOutsiders(ctx context.Context, system distro.System, c *connect.Cluster, overview etcd.Overview) {
	if !system.Rancher() || system.Manager.Managed || !o.OnNode || o.wish.goes {
		return
	}
	seen := collect.Observer{Cluster: c, NodeRoot: o.NodeRoot, Timeout: o.Timeout}.Observe(ctx, overview, health.NeedsCauses)
	o.outsiders = seen.Outsiders()
	if why := whyNoOutsiders(seen); why != "" {
		o.NoticeWrapped("note: not checked: whether further servers run an etcd outside this cluster (%s)", why)
	}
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

// changeOf returns the wish as a change. old is the machine of the member that it names.
func (o *memberChange) changeOf(old *distro.Machine) distro.Change {
	change := distro.Change{
		At: time.Now(), Kube: o.KubeFlags(), List: cli.SeeMembers.With(o.HintFlags),
		Ours: rerun.Overrule(rerun.Owner).Without("--dry-run").With(o.HintFlags),
	}
	var next distro.Machine
	if o.wish.goes {
		change.Old, next = old, *old
	}
	if o.wish.new == nil {
		return change
	}
	if peers := o.wish.new.PeerURLs; len(peers) > 0 && peers[0] != next.URL {
		next = distro.Machine{URL: peers[0]}
	}
	if name := o.wish.new.Name; name != "" {
		next.Member, next.Node = name, name
	}
	change.New = &next
	return change
}

func (o *memberChange) printSteps(system distro.System, c discover.Cluster, change distro.Change) error {
	if system.Rancher() && change.Old != nil {
		name := cmp.Or(change.Old.ID, change.Old.Member, o.wish.old)
		change.Ours = command.New(command.Cluster, "member", "remove", name, "--overrule", "owner").With(o.HintFlags)
	}
	done := membership{Cluster: c.Name, Namespace: c.Namespace, Next: system.MemberSteps(change)}
	return o.Print(render.Object{Kind: "MemberChange", Name: c.Name, Value: &done}, func(s *render.Screen) {
		cli.ViewSteps(s, "to make this change, in this order:", done.Next)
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

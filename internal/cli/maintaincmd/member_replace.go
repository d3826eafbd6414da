package maintaincmd

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rules"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberReplaceExample = `  # Show the plan
  kubectl etcd member replace node2 --dry-run

  # The disk is lost but the node still works: keep name and peer URL
  kubectl etcd member replace node2

  # The machine is lost: remove the member, then join a new machine with kubeadm
  kubectl etcd member replace node2 --kubeadm-join`

const memberReplaceLong = `Replaces a lost member: removes it, adds a new one as a learner, and prints how to start it.

The lost member is removed first, because a member that is down still counts for the quorum. If the
command is interrupted after that, continue with "kubectl etcd member add".

On k3s, RKE2, kubespray, Talos, k0s and an external etcd it changes nothing, and prints their own steps.`

// memberReplaceOptions are the options of "kubectl etcd member replace".
type memberReplaceOptions struct {
	memberChange
	peers []string
	name  string
	join  bool
	how   maintain.ReplaceOptions
}

// newMemberReplaceCommand builds "kubectl etcd member replace".
func newMemberReplaceCommand(s *cli.Session) *cobra.Command {
	o := &memberReplaceOptions{memberChange: memberChange{Target: cli.NewTarget(s)}}
	c := &cobra.Command{
		Use: "replace MEMBER", Short: "Replace a lost member",
		Long: memberReplaceLong, Example: memberReplaceExample, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(); err != nil {
				return err
			}
			return o.run(c.Context(), args[0])
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.name, "name", "", "`NAME` of the new member (default that of the lost one)")
	flags.StringSliceVar(&o.peers, "peer-urls", nil, "peer `URL` of the new member (default that in its manifest, or that of the lost one)")
	flags.BoolVar(&o.join, "kubeadm-join", false, "only remove the member; kubeadm adds the new one when it joins the new machine")
	flags.BoolVar(&o.how.Force, "force", false, "replace the member even if it still answers")
	o.addFlags(flags)
	o.guard.AddFlag(c.Flags(), rules.ChangeMembers)
	s.Declare(c, "force kubeadm-join overrule "+cli.ConsentFlags,
		append(cli.Connecting("", nil), cli.Mode{Name: "without --kubeadm-join", On: cli.Without("kubeadm-join"), Owns: "name peer-urls"})...)
	return c
}

func (o *memberReplaceOptions) complete() (err error) {
	if o.name != "" {
		if err := nameOfMember(o.name); err != nil {
			return cli.RunThis(cli.Usage(err), rerun.Set("--name", rerun.Member))
		}
	}
	_, err = parsePeerURLs(o.peers)
	return err
}

func (o *memberReplaceOptions) run(ctx context.Context, text string) error {
	o.wish = &wish{goes: true, old: text, new: &maintain.NewMember{Name: o.name, PeerURLs: o.peers}}
	var lost etcd.MemberView
	plan := planned(text, func(overview etcd.Overview, view etcd.MemberView) maintain.MemberPlan {
		lost = view
		if !o.join {
			o.how.With = o.newcomer(view)
		}
		plan := maintain.PlanReplace(overview, view, o.how)
		plan.Refusals = append(plan.Refusals, o.refuseUncounted(ctx, view)...)
		if peers := o.how.With.PeerURLs; !o.join && len(o.peers) == 0 && !slices.Equal(peers, view.Member.PeerURLs) {
			plan.Warnings = append(plan.Warnings, command.Textf("its manifest has another peer URL than the member list, so the new member gets %s; etcd's certificates on its node must be for that address",
				strings.Join(peers, ",")))
		}
		return plan
	})
	return o.change(ctx, "not replaced", plan, func(c *connect.Cluster, done *membership) {
		if o.join && done.Report != nil && removed(done.Report.Done) {
			if lost.Node != "" {
				done.Machine = []string{deleteNode(lost.Node)}
			}
			done.Machine = append(done.Machine, kubeadmJoin()...)
			return
		}
		node := lost.Node
		if node == "" || o.name != "" {
			node = nodeOf(c.Cluster, o.how.With.Name)
		}
		o.memberChange.join(c, done, node)
	})
}

// deleteNode returns the command that deletes a node. With "node/" before it, a name such as --all is not a flag.
func deleteNode(name string) string { return "kubectl delete " + command.Quote("node/"+name) }

// removed reports whether one of the steps removes a member.
func removed(steps []maintain.MemberStep) bool {
	return slices.ContainsFunc(steps, func(s maintain.MemberStep) bool { return s.Action == maintain.ActionRemove })
}

// newcomer returns the member that replaces the lost one.
func (o *memberReplaceOptions) newcomer(lost etcd.MemberView) maintain.NewMember {
	with := maintain.NewMember{Name: o.name, PeerURLs: o.peers}
	if with.Name == "" {
		with.Name = lost.Member.Name
	}
	if len(with.PeerURLs) > 0 {
		return with
	}
	with.PeerURLs = lost.Member.PeerURLs
	for _, pod := range o.cluster.Pods { // the node may have a new address
		if o.cluster.Distro == "kubeadm" && o.name == "" && pod.Name == lost.Pod && len(pod.PeerURLs) > 0 {
			with.PeerURLs = pod.PeerURLs
		}
	}
	return with
}

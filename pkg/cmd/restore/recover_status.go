package restore

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// newRecoverStatusCommand builds the command that shows a node's journal.
func newRecoverStatusCommand(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s, onlyLooks: true}
	o.OverrideOwner = true // it changes nothing
	c := &cobra.Command{
		Use: "status", Short: "Show what is left on the nodes, and a recovery's progress", Args: cobra.NoArgs,
		Example: "  # All nodes\n  kubectl etcd recover status --ssh root@node0,root@node1,root@node2\n\n" +
			"  # As root, on a control plane node\n  kubectl etcd recover status --on-node",
		RunE: func(c *cobra.Command, _ []string) error {
			if !o.onNode {
				return o.explainByHand(o.onAllNodes(c.Context(), nil, o.statusAll))
			}
			return o.status()
		},
	}
	o.addFlags(c)
	s.Declare(c, "on-node timeout", append(nodeModes(), cli.Mode{On: cli.Without("on-node"), Uses: "context kubeconfig"})...)
	return c
}

func (o *recoverOptions) status() error {
	journal, err := recover.ReadJournal(nodecheck.Kubernetes)
	if err != nil {
		return err
	}
	if journal == nil || journal.State.Plan == nil {
		return errors.New("this node has not taken part in a recovery")
	}
	plan := journal.State.Plan
	return o.Print(render.Object{Kind: "Recovery", Name: plan.ID, Value: journal}, func(s *render.Screen) {
		s.Line(render.Cell{Text: fmt.Sprintf("%s: %s; recovery to revision %d, from %s", journal.State.Member, journal.State.Phase, plan.Revision, plan.From), Tone: render.Strong})
		for _, event := range journal.Events {
			s.Line(render.Cell{Text: event.Time.Format(time.RFC3339) + "  " + strings.TrimSpace(event.Phase.String()+" "+string(event.Vote))})
		}
		if why := cmp.Or(journal.State.Refusal, journal.State.Broken, journal.State.Cause); why != "" {
			cli.ViewFact(s, "cause", "%s", why)
		}
	})
}

func (o *recoverOptions) statusAll(nodes []*recover.Remote) error {
	if !o.Format.Structured() { // the nodes in the result have their obstacles
		defer o.report().WarnOfObstacles(nodes)
	}
	return o.Print(render.Object{Kind: "RecoveryNodes", Name: "main", Value: recover.ClusterPlan{Nodes: nodes}}, func(s *render.Screen) {
		viewNodes(s, nodes)
		if busy := recover.UnderWay(nodes); busy != nil {
			s.Line()
			s.Line(render.Cell{Text: command.Textf("a recovery to revision %d is under way; follow it: %s", busy.State.Plan.Revision, o.sameWay()).String()})
		}
	})
}

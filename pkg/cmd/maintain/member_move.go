package maintain

import (
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberMoveExample = `  # Show which member would become the leader
  kubectl etcd member move-leader --dry-run

  # Make node1 the leader
  kubectl etcd member move-leader node1 --yes`

// newMemberMoveCommand builds "kubectl etcd member move-leader".
func newMemberMoveCommand(s *cli.Session) *cobra.Command {
	o := &memberChange{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "move-leader [MEMBER]", Short: "Make another member the leader",
		Example: memberMoveExample, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.wish.Action = maintain.ActionMove
			if len(args) > 0 {
				o.wish.Member = &args[0]
			}
			return o.change(c.Context(), "not moved", nil)
		},
	}
	o.addFlags(c.Flags())
	o.guard.Watch(health.MoveLeader)
	s.Declare(c, cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

package maintain

import (
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberMoveExample = `  # Show which member would become the leader
  kubectl etcd member move-leader --dry-run

  # Make node1 the leader
  kubectl etcd member move-leader node1 --yes`

// newMemberMoveCommand builds "kubectl etcd member move-leader".
func newMemberMoveCommand(s *cli.Session) *cobra.Command {
	o := &memberChange{Target: cli.NewTarget(s), moves: true}
	c := &cobra.Command{
		Use: "move-leader [MEMBER]", Short: "Make another member the leader",
		Example: memberMoveExample, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			plan := func(overview etcd.Overview) (maintain.MemberPlan, error) {
				return maintain.PlanMove(overview, nil), nil
			}
			if len(args) > 0 {
				plan = planned(args[0], func(overview etcd.Overview, to etcd.MemberView) maintain.MemberPlan {
					return maintain.PlanMove(overview, &to)
				})
			}
			return o.change(c.Context(), "not moved", plan, nil)
		},
	}
	o.addFlags(c.Flags())
	o.guard.Watch(health.MoveLeader)
	s.Declare(c, cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

package maintain

import (
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberRemoveExample = `  # Show the quorum afterwards
  kubectl etcd member remove node1 --dry-run

  # Remove a member that is lost for good
  kubectl etcd member remove node9 --yes`

const memberRemoveLong = `Removes a member for good. Its etcd stops, and can't rejoin with its old data.

If the member is the leader, the leadership moves first. Removal is refused if the remaining members
would have no quorum. To put another member in its place, use "kubectl etcd member replace".`

// newMemberRemoveCommand builds "kubectl etcd member remove".
func newMemberRemoveCommand(s *cli.Session) *cobra.Command {
	o := &memberChange{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "remove MEMBER", Short: "Remove a member for good",
		Long: memberRemoveLong, Example: memberRemoveExample, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.wish = maintain.Change{Action: maintain.ActionRemove, Member: &args[0]}
			return o.change(c.Context(), "not removed", nil)
		},
	}
	o.addFlags(c.Flags())
	o.guard.AddFlag(c.Flags(), health.ChangeMembers)
	s.Declare(c, "overrule "+cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

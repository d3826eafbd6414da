package maintain

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberPromoteExample = `  # Show the quorum afterwards
  kubectl etcd member promote node3 --dry-run

  # Wait until the learner has caught up, then give it a vote
  kubectl etcd member promote node3 --wait 30m`

const memberPromoteLong = `Gives a learner a vote, once it has caught up with the leader.

The command waits until the learner runs and has 90% of the leader's log, shows the progress, and ends
when the new voter is healthy. A learner that never started has no name; use its ID from
kubectl etcd member list.`

// newMemberPromoteCommand builds "kubectl etcd member promote".
func newMemberPromoteCommand(s *cli.Session) *cobra.Command {
	o := &memberChange{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "promote MEMBER", Short: "Give a learner a vote, once it has caught up",
		Long: memberPromoteLong, Example: memberPromoteExample, Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if o.wait <= 0 {
				return cli.RunThis(cli.Usagef("--wait must be more than 0"), rerun.Set("--wait", rerun.Duration))
			}
			o.wish = maintain.Change{Action: maintain.ActionPromote, Member: &args[0]}
			return o.change(c.Context(), "not promoted", nil)
		},
	}
	c.Flags().DurationVar(&o.wait, "wait", 10*time.Minute, "maximum `TIME` for the learner to start and catch up")
	o.addFlags(c.Flags())
	o.guard.AddFlag(c.Flags(), health.Promote)
	s.Declare(c, "wait overrule "+cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

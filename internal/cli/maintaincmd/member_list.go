package maintaincmd

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const memberListExample = `  # List the members and the quorum, and how many members may fail
  kubectl etcd member list

  # Print only the peer URLs, for scripts
  kubectl etcd member list -o jsonpath='{.items[*].members[*].member.peerURLs}'`

// memberListOptions are the options of "kubectl etcd member list".
type memberListOptions struct{ cli.Target }

// memberList is the member list of one cluster, for -o json and for the view.
type memberList struct {
	Cluster   string            `json:"cluster"`
	Namespace string            `json:"namespace,omitempty"`
	Shape     maintain.Shape    `json:"shape"`
	HasQuorum *bool             `json:"hasQuorum,omitempty"`
	Members   []etcd.MemberView `json:"members"`
	Fix       command.Text      `json:"fix,omitzero"`
	Notes     []string          `json:"notes,omitempty"`
}

func newMemberListCommand(s *cli.Session) *cobra.Command {
	o := &memberListOptions{cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "list [CLUSTER]", Short: "List the members, the quorum, and how many may fail",
		Example: memberListExample, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.Complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	o.AddFlags(c.Flags())
	return c
}

func (o *memberListOptions) run(ctx context.Context) error {
	list, unknown := render.List{Kind: "MemberListList"}, false
	var all []memberList
	var obstacle error
	err := o.ObserveEach(ctx, func(c *connect.Cluster, overview etcd.Overview) {
		one := memberList{
			Cluster: c.Name, Namespace: c.Namespace, Shape: maintain.ShapeOf(overview),
			HasQuorum: overview.Verdict.HasQuorum, Members: overview.Members, Notes: c.Notes,
			Fix: o.FixFor(c, overview.Verdict.State, overview.Verdict.Fix),
		}
		if overview.Disagree {
			one.Notes = append(one.Notes, "the members disagree about the member list, or belong to different clusters")
		}
		if one.Shape.Voters == 0 {
			unknown, obstacle = true, c.Obstacle(ctx, o.Timeout)
		}
		all = append(all, one)
		list.Items = append(list.Items, render.Object{Kind: "MemberList", Name: one.Cluster, Value: one})
	})
	if err != nil {
		return err
	}
	if err := o.print(all, list); err != nil {
		return err
	}
	if obstacle != nil {
		return obstacle
	}
	if unknown {
		return cli.WithHint(errors.New("no member reported the member list"), "see which members are down: %s", cli.SeeStatus)
	}
	return nil
}

func (o *memberListOptions) print(all []memberList, list render.List) error {
	if o.Format.Structured() {
		return o.Format.Print(o.Out, list)
	}
	screen := o.Screen()
	for i, c := range all {
		if i > 0 {
			screen.Line()
		}
		if len(all) > 1 {
			screen.Line(render.Cell{Text: strings.TrimPrefix(c.Namespace+"/"+c.Cluster, "/"), Tone: render.Strong})
		}
		viewMemberList(screen, c)
	}
	return screen.Flush()
}

package maintain

import (
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberListExample = `  # List the members and the quorum, and how many members may fail
  kubectl etcd member list

  # Print only the peer URLs, for scripts
  kubectl etcd member list -o jsonpath='{.items[*].members[*].member.peerURLs}'`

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
	l := listing[memberList]{kind: "MemberList", what: "the member list", read: readMembers, view: viewMemberList, showsErrors: true}
	return l.command(s, &cobra.Command{Short: "List the members, the quorum, and how many may fail", Example: memberListExample})
}

func readMembers(t *cli.Target, c *connect.Cluster, overview etcd.Overview) (_ memberList, known bool) {
	list := memberList{
		Cluster: c.Name, Namespace: c.Namespace, Shape: maintain.ShapeOf(overview),
		HasQuorum: overview.Tally.HasQuorum, Members: overview.Members, Notes: c.Notes,
		Fix: health.VerdictOf(overview).Fix.With(t.HintFlagsFor(c.Cluster)),
	}
	if overview.Disagree {
		list.Notes = append(list.Notes, "the members disagree about the member list, or belong to different clusters")
	}
	return list, list.Shape.Voters > 0
}

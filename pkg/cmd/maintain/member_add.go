package maintain

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

const memberAddExample = `  # Show the plan and the quorum afterwards
  kubectl etcd member add node3 --peer-urls https://10.0.0.4:2380 --dry-run

  # Add the member as a learner, and print how to start it; repeat the command to print that again
  kubectl etcd member add node3 --peer-urls https://10.0.0.4:2380`

const memberAddLong = `Adds a member as a learner, and prints how to start it on its node.

A learner receives all data but does not vote, so the cluster does not depend on it. Give it a vote with
"kubectl etcd member promote" after it has started.

etcd refuses a new member while too many voters are down, and while there is another learner; versions
before 3.5.30 and 3.6.11 refuse it while any voter is down.

On k3s and RKE2 it only prints steps. With --on-node, and if all members work, they include the other
servers that run an etcd outside the cluster.`

// memberAddOptions are the options of "kubectl etcd member add".
type memberAddOptions struct {
	memberChange
	peers []string
	new   maintain.NewMember
}

func newMemberAddCommand(s *cli.Session) *cobra.Command {
	o := &memberAddOptions{memberChange: memberChange{Target: cli.NewTarget(s)}}
	c := &cobra.Command{
		Use: "add NAME --peer-urls URL", Short: "Add a member, and print how to start it",
		Long: memberAddLong, Example: memberAddExample, Args: cobra.ExactArgs(1),
		RunE: cli.Run(o.complete, o.run),
	}
	c.Flags().StringSliceVar(&o.peers, "peer-urls", nil, "`URL` at which the other members reach it, such as https://10.0.0.4:2380")
	c.Flags().BoolVar(&o.new.Voter, "voter", false, "add it as a voter; it then counts for the quorum before it runs")
	o.addFlags(c.Flags())
	o.guard.AddFlag(c.Flags(), health.ChangeMembers)
	s.Declare(c, "overrule peer-urls voter "+cli.ConsentFlags, cli.Connecting("", nil)...)
	return c
}

func (o *memberAddOptions) complete(args []string) (err error) {
	name := args[0]
	if err := nameOfMember(name); err != nil {
		return cli.RunThis(cli.Usage(err), rerun.For(rerun.Member))
	}
	if len(o.peers) == 0 {
		return cli.RunThis(cli.Usagef("--peer-urls is missing: add the URL of %s for the other members", name), rerun.Set("--peer-urls", rerun.PeerURL))
	}
	o.new.Name = name
	o.new.PeerURLs, err = parsePeerURLs(o.peers)
	return err
}

// nameOfMember refuses names that --initial-cluster can't contain.
func nameOfMember(name string) error {
	odd := func(r rune) bool { return r == '=' || r == ',' || unicode.IsSpace(r) || !unicode.IsPrint(r) }
	if name == "" || strings.ContainsFunc(name, odd) {
		return fmt.Errorf("%q can't be a member's name: leave out spaces, commas and =", name)
	}
	return nil
}

// parsePeerURLs accepts what etcd accepts: scheme, host and port, and nothing else.
func parsePeerURLs(texts []string) ([]string, error) {
	for i, text := range texts {
		if slices.Contains(texts[:i], text) {
			return nil, cli.RunThis(cli.Usagef("--peer-urls: leave out the second %q", text), rerun.Set("--peer-urls", rerun.List(slices.Delete(rerun.Each(texts), i, i+1)...)))
		}
		u, err := url.Parse(text)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" || u.Path != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
			return nil, cli.RunThis(cli.Usagef("--peer-urls: %q is not a peer URL such as https://10.0.0.4:2380", text), rerun.Set("--peer-urls", rerun.PeerURL))
		}
	}
	return texts, nil
}

func (o *memberAddOptions) run(ctx context.Context) error {
	o.wish = maintain.Change{Action: maintain.ActionAdd, New: o.new}
	return o.change(ctx, "not added", func(c *connect.Cluster, done *membership) { o.join(c, done, nodeOf(c.Cluster, o.new.Name)) })
}

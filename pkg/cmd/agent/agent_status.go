package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const agentStatusExample = `  # Who writes, how far is the backup, and when was it proven?
  kubectl etcd agent status

  # Prove now that the newest backup can be restored
  kubectl etcd agent status --prove`

const agentStatusLong = `Asks each agent how far the backup is. Only what the store has confirmed counts. It also shows when
each node's keys and manifests were stored. -o wide adds pods and revisions.

Once a day, the writer proves the backup: it reads the newest state back from the store, and compares
its hash with that of etcd's members. --prove does that now. It needs no key. The agents
remember the last 31 proofs, and -o wide or -o json shows them all.

An agent that records through the API server is shown too. It is no backup of etcd, and has no proof.

The exit code is 0 if the backup is ok, 5 if backups are damaged or lost, and 3 otherwise.`

const statusHeader = "continuous backup"

// agentStatusOptions are the options of "kubectl etcd agent status".
type agentStatusOptions struct {
	cli.Target
	prove bool
}

func newAgentStatusCommand(s *cli.Session) *cobra.Command {
	o := &agentStatusOptions{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use: "status", Short: "Show who writes the backup, and how far it is", Long: agentStatusLong, Example: agentStatusExample,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.Complete(nil); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	c.Flags().BoolVar(&o.prove, "prove", false, "read the newest backup back now, and compare it with etcd")
	o.AddSomeFlags(c.Flags(), findFlags+" helper-image program")
	declareInCluster(s, c, "helper-image program prove") // its hints for install get the first two
	return c
}

func (o *agentStatusOptions) run(ctx context.Context) error {
	k, err := find(ctx, &o.Target)
	hidden := errors.As(err, new(*discover.NotFoundError)) && o.WhyNoEtcd(err, false) != "" && !o.Given("namespace")
	unfound := err
	if hidden {
		k, err = o.WithoutSearch()
	}
	if err != nil {
		return err
	}
	var backups []agent.Backup
	keep := map[string]string{} // by title
	title := func(b agent.Backup) string { return cli.Qualified(b.Namespace, b.Name) }
	for _, cluster := range k.Clusters {
		o.Stepf("asking the agents of etcd %q", cluster.Name)
		found := collect.AskAgents(ctx, k, cluster, o.Timeout)
		if found[0].Name == "" && cluster.Name != "main" && len(k.Clusters) > 1 {
			continue // only the main etcd must have a backup
		}
		if o.prove && found[0].State != agent.None {
			if err := o.proveAll(ctx, k, found); err != nil {
				return err
			}
			found = collect.AskAgents(ctx, k, cluster, o.Timeout)
		}
		for _, b := range found {
			backups, keep[title(b)] = append(backups, b), toKeep(cluster)
		}
	}
	if len(backups) == 0 && !hidden {
		backups = agent.Judge(nil)
	}
	recordings := collect.AskRecorders(ctx, k, o.Timeout)
	switch installed := recordings[0].Name != ""; {
	case hidden && recordings[0].State == agent.None:
		return cli.WithLastHint(unfound, cli.BackupFix(recordings[0]))
	case hidden && !installed && !cli.IsHidden(unfound):
		return unfound
	case hidden && o.prove:
		return cli.RunThis(cli.Usagef("a recording has no proof, because the API server gives no hash to compare it with; verify reads it back"),
			rerun.Without("--prove"))
	case hidden, installed && o.Name == "":
		backups = append(backups, recordings...)
	}
	err = o.Print(cli.ListOf("AgentStatus", backups, func(b agent.Backup) string { return b.Name }), func(s *render.Screen) {
		if hidden {
			s.Header("recording")
		} else {
			s.Header(statusHeader)
		}
		cli.ViewEach(s, backups, title, func(s *render.Screen, b agent.Backup) {
			viewAgents(s, b, keep[title(b)], o.LeadOut(cli.BackupFix(b)))
		})
	})
	if err := errors.Join(ctx.Err(), err); err != nil {
		return err
	}
	switch {
	case slices.ContainsFunc(backups, func(b agent.Backup) bool { return b.State == agent.Damaged || b.State == agent.Lost }):
		return cli.ExitWith(cli.ExitDamaged)
	case slices.ContainsFunc(backups, func(b agent.Backup) bool { return b.State != agent.Good }):
		return cli.ExitWith(cli.ExitFindings)
	}
	return nil
}

// proveAll makes the writer of each backup run the proof.
func (o *agentStatusOptions) proveAll(ctx context.Context, k *connect.Kubernetes, backups []agent.Backup) error {
	for _, b := range backups {
		writer, writes := b.Writer()
		switch {
		case !writes:
			return command.WithHint(fmt.Errorf("only the writer can prove the backup, and none answers: %s", strings.Join(b.Reasons, "; ")), "see each agent: %s",
				hint.SeeAgents)
		case b.Proofs.Off:
			return command.WithHint(errors.New("the proof is turned off"), "turn it on: %s", command.New(command.Kubernetes, "agent", "install", "--prove-every", "24h"))
		}
		o.Stepf("waiting for %s to read the backup back, about a minute for each GiB", writer.Node)
		proof, err := writer.Prove(ctx, k.DialPod)
		if err != nil {
			return command.WithHint(fmt.Errorf("prove the backup on %s: %w", writer.Node, err), "run this again: %s", rerun.Same())
		}
		if proof.Outcome == agent.Skipped {
			o.Warn(warning.Shortfall("the proof was skipped: %s; run this again when that is fixed", proof.Reason))
		}
	}
	return nil
}

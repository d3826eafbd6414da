package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const statusExample = `  # Is etcd healthy?
  kubectl etcd status

  # All clusters of the kubeconfig, the worst first
  kubectl etcd status --all-contexts

  # When the API server is down
  kubectl etcd status --ssh root@node0,root@node1,root@node2

  # The same without SSH, as root on a control plane node
  kubectl etcd status --on-node

  # Without Kubernetes
  kubectl etcd status --endpoints https://10.0.0.1:2379 --cacert ca.crt --cert client.crt --key client.key

  # For scripts: exit code 3 on a warning
  kubectl etcd status --fail-on warning -o jsonpath='{.items[*].verdict.level}'`

const statusLong = `Shows every etcd member, what is wrong, and how to fix it.

It changes nothing and needs no client certificate: etcdctl in the members' pods answers. With a
certificate (--cacert, --cert, --key, the ETCDCTL_ variables or a Secret) the latency is measured, too.
Where etcd has no pods, it asks to start some. ETCDCTL_ENDPOINTS is ignored; use --endpoints.

"healthy" needs a read through each API server that can be reached. If something fails, status shows
what stands out: the paths between the parts, what differs between the nodes, what has changed, and
the warnings in the logs of the last hour. -o wide shows all of that.

Where etcd is hidden, as on EKS, GKE and AKS, it shows the database's size and the recording for undo.

To bring back a deleted object, use kubectl etcd undelete TYPE/NAME.

A certificate that expires within 30 days is a warning, within 7 days critical. A backup that is
late, stopped, hung or damaged is a warning. With --fail-on warning, so is finding none: add
--skip-backup if yours can't be seen from the cluster.

With --on-node the API server is not needed: the members are found through the files on the node
(not on Talos). That node's disk, addresses and certificates are checked too, and etcd's log if it
is down. --ssh does that on all nodes, with a temporary copy of this program, and gives one verdict.

--all-contexts asks all clusters side by side, starts no pod, and asks no question. An API server
that refuses the login or doesn't answer within --timeout is critical, and a cluster that can't be
asked for another reason is a warning. A managed cluster is only a row. If no cluster could be
asked, the exit code is 3.

In -o json durations are seconds, and sizes are bytes.`

// statusOptions are the options of "kubectl etcd status".
type statusOptions struct {
	cli.Target
	allContexts bool
	watch       bool
	interval    time.Duration
	failOn      string
	skipBackup  bool
	ssh         cli.SSHHosts

	surveys []collect.Survey // one for each cluster
}

// NewStatusCommand builds "kubectl etcd status".
func NewStatusCommand(s *cli.Session) *cobra.Command {
	o := &statusOptions{Target: cli.NewTarget(s)}
	c := &cobra.Command{
		Use:     "status [CLUSTER]",
		Short:   "Show whether etcd is healthy, and how to fix it",
		Long:    statusLong,
		Example: statusExample,
		Args:    cobra.MaximumNArgs(1),
		RunE:    cli.Run(o.complete, o.run),
	}
	c.Flags().BoolVar(&o.allContexts, "all-contexts", false, "show a row for each context of the kubeconfig, the worst first")
	c.Flags().BoolVarP(&o.watch, "watch", "w", false, "refresh until stopped")
	c.Flags().DurationVar(&o.interval, "interval", 2*time.Second, "with --watch: `TIME` between refreshes")
	c.Flags().StringVar(&o.failOn, "fail-on", string(etcd.LevelCritical), "exit with code 3 from this `SEVERITY` on: warning, critical, never")
	c.Flags().BoolVar(&o.skipBackup, "skip-backup", false, "leave the backup out of the verdict, for example if a node's cron job takes it")
	o.ssh.AddFlag(c.Flags())
	o.AddFlags(c.Flags())
	declareStatus(s, c)
	return c
}

func (o *statusOptions) complete(args []string) error {
	if err := o.Complete(args); err != nil {
		return err
	}
	switch o.failOn {
	case string(etcd.LevelWarning), string(etcd.LevelCritical), "never":
	default:
		return cli.RunThis(cli.Usagef("--fail-on %q is not valid: use warning, critical or never", o.failOn), rerun.Set("--fail-on", rerun.Choice))
	}
	if o.interval <= 0 {
		return cli.RunThis(cli.Usagef("--interval must be more than 0"), rerun.Set("--interval", rerun.Duration))
	}
	return cmp.Or(o.checkAllContexts(), checkSSH(&o.Target, o.ssh))
}

func (o *statusOptions) run(ctx context.Context) (err error) {
	if o.allContexts {
		return o.runAllContexts(ctx)
	}
	if len(o.ssh) > 0 {
		return o.runBySSH(ctx)
	}
	reached, err := o.Connect(ctx)
	if missing := hiddenBy(&o.Target, err); missing != nil {
		return o.runHidden(ctx, missing)
	}
	if err != nil {
		return o.WithUndo(err)
	}
	defer func() { err = errors.Join(err, connect.Close(reached)) }()
	if o.watch {
		return o.repeat(ctx, func() ([]clusterStatus, error) { return o.observe(ctx, reached) })
	}
	o.Stepf("asking the members")
	clusters, err := o.observe(ctx, reached)
	if err != nil {
		return err
	}
	o.noteDeletion(ctx, reached)
	if err := o.print(clusters, false); err != nil {
		return err
	}
	for _, c := range clusters {
		o.Hint(o.waysToReach(c)...)
	}
	return o.verdict(clusters)
}

func (o *statusOptions) runBySSH(ctx context.Context) error {
	nodes := &visitor{Target: &o.Target, hosts: o.ssh}
	defer nodes.close(ctx)
	if err := nodes.open(ctx); err != nil {
		return err
	}
	observe := func() (clusters []clusterStatus, err error) {
		seen, err := nodes.observe(ctx, nodeRequest{})
		for _, c := range seen {
			clusters = append(clusters, o.judge(c, nodes.backups(c), nil))
		}
		return clusters, err
	}
	if o.watch {
		return o.repeat(ctx, observe)
	}
	clusters, err := observe()
	if err != nil {
		return err
	}
	return cmp.Or(o.print(clusters, false), o.verdict(clusters))
}

// repeat shows the status again and again, until ctx ends.
func (o *statusOptions) repeat(ctx context.Context, observe func() ([]clusterStatus, error)) error {
	tick := time.NewTicker(o.interval)
	defer tick.Stop()
	for {
		clusters, err := observe()
		if ctx.Err() != nil {
			return cli.ExitWith(cli.ExitInterrupted)
		}
		if err != nil {
			return err
		}
		if err := o.print(clusters, true); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return cli.ExitWith(cli.ExitInterrupted)
		case <-tick.C:
		}
	}
}

func (o *statusOptions) print(clusters []clusterStatus, watching bool) error {
	list := cli.ListOf("ClusterStatus", clusters, func(c clusterStatus) string { return strings.Trim(c.Context+"/"+c.Cluster, "/") })
	return o.Print(list, func(s *render.Screen) {
		var at string
		if watching {
			s.Redraw()
			at = s.When(time.Now())
		}
		if o.allContexts {
			s.Header(at)
			viewContexts(s, clusters)
			return
		}
		viewStatus(s, clusters, at)
	})
}

// waysToReach returns the next steps if no member of a cluster could be asked, unless the fix already has them. The rows
// show the errors, which usually share one cause.
func (o *statusOptions) waysToReach(c clusterStatus) []string {
	at := slices.IndexFunc(c.Members, func(m etcd.MemberView) bool { return m.Err != nil })
	fixFitsCause := c.Way == connect.OnNode && len(c.Verdict.Reasons) > 0
	if at < 0 || c.answers() > 0 || fixFitsCause {
		return nil
	}
	one := *o.Session // explain stores hint flags
	one.HintFlags = o.HintFlagsFor(discover.Cluster{Namespace: c.Namespace, Name: c.Cluster})
	ways := one.Explain(c.Members[at].Err, cli.CommandName+" status").Hints
	if len(ways) == 0 && c.Way != connect.OnNode {
		ways = []string{hint.LookOnNode.String()} // this works whatever the cause is
	}
	fix := command.Parts(c.Verdict.Fix.String())
	return slices.DeleteFunc(ways, func(way string) bool {
		first, _, _ := strings.Cut(way, "\n")
		return slices.ContainsFunc(command.Parts(first), func(p command.Part) bool { return p.Command && slices.Contains(fix, p) })
	})
}

// verdict returns exit code 3 if a cluster has problems at or above --fail-on.
func (o *statusOptions) verdict(clusters []clusterStatus) error {
	for _, c := range clusters {
		level := c.level()
		if o.failOn != "never" && (level == etcd.LevelCritical || level == etcd.LevelWarning && o.failOn == string(etcd.LevelWarning)) {
			return cli.ExitWith(cli.ExitFindings)
		}
	}
	return nil
}

package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/robfig/cron/v3"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// forwardedFlags are the flags of defrag that the CronJob passes on, and how each is checked.
var forwardedFlags = []struct {
	name, usage string
	check       func(string) error
}{
	{"min-free", "free `SPACE` in the file from which on a member needs it, such as 1GiB", isBytes},
	{"min-fragmentation", "free `SHARE` of the file from which on a member needs it, such as 30%", isShare},
	{"min-quota-usage", "`SHARE` of the quota from which on a database counts as nearly full, such as 70%", isShare},
	{"disk-speed", "`SPEED` of the disks per second, such as 200MiB", isBytes},
	{"settle", "`TIME` to wait between members, such as 1m", isDuration},
}

// agentDefrag are the flags of "kubectl etcd agent install --defrag" and "manifest --defrag".
type agentDefrag struct {
	defrag   bool
	schedule string
	values   map[string]*string // by flag
}

func (d *agentDefrag) addDefrag(flags *pflag.FlagSet, usage string) {
	flags.BoolVar(&d.defrag, "defrag", false, usage)
	flags.StringVar(&d.schedule, "schedule", "17 3 * * 0", "with --defrag: `CRON` schedule, in the time zone of the controller-manager")
	d.values = map[string]*string{}
	for _, f := range forwardedFlags {
		d.values[f.name] = flags.String(f.name, "", "with --defrag: "+f.usage)
	}
}

// runDefrag prints the CronJob.
func (o *agentOptions) runDefrag(ctx context.Context, flags *pflag.FlagSet, args []string) error {
	if err := o.completeDefrag(flags, args); err != nil {
		return err
	}
	cluster, k, err := agentsCluster(ctx, &o.Target)
	if err != nil {
		return err
	}
	if err := o.checkClusterUID(ctx, k); err != nil {
		return err
	}
	if err := refuseOwnedDefrag(cluster); err != nil {
		return err
	}
	files, _ := agent.SharedCertificate(cluster, o.node)
	if files == nil {
		return command.WithHint(fmt.Errorf("no client certificate of etcd %s is known on its nodes", cluster.Name),
			"run it elsewhere on a schedule: %s", command.New(command.Nothing, "defrag", "--auto", "--yes",
				"--endpoints", "URL,URL", "--cacert", "FILE", "--cert", "FILE", "--key", "FILE"))
	}
	return o.printManifest(agent.Defragmentation(agent.Options{
		Namespace: o.space, Name: o.name, Image: o.image, CA: files.CA, Cert: files.Cert, Key: files.Key, Node: o.node, Nodes: o.readNodes(ctx, cluster, k),
		Args: o.defragArgs(flags, cluster),
	}, o.schedule))
}

func refuseOwnedDefrag(cluster discover.Cluster) error {
	if owner := cluster.Owner; owner.Managed && !distro.Of(cluster.Distro).AllowsUpkeep() {
		return command.WithHint(fmt.Errorf("%s manages etcd %q: use its own procedure to defragment it", owner.Kind, cluster.Name),
			"%s", cmp.Or(owner.Upkeep, owner.Advice))
	}
	return nil
}

// defragArgs returns the arguments of the CronJob's defrag.
func (d *agentDefrag) defragArgs(flags *pflag.FlagSet, cluster discover.Cluster) []string {
	return slices.Concat([]string{"--auto", "--endpoints", endpointsOf(cluster), "--all-members"}, d.args(flags), maxPauseArgs(cluster))
}

func (o *agentOptions) completeDefrag(flags *pflag.FlagSet, args []string) error {
	if err := o.Target.Complete(args); err != nil { // not that of backup
		return err
	}
	if o.Location != "" {
		return cli.AgainWithout(cli.Usagef("--defrag and --archive can't be combined: run the command twice, once with each of them"), "--archive")
	}
	if !flags.Changed("agent-name") {
		o.name = "kubectl-etcd-defrag"
	}
	return o.checkDefrag(flags)
}

// checkDefrag checks the schedule and the forwarded flags.
func (d *agentDefrag) checkDefrag(flags *pflag.FlagSet) error {
	if _, err := cron.ParseStandard(d.schedule); err != nil {
		return cli.Usagef("--schedule %q is not a cron schedule: %w", d.schedule, err).Hint("run this: %s", rerun.Set("--schedule", rerun.Schedule))
	}
	for _, f := range forwardedFlags {
		if !flags.Changed(f.name) {
			continue
		}
		if err := f.check(*d.values[f.name]); err != nil {
			return cli.AgainWithout(cli.Usagef("--%s %w", f.name, err), "--"+f.name)
		}
	}
	return nil
}

func isBytes(text string) error {
	_, err := input.ParseBytes(text)
	return err
}

func isShare(text string) error {
	_, err := input.ParseShare(text)
	return err
}

func isDuration(text string) error {
	d, err := input.ParseDuration(text)
	if err == nil && d < 0 {
		err = fmt.Errorf("%q is less than 0", text)
	}
	return err
}

// maxPauseArgs returns the longest pause that the liveness probes of all members allow. The pod has no
// permission to look it up.
func maxPauseArgs(c discover.Cluster) []string {
	least := time.Duration(0)
	for _, pod := range c.Pods {
		if pod.Liveness > 0 && (least == 0 || pod.Liveness < least) {
			least = pod.Liveness
		}
	}
	if least == 0 {
		return nil
	}
	return []string{"--max-pause", (least / 2).String()}
}

// args returns the forwarded flags that were given.
func (d *agentDefrag) args(flags *pflag.FlagSet) (args []string) {
	for _, f := range forwardedFlags {
		if flags.Changed(f.name) {
			args = append(args, "--"+f.name, *d.values[f.name])
		}
	}
	return args
}

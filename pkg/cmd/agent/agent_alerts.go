package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// runAlerts prints the alert rules. What the flags leave out is taken from the installed agents, because rules with another
// archive's name would select no metrics.
func (o *manifestOptions) runAlerts(ctx context.Context, args []string) error {
	if err := o.Target.Complete(args); err != nil { // not that of backup
		return err
	}
	if err := cmp.Or(o.CompleteSchedule(), checkDaemonFlags(o.port, o.proveEvery)); err != nil {
		return err
	}
	cluster, k, err := agentsCluster(ctx, &o.Target)
	if err != nil {
		return err
	}
	if err := o.checkClusterUID(ctx, k); err != nil {
		return err
	}
	installed, _, _, err := o.installedAgent(ctx, cluster, k)
	if err != nil {
		return fmt.Errorf("read the settings of the installed agents, which the rules depend on: %w", err)
	}
	if installed != nil && !collect.AgentsEtcd(cluster).HasAgent(*installed) { // the DaemonSet with the default name is the main etcd's
		return cli.Usagef("the agent %s/%s backs up another etcd", o.space, o.name).Hint("name this etcd's: %s", rerun.Set("--agent-name", rerun.Agent))
	}
	if err := o.takeAlertSettings(installed); err != nil {
		return err
	}
	id, _, err := o.ArchiveIdentity(ctx, cluster.Name, k)
	if err != nil {
		return err
	}
	if err := id.Validate(); err != nil {
		return cli.BadArchiveName(err)
	}
	return o.printAlerts(agent.Alerts{Namespace: o.space, Name: o.name, Archive: id, Every: o.Every, ProveEvery: o.proveEvery})
}

// takeAlertSettings fills in what the rules depend on. installed is nil if there are no agents yet.
func (o *agentOptions) takeAlertSettings(installed *corev1.PodSpec) error {
	if installed == nil {
		o.Warn(warning.Note(warning.Next, "no agent is installed. Give it --metrics, and the same --archive-name, --every and --prove-every as here"))
		return nil
	}
	for _, name := range []string{"--archive-name", "--archive-etcd", "--every", "--prove-every"} {
		if err := o.keepFlag(*installed, name); err != nil {
			return err
		}
	}
	if agent.Flag(*installed, "--metrics") == "" {
		o.Warn(warning.Advisory(warning.Next, "the agents serve no metrics, which the alerts need; turn them on: %s",
			command.New(command.Kubernetes, "agent", "install", "--metrics", ":9979")))
	}
	return nil
}

func (o *manifestOptions) printAlerts(alerts agent.Alerts) error {
	if !o.ruleFile {
		rule, err := alerts.PrometheusRule()
		if err != nil {
			return err
		}
		return o.printManifest([]runtime.Object{rule})
	}
	text := alerts.RuleFile()
	if o.Output == "json" {
		converted, err := input.YAMLToJSON([]byte(text))
		if err != nil {
			return fmt.Errorf("print the rules: %w", err)
		}
		text = string(converted) + "\n"
	}
	_, err := io.WriteString(render.Raw(o.Stdout()), text)
	return err
}

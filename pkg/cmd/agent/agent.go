package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	backupcmd "github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const agentExample = `  # Back up continuously into a bucket, with the keys in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
  kubectl etcd agent install s3://bucket/etcd

  # Who writes, how far is the backup, and when was it proven?
  kubectl etcd agent status`

const agentLong = `The agent backs up etcd from inside the cluster: a full backup every 30 minutes, and each change
within 10 seconds. On kubeadm's clusters it also stores the nodes' keys and manifests, with which
the cluster can be rebuilt.

Each control plane node has an agent. One of them writes, and another takes over if it stops. They
have no permissions in Kubernetes, and know only the public key of the archive.

Where etcd is hidden, as on EKS, GKE and AKS, --through-api installs one pod that records all objects
through the API server instead. That is for undo, and no backup of etcd.`

const agentName = "kubectl-etcd-agent"

// agentOptions describe an agent, for "kubectl etcd agent install" and "manifest".
type agentOptions struct {
	backupcmd.Options
	agentDefrag
	image, name, space, envFrom, signFrom string
	serviceAccount, node, heartbeatFrom   string
	port                                  int
	proveEvery                            time.Duration
	force                                 bool
	files                                 agentFiles
	keys                                  keyChange
	flags                                 *pflag.FlagSet

	place         store.Location
	installedUID  string                 // the --cluster-uid of the installed agents
	recorder      corev1.PodTemplateSpec // with --through-api, the installed agent's; empty if there is none
	leavesOutAnew bool                   // --leave-out has backupcmd.NoTypes
}

// NewAgentCommand builds "kubectl etcd agent".
func NewAgentCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use: "agent", Short: "Back up continuously from inside the cluster", Long: agentLong, Example: agentExample,
		Args: cli.OnlyCommands, RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newAgentInstallCommand(s), newAgentStatusCommand(s), newAgentUninstallCommand(s), newAgentManifestCommand(s),
		newAgentSignKeyCommand(s), newAgentRunCommand(s))
	return c
}

func newAgentOptions(s *cli.Session) agentOptions {
	return agentOptions{Options: backupcmd.Options{Target: cli.NewTarget(s), AbortAtQuota: "90%", Now: time.Now}}
}

// addAgentFlags adds the flags that install and manifest share, besides those of the backup.
func (o *agentOptions) addAgentFlags(flags *pflag.FlagSet) {
	o.flags = flags
	o.addAgentName(flags)
	o.AddKeysCheck(flags)
	o.AddRecording(flags)
	flags.StringVar(&o.envFrom, "env-from", "", "`SECRET` with the object store's credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	flags.StringVar(&o.serviceAccount, "service-account", "", "`NAME` of a service account whose workload identity may use the object store")
	flags.StringVar(&o.signFrom, "sign-key-from", "", "`SECRET` with your own key to sign backups with, in its field sign-key")
	flags.StringVar(&o.heartbeatFrom, "heartbeat-from", "", "`SECRET` with the heartbeat's URL, in its field url")
	flags.StringVar(&o.node, "node", "", "run the agent only on this control plane `NODE`")
	addDaemonFlags(flags, &o.port, &o.proveEvery)
	o.files.addFlags(flags)
}

// addBackupFlags adds the flags of backup --follow, except for some.
func (o *agentOptions) addBackupFlags(flags *pflag.FlagSet, except ...string) {
	all := pflag.NewFlagSet("backup", pflag.ContinueOnError)
	o.AddArchiveFlags(all)
	all.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(except, f.Name) {
			f.Usage = strings.TrimPrefix(f.Usage, "with --follow: ")
			flags.AddFlag(f)
		}
	})
}

func (o *agentOptions) addAgentName(flags *pflag.FlagSet) {
	flags.StringVar(&o.name, "agent-name", agentName, "`NAME` of the agents' DaemonSet; with --through-api, the default is "+agent.RecorderName)
	flags.StringVar(&o.space, "agent-namespace", "kube-system", "`NAMESPACE` of the agents; with --through-api, the default is "+agent.RecorderNamespace)
}

// addDaemonFlags adds the flags that only a running agent has.
func addDaemonFlags(flags *pflag.FlagSet, port *int, proveEvery *time.Duration) {
	flags.IntVar(port, "agent-port", agent.DefaultPort, "`PORT` on each node's loopback address at which its agent answers")
	flags.DurationVar(proveEvery, "prove-every", 24*time.Hour, "`TIME` between the proofs that the backup can be restored; 0 for none")
}

// checkDaemonFlags checks the values of addDaemonFlags.
func checkDaemonFlags(port int, proveEvery time.Duration) error {
	switch {
	case port < 1 || port > 65535:
		return cli.AgainWithout(cli.Usagef("--agent-port %d is not a port: use 1 to 65535, or leave it out", port), "--agent-port", "--yes")
	case proveEvery != 0 && proveEvery < backupcmd.MinEvery:
		return cli.Usagef("--prove-every %s is too short, because a proof reads the whole database: use at least %s, or 0 for none", proveEvery, backupcmd.MinEvery).Hint(
			"run this: %s", rerun.Set("--prove-every", rerun.Duration))
	}
	return nil
}

// completeAgent checks the flags for the backup.
func (o *agentOptions) completeAgent() error {
	if o.Take(o.Getenv); o.Location == "" {
		return cli.Usagef("--archive is missing: say where to store the backups").Hint("run this: %s", rerun.Set("--archive", rerun.Location))
	}
	if err := o.parsePlace(command.Textf("run this: %s", rerun.Set("--archive", rerun.Location).Without(o.Location))); err != nil {
		return err
	}
	if _, err := metricsPort(o.Metrics); err != nil {
		return err
	}
	if err := o.checkRecorder(); err != nil {
		return err
	}
	if err := o.CompleteSchedule(); err != nil {
		return err
	}
	o.dropEndedRules()
	if err := o.files.check(); err != nil {
		return err
	}
	return checkDaemonFlags(o.port, o.proveEvery)
}

// parsePlace checks that agents can write to the location. fix is the hint for a wrong folder.
func (o *agentOptions) parsePlace(fix command.Text) (err error) {
	o.place, err = store.ParseWritable(o.Location)
	if err != nil {
		return err
	}
	folder := o.place.Folder()
	belowRoot := path.IsAbs(folder) && path.Clean(folder) != "/"
	if folder != "" && !o.ThroughAPI && !belowRoot {
		return cli.Usagef("%s is a folder on the nodes: use an absolute path below /, such as /mnt/backups", folder).Hints(fix)
	}
	return nil
}

// metricsPort returns the port of --metrics, or 0 without that flag.
func metricsPort(address string) (int, error) {
	if address == "" {
		return 0, nil
	}
	_, text, _ := net.SplitHostPort(address) // then text is empty
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || port == 0 {
		return 0, cli.Usagef("--metrics %q is not an address with a port, such as :9979", address).Hint("run this: %s", rerun.Set("--metrics", rerun.Address))
	}
	return int(port), nil
}

// options returns the description of the agents of a cluster.
func (o *agentOptions) options(ctx context.Context, cluster discover.Cluster, k *connect.Kubernetes) (agent.Options, store.ArchiveID, error) {
	id, uid, err := o.ArchiveIdentity(ctx, cluster.Name, k)
	if err != nil {
		return agent.Options{}, id, err
	}
	if err := id.Validate(); err != nil {
		return agent.Options{}, id, cli.BadArchiveName(err)
	}
	ca, err := source.ReadCA(o.CAFile)
	if err != nil {
		return agent.Options{}, id, err
	}
	if err := o.checkOwnSignKey(); err != nil {
		return agent.Options{}, id, err
	}
	metrics, _ := metricsPort(o.Metrics) // checked before
	options := agent.Options{
		Namespace: o.space, Name: o.name, Image: o.image, EnvFrom: o.envFrom, SignKey: o.signFrom, ServiceAccount: o.serviceAccount,
		Port: o.port, MetricsPort: metrics, StoreCA: agent.Certificates(ca),
	}
	uid = cmp.Or(uid, o.installedUID)
	if o.ThroughAPI {
		options, err = o.recorderOptions(ctx, options, id, uid)
		return options, id, err
	}
	if nodes := collect.AgentsEtcd(cluster).Nodes; o.node != "" && len(nodes) > 0 && !slices.Contains(nodes, o.node) {
		return agent.Options{}, id, cli.Usagef("--node %s has no %s", o.node, neighbour(cluster, "etcd "+cluster.Name)).Hint(
			"choose one of %s: %s", strings.Join(nodes, ", "), rerun.Set("--node", rerun.Node))
	}
	files, _ := agent.SharedCertificate(cluster, o.node)
	if files == nil {
		return agent.Options{}, id, command.WithHint(fmt.Errorf("no client certificate of etcd %s is known on its nodes", cluster.Name),
			"run the backup elsewhere: %s", command.New(command.Archive, "backup", "--follow", "--recipient", "KEY", "--keep-within", "48h",
				"--endpoints", "URL,URL", "--cacert", "FILE", "--cert", "FILE", "--key", "FILE"))
	}
	options.CA, options.Cert, options.Key = files.CA, files.Cert, files.Key
	options.Folder, options.Node, options.Nodes, options.NodeFiles = o.place.Folder(), o.node, o.readNodes(ctx, cluster, k), o.files.mounts
	options.Args = o.args(cluster, id.Name, id.Etcd, uid)
	return options, id, nil
}

// agentsCluster returns the one etcd that the flags name, and shows what could not be read: a member that was not
// found would get no agent.
func agentsCluster(ctx context.Context, t *cli.Target) (discover.Cluster, *connect.Kubernetes, error) {
	k, err := find(ctx, t)
	if err != nil {
		return discover.Cluster{}, nil, err
	}
	cluster, err := k.One()
	if err != nil {
		return discover.Cluster{}, nil, err
	}
	for _, note := range k.Notes {
		t.Warn(warning.Note(warning.State, "%s", note))
	}
	return cluster, k, nil
}

// find is Target.Find, with the distribution's own way for those on which the agent can't run.
func find(ctx context.Context, t *cli.Target) (*connect.Kubernetes, error) {
	k, err := t.Find(ctx)
	if absent, ok := errors.AsType[*discover.NotFoundError](err); ok {
		if instead := distro.Of(absent.Distro).InsteadOfAgent(); !instead.IsZero() {
			return nil, &discover.NotFoundError{Reason: absent.Reason + ", and the agent can't run there", Instead: instead, Hidden: absent.Hidden}
		}
	}
	return k, err
}

// neighbour returns what a node must run to get an agent. name is how the sentence calls the etcd.
func neighbour(c discover.Cluster, name string) string {
	if distro.Of(c.Distro).Plain() {
		return "API server that uses " + name
	}
	return "member of " + name
}

// usualPort returns the port of an etcd's agents. status --on-node relies on the main one's.
func usualPort(c discover.Cluster) int {
	if c.Name == "main" || c.Name == store.RecordingFolder {
		return agent.DefaultPort
	}
	return agent.DefaultPort - 1
}

// args returns the arguments of the backup, which runs without Kubernetes.
func (o *agentOptions) args(c discover.Cluster, name, etcdName, uid string) []string {
	own := []string{"--endpoints", endpointsOf(c), "--archive-etcd", etcdName, "--prove-every", deadline.Setting.Format(o.proveEvery)}
	return slices.Concat(own, o.archiveArgs(name, uid), o.files.args())
}

// archiveArgs returns the arguments that any agent has.
func (o *agentOptions) archiveArgs(name, uid string) []string {
	_, place := agent.StoreProfile(o.place) // a pod has none
	args := []string{"--archive", place.Text(), "--archive-name", name}
	if uid != "" {
		args = append(args, "--cluster-uid", uid)
	}
	args = append(args, "--every", deadline.Setting.Format(o.Every), "--flush", deadline.Setting.Format(o.Flush), "--spool-max", o.SpoolMax, "--rate", o.Rate)
	for _, key := range keysOf(o.Recipients) {
		args = append(args, "--recipient", key)
	}
	if o.NoEncryption {
		args = append(args, "--no-encryption")
	}
	if o.Metrics != "" {
		args = append(args, "--metrics", o.Metrics)
	}
	return slices.Concat(args, o.Keep.Args(), o.recordArgs())
}

// endpointsOf returns the URLs at which an agent's pod reaches etcd.
func endpointsOf(c discover.Cluster) string {
	if distro.Of(c.Distro).Plain() {
		return agent.ClientURLs(c.Pods)
	}
	urls, _ := agent.MemberEndpoints(c.Pods)
	return urls
}

// readNodes returns the nodes for the pods, and says where a later change of the members needs new pods.
func (o *agentOptions) readNodes(ctx context.Context, c discover.Cluster, k *connect.Kubernetes) agent.Placement {
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	nodes, err := agent.ReadPlacement(ctx, k.Client.CoreV1(), c)
	if err != nil {
		o.Warn(warning.Advisory(warning.Cost, "it is not known whether a control plane node must be left out, or gets replaced at an upgrade: %s",
			collect.WhyNot("nodes", err)))
	}
	files, unlike := agent.SharedCertificate(c, o.node)
	if len(unlike) > 0 {
		o.Warn(warning.Advisory(warning.Cost, "all agents use the certificate %s, so the nodes that have it elsewhere are left out: %s",
			files.Cert, strings.Join(unlike, ", ")))
	}
	plain := distro.Of(c.Distro).Plain()
	switch others := slices.DeleteFunc(slices.Clone(nodes.Except), func(node string) bool { return slices.Contains(unlike, node) }); {
	case len(others) == 0 || o.node != "":
	case plain:
		o.Warn(warning.Note(warning.Cost, "control plane nodes without an API server are left out: %s. Run this again if one gets an API server",
			strings.Join(others, ", ")))
	default:
		o.Warn(warning.Note(warning.Cost, "control plane nodes without a member of etcd are left out: %s. Run this again if one gets a member",
			strings.Join(others, ", ")))
	}
	for _, pod := range agent.Hosts(c) {
		if agent.LacksRole(c, pod) && o.node == "" {
			o.Warn(warning.Note(warning.Cost, "%s is left out, because it has none of the roles control-plane, master and etcd", pod.Node))
		}
	}
	if _, own := agent.MemberEndpoints(c.Pods); !own && !plain {
		o.Warn(warning.Note(warning.Cost, "the members have no loopback address in common, so the pods get each member's address. Run this again if one changes"))
	}
	return nodes
}

package agent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const manifestExample = `  # Back up continuously into an object store, after agent sign-key; then apply the file
  kubectl etcd agent manifest --archive s3://bucket/etcd --env-from etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml

  # Defragment on Sundays at 3:17, if a member needs it
  kubectl etcd agent manifest --defrag --schedule "17 3 * * 0" --image IMAGE > defrag.yaml

  # Back up into a folder that is mounted on a node
  kubectl etcd agent manifest --archive /mnt/etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml`

const manifestLong = `Prints the YAML of the agents' DaemonSet, for GitOps. It is what agent install applies, but it needs
an image, and nothing is tried or read back. Rules and keys add to those of the installed agents.
If the archive changes and you name recipients, only those are used.

The agents sign with the key in a Secret, which agent sign-key creates. The YAML has only its name
and the public key. To do without signatures, add --sign=false.

A folder as archive must exist on the nodes. It ties the agent to one node, unless you say with
--shared-folder that all control plane nodes have mounted the same storage there.

With --through-api the output is the Deployment and the role of the agent that records objects.

With --defrag the output is a CronJob, by default named kubectl-etcd-defrag, that runs defrag --auto
on a schedule. Most runs find nothing to do.

With --alerts the output is the chart's alerts as a PrometheusRule, for the installed agents.`

// manifestOptions are the options of "kubectl etcd agent manifest".
type manifestOptions struct {
	agentOptions
	sharedFolder, alerts, ruleFile bool
	sign                           bool
	writer                         string // the public key of the signing key
}

func newAgentManifestCommand(s *cli.Session) *cobra.Command {
	o := &manifestOptions{agentOptions: newAgentOptions(s)}
	c := &cobra.Command{
		Use: "manifest [CLUSTER]", Short: "Print the YAML of the backup agent", Long: manifestLong, Example: manifestExample,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if o.alerts {
				return o.runAlerts(c.Context(), args)
			}
			if o.image == "" {
				return o.imageMissing()
			}
			if o.defrag {
				return o.runDefrag(c.Context(), c.Flags(), args)
			}
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context(), c.Flags().Changed("agent-port"))
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.image, "image", o.ReleaseImage, "container `IMAGE` that contains kubectl-etcd")
	flags.BoolVar(&o.sharedFolder, "shared-folder", false, "run an agent on each node, because all share the archive's folder")
	flags.BoolVar(&o.alerts, "alerts", false, "print the alert rules for Prometheus, instead of the backup agent")
	flags.BoolVar(&o.ruleFile, "rule-file", false, "with --alerts: print a plain rule file, for a Prometheus without the operator")
	flags.BoolVar(&o.sign, "sign", true, "sign the backups; without signatures, whoever can write to the store can forge one")
	flags.StringVar(&o.writer, "trusted-writer", "", "public `KEY` of the signing key, if its Secret can't be read from here")
	o.addAgentFlags(flags)
	o.addDefrag(flags, "print a CronJob that defragments etcd, instead of the backup agent")
	o.addBackupFlags(flags, "dry-run", "scratch-dir")
	flags.Lookup("follow").Hidden = true // an agent always follows
	flags.Lookup(cli.HeartbeatFlag).Usage = "only `off`, to end the heartbeat; a manifest takes the URL with --heartbeat-from"
	o.AddSomeFlags(flags, findFlags)
	declareManifest(s, c)
	return c
}

func (o *agentOptions) imageMissing() error {
	var others []command.Text
	if !o.ThroughAPI {
		others = append(others, command.Textf("or install the agent without an image: %s", cli.InstallAgent))
	}
	return cli.Usagef("--image is missing: build the image with make image in this program's source, and push it to your registry").Hints(
		command.Textf("run this: %s", rerun.Set("--image", rerun.Image)), others...)
}

func (o *manifestOptions) complete(args []string) (err error) {
	if args, err = cli.TakePlace(args, &o.Location, &o.Location); err != nil {
		return err
	}
	if err := o.Target.Complete(args); err != nil { // not that of backup
		return err
	}
	if err := o.completeHeartbeat(); err != nil {
		return err
	}
	if err := o.refuseHeartbeatURL(); err != nil {
		return err
	}
	if err := o.checkSigningFlags(); err != nil {
		return err
	}
	if err := o.completeAgent(); err != nil {
		return err
	}
	quiet := *o.Session
	quiet.ErrOut = io.Discard // the installed agents may add keys
	_, err = quiet.WriterKeys(o.ArchiveFlags, nil)
	return err
}

func (o *manifestOptions) run(ctx context.Context, portGiven bool) error {
	cluster, k, err := o.findCluster(ctx)
	if err != nil {
		return err
	}
	if err := o.checkClusterUID(ctx, k); err != nil {
		return err
	}
	if !portGiven {
		o.port = usualPort(cluster)
	}
	installed, node, replaced, err := o.installedAgent(ctx, cluster, k)
	if err != nil {
		if err := o.withoutInstalled(cluster, err); err != nil {
			return err
		}
	}
	if err := o.keepProtection(replaced.Spec); err != nil {
		return err
	}
	if err := o.completeFiles(ctx, cluster, k, installed); err != nil {
		return err
	}
	if o.files.on() {
		o.Warn(warning.Note(warning.Cost, "the agents store the keys and manifests that a rebuild needs: %s", o.files.price()))
	}
	if keep := toKeep(cluster); keep != "" {
		o.Warn(warning.Note(warning.Next, "%s", keep))
	}
	options, id, err := o.options(ctx, cluster, k)
	if err != nil {
		return err
	}
	was := agent.OptionsOf(replaced.ObjectMeta, replaced.Spec)
	options.SignKey, options.Writer, err = o.findSignKey(ctx, k.Client.CoreV1(), id, replaced)
	if err != nil {
		return err
	}
	options.Heartbeat = o.heartbeatSecret(was.Heartbeat)
	if options.Folder != "" && options.Node == "" && !o.sharedFolder {
		options.Node = slices.DeleteFunc(collect.AgentsEtcd(cluster).Nodes, func(node string) bool { return slices.Contains(options.Nodes.Except, node) })[0]
		options.Node = cmp.Or(node, options.Node) // it has the archive
		o.Warn(warning.Advisory(warning.Cost, "the agent runs only on %s, and this folder is on the same node as etcd: "+
			"mount storage from another machine there on all nodes and add --shared-folder, or use --archive s3://BUCKET/PREFIX", options.Node))
	}
	if options.Folder != "" {
		o.Warn(warning.Note(warning.Next, "an agent starts only if the folder %s exists on its node: create it there", options.Folder))
	}
	if profile, _ := agent.StoreProfile(o.place); profile != "" {
		o.Warn(warning.Advisory(warning.Cost, "the agents don't get the profile %s: put its keys and its endpoint into the Secret of --env-from", profile))
	}
	var env map[string]string
	if o.envFrom != "" {
		env, err = agent.SecretEnv(ctx, k.Client.CoreV1(), o.space, o.envFrom)
		if err != nil && !apierrors.IsNotFound(err) && o.place.Endpoint() == "" { // it may be created later
			o.Warn(agent.ServiceUnknown(err))
		}
	}
	options.ClusterDNS, err = agent.IsService(ctx, k.Client.CoreV1(), agent.StoreHost(o.place, env), o.space)
	if err != nil {
		o.Warn(agent.ServiceUnknown(err))
	}
	if options.ClusterDNS {
		o.Warn(warning.Advisory(warning.Cost, agent.InClusterWarning))
	}
	if !o.ThroughAPI {
		return o.printManifest([]runtime.Object{agent.DaemonSet(options)})
	}
	o.Warn(warning.Note(warning.Cost, "the agent's role can read every Secret; --leave-out keeps types out of the archive"))
	// The manifest has no namespace, because deleting that would take the Secrets with it.
	if lacks, err := agent.LacksNamespace(ctx, k.Client.CoreV1(), o.space); lacks && err == nil {
		o.Warn(warning.Note(warning.Next, "create the namespace first: kubectl create namespace %s", command.Quote(o.space)))
	}
	return o.printManifest(agent.NewRecorder(options).Objects())
}

// keepProtection adds the rules and the keys of the agents that the manifest replaces. replaced is empty if there are none.
func (o *manifestOptions) keepProtection(replaced corev1.PodSpec) error {
	o.installedUID = agent.Flag(replaced, "--cluster-uid")
	o.signFrom = cmp.Or(o.signFrom, agent.OptionsOf(metav1.ObjectMeta{}, replaced).SignKey)
	if err := o.keepRecipients(replaced); err != nil {
		return err
	}
	if _, err := o.WriterKeys(o.ArchiveFlags, nil); err != nil {
		return err
	}
	return o.completeRules(replaced)
}

// installedAgent returns the pod of the installed agents, or nil, and their node if they have only one. After an error, both
// are what could be read. replaced is the pod of the DaemonSet with the manifest's name.
func (o *agentOptions) installedAgent(ctx context.Context, c discover.Cluster, k *connect.Kubernetes) (
	pod *corev1.PodSpec, node string, replaced corev1.PodTemplateSpec, err error,
) {
	if o.ThroughAPI {
		return nil, "", o.recorder, nil
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	pods, unlisted := collect.AgentsEtcd(c).Pods(ctx, k.Client.CoreV1())
	pods = collect.AgentsEtcd(c).Own(pods)
	if len(pods) > 0 {
		pod = &pods[0].Spec
	}
	if len(pods) == 1 {
		node = pod.NodeName
	}
	switch set, err := k.Apps.DaemonSets(o.space).Get(ctx, o.name, metav1.GetOptions{}); {
	case err == nil: // its pods may be older, or gone
		template := set.Spec.Template
		return &template.Spec, cmp.Or(agent.OptionsOf(template.ObjectMeta, template.Spec).Node, node), template, nil
	case !apierrors.IsNotFound(err):
		return pod, node, replaced, fmt.Errorf("read DaemonSet %s/%s: %w", o.space, o.name, err)
	case apierrors.IsForbidden(unlisted): // as for install, the rights for one namespace are enough
		return pod, node, replaced, nil
	}
	return pod, node, replaced, unlisted
}

// withoutInstalled refuses to guess the settings that a manifest takes from the installed agents. A wrong guess would upload the
// cluster's keys against the user's choice, or move the agent away from its archive.
func (o *manifestOptions) withoutInstalled(c discover.Cluster, cause error) error {
	var hints []command.Text
	if collect.HasNodeFiles(c) && !o.NoEncryption && o.files.wanted && o.files.given() == "" {
		hints = append(hints, command.Textf("say whether the agents store the nodes' keys (--store-node-files=false if not): %s", rerun.Add("--store-node-files")))
	}
	if o.place.Folder() != "" && o.node == "" && !o.sharedFolder {
		hints = append(hints, command.Textf("say which node has the archive: %s", rerun.Set("--node", rerun.Node)))
	}
	err := fmt.Errorf("it is not known whether agents are installed, so their settings may not be kept: %w", cause)
	if len(hints) > 0 {
		return command.WithHints(err, hints...)
	}
	o.Warn(warning.Advisory(warning.Detour, "%v", err))
	return nil
}

// checkClusterUID refuses a cluster that is not known to be the one of --cluster-uid.
func (o *agentOptions) checkClusterUID(ctx context.Context, k *connect.Kubernetes) error {
	wanted := o.Line().Value("cluster-uid")
	if wanted == "" {
		return nil
	}
	uid, err := k.UID(ctx)
	switch {
	case err != nil:
		return command.WithHint(fmt.Errorf("--cluster-uid can't be checked: read the namespace kube-system: %w", err),
			"use a kubeconfig that may get it; or, to do without the check: %s", rerun.Without("--cluster-uid"))
	case uid != wanted:
		return command.WithHint(fmt.Errorf("this is another cluster: its namespace kube-system has the UID %s, and --cluster-uid is %s", uid, wanted),
			"check the kubeconfig's context; to print the manifest for this cluster anyway: %s", rerun.Without("--cluster-uid"))
	}
	return nil
}

// printManifest prints objects as YAML, or as JSON with -o json. kubectl apply reads both.
func (o *agentOptions) printManifest(objects []runtime.Object) error {
	marshal, between := yaml.Marshal, "---\n"
	if o.Output == "json" {
		marshal, between = marshalJSON, ""
	}
	var out bytes.Buffer
	for i, object := range objects {
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(object)
		if err != nil {
			return fmt.Errorf("print manifest: %w", err)
		}
		delete(fields, "status")
		b, err := marshal(fields)
		if err != nil {
			return fmt.Errorf("print manifest: %w", err)
		}
		if i > 0 {
			out.WriteString(between)
		}
		out.Write(b)
	}
	_, err := render.Raw(o.Stdout()).Write(out.Bytes())
	return err
}

func marshalJSON(value any) ([]byte, error) {
	text, err := json.MarshalIndent(value, "", "    ")
	return append(text, '\n'), err
}

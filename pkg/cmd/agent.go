package cmd

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

const agentExample = `  # Back up continuously from a pod on a control plane node into an object store; then apply the file
  kubectl etcd agent manifest --archive s3://bucket/etcd --env-from etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml

  # Defragment on Sundays at 3:17, if a member needs it
  kubectl etcd agent manifest --defrag --schedule "17 3 * * 0" --image IMAGE > defrag.yaml

  # Back up into a folder that is mounted on the node
  kubectl etcd agent manifest --archive /mnt/etcd-archive --recipient age1… --keep-within 48h --image IMAGE > agent.yaml`

const agentLong = `Prints the YAML of a Deployment that backs up etcd continuously from a control plane node.

The pod runs kubectl etcd backup --follow. It reads three files of its node (a client certificate,
its key and the CA certificate) and has no permissions in Kubernetes. It knows only the public key of
the archive, so it can't read its own backups.

With --defrag the output is a CronJob that runs kubectl etcd defrag --auto on a schedule. Most runs
find nothing to do.

The YAML contains the addresses of the members. Print and apply it again after you add or move a
member. Until then the CronJob fails, because it can't reach every member.`

const agentName = "kubectl-etcd-agent"

// agentOptions are the options of "kubectl etcd agent manifest".
type agentOptions struct {
	backupOptions
	agentDefrag
	image, name, space, envFrom, signFrom string
}

// newAgentCommand builds "kubectl etcd agent".
func newAgentCommand(s *session) *cobra.Command {
	c := &cobra.Command{
		Use: "agent", Short: "Back up continuously from inside the cluster", Long: agentLong, Example: agentExample, GroupID: groupBackup,
		Args: onlyCommands, RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newAgentManifestCommand(s))
	return c
}

func newAgentManifestCommand(s *session) *cobra.Command {
	o := &agentOptions{backupOptions: backupOptions{target: newTarget(s)}}
	c := &cobra.Command{
		Use: "manifest [CLUSTER]", Short: "Print the YAML of the backup agent", Long: agentLong, Example: agentExample,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.follow = true
			if o.image == "" {
				return again(usagef("--image is missing: build the image with make image in this program's source, and push it to your registry"), "--image", "REGISTRY/kubectl-etcd:TAG")
			}
			if o.defrag {
				return o.runDefrag(c.Context(), c.Flags(), args)
			}
			if err := o.complete(args); err != nil {
				return err
			}
			if !o.toArchive() {
				return again(usagef("--archive is missing: say where to store the backups"), "--archive", "s3://BUCKET/PREFIX")
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	flags.StringVar(&o.image, "image", relayImage, "container `IMAGE` that contains kubectl-etcd")
	flags.StringVar(&o.name, "agent-name", agentName, "`NAME` of the Deployment (with --defrag, of the CronJob: default kubectl-etcd-defrag)")
	flags.StringVar(&o.space, "agent-namespace", "kube-system", "`NAMESPACE` of the Deployment or CronJob")
	o.addDefrag(flags)
	flags.StringVar(&o.envFrom, "env-from", "", "`SECRET` with the object store's credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	flags.StringVar(&o.signFrom, "sign-key-from", "", "`SECRET` with the key to sign backups with, in its field sign-key")
	o.abortAtQuota = "90%"
	o.addArchiveFlags(flags)
	o.addFlags(flags)
	return c
}

func (o *agentOptions) run(ctx context.Context) error {
	cluster, k, err := o.cluster(ctx)
	if err != nil {
		return err
	}
	id, uid, err := o.archiveIdentity(ctx, cluster.Name, k)
	if err != nil {
		return err
	}
	files := nodeFilesOf(cluster)
	if files == nil {
		return withHint(fmt.Errorf("no client certificate of etcd %s is known on its nodes", cluster.Name),
			"run the backup elsewhere: %s", command.New(command.Archive, "backup", "--follow", "--recipient", "KEY", "--keep-within", "48h",
				"--endpoints", "URL,URL", "--cacert", "FILE", "--cert", "FILE", "--key", "FILE"))
	}
	options := agent.Options{
		Namespace: o.space, Name: o.name, Image: o.image, EnvFrom: o.envFrom, SignKey: o.signFrom,
		CA: files.CA, Cert: files.Cert, Key: files.Key,
		Args: o.args(cluster, id.Name, id.Etcd, uid),
	}
	if !strings.Contains(o.location, "://") {
		if !filepath.IsAbs(o.location) {
			return again(usagef("--archive %s: use an absolute path for a folder on the node", o.location), "--archive", "/mnt/backups")
		}
		options.Folder = o.location
		o.notice("warning: this folder is on the same node as etcd: mount storage from another machine there, or use --archive s3://BUCKET/PREFIX")
	}
	if o.signKey != "" && o.signFrom == "" {
		o.notice("warning: the agent can't read %s, so backups are not signed; put the key into a Secret, then add --sign-key-from etcd-sign-key: kubectl create secret generic etcd-sign-key -n %s --from-file=sign-key=%s",
			o.signKey, command.Quote(o.space), command.Quote(o.signKey))
	}
	return o.printYAML(agent.Objects(options))
}

// cluster returns the one etcd that the flags name, and shows what could not be read: a member that was not
// found would be permanently missing from the manifest.
func (o *agentOptions) cluster(ctx context.Context) (discover.Cluster, *connect.Kubernetes, error) {
	k, err := o.find(ctx)
	if err != nil {
		return discover.Cluster{}, nil, err
	}
	cluster, err := k.One()
	if err != nil {
		return discover.Cluster{}, nil, err
	}
	for _, note := range k.Notes {
		o.notice("note: %s", note)
	}
	return cluster, k, nil
}

// nodeFilesOf returns the certificate files of any member: they have the same paths on all nodes of a cluster.
func nodeFilesOf(c discover.Cluster) *discover.NodeFiles {
	for _, pod := range c.Pods {
		if pod.NodeFiles != nil {
			return pod.NodeFiles
		}
	}
	return nil
}

// args returns the arguments of the backup, which runs without Kubernetes.
func (o *agentOptions) args(c discover.Cluster, name, etcdName, uid string) []string {
	args := []string{
		"--endpoints", strings.Join(endpointsOf(c), ","), "--archive", o.location, "--archive-name", name, "--archive-etcd", etcdName,
		"--cluster-uid", uid, "--every", o.every.String(), "--flush", o.flush.String(), "--spool-max", o.spoolMax, "--rate", o.rate,
	}
	for _, r := range o.recipients {
		for _, key := range publicKeys(r) {
			args = append(args, "--recipient", key)
		}
	}
	if o.noEncryption {
		args = append(args, "--no-encryption")
	}
	if o.metrics != "" {
		args = append(args, "--metrics", o.metrics)
	}
	return append(args, o.keep.args()...)
}

// endpointsOf returns the members' client URLs, as their nodes reach them.
func endpointsOf(c discover.Cluster) []string {
	var endpoints []string
	for _, pod := range c.Pods {
		scheme := "http://"
		if pod.TLS {
			scheme = "https://"
		}
		endpoints = append(endpoints, scheme+net.JoinHostPort(pod.PodIP, strconv.Itoa(pod.ClientPort)))
	}
	return endpoints
}

// publicKeys returns the keys of a recipient: the recipient itself, or the lines of its file, which does not
// exist in the pod. Both have already been parsed.
func publicKeys(recipient string) (keys []string) {
	content, err := os.ReadFile(recipient)
	if err != nil {
		return []string{recipient}
	}
	for _, line := range strings.Split(string(content), "\n") {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			keys = append(keys, line)
		}
	}
	return keys
}

func (o *agentOptions) printYAML(objects []runtime.Object) error {
	var out bytes.Buffer
	for i, object := range objects {
		b, err := yaml.Marshal(object)
		if err != nil {
			return fmt.Errorf("print manifest: %w", err)
		}
		if i > 0 {
			out.WriteString("---\n")
		}
		out.Write(bytes.ReplaceAll(b, []byte("status: {}\n"), nil))
	}
	_, err := render.Raw(o.Out).Write(out.Bytes())
	return err
}

package agent

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// agentFiles are the options with which the agents store their nodes' files.
type agentFiles struct {
	flags      *pflag.FlagSet
	wanted     bool
	recipients []string
	folders    []string
	dropped    []string // keys of --drop-recipient

	// onlyNamed means that the keys of the installed agents are not added to recipients.
	onlyNamed bool

	value  string // of the pods' --store-node-files: true, false, or empty if nobody has decided
	mounts []agent.FileMount
	// warning says why the files are not stored, unless the user has asked for that.
	warning warning.Warning
}

func (f *agentFiles) addFlags(flags *pflag.FlagSet) {
	f.flags = flags
	flags.BoolVar(&f.wanted, "store-node-files", true, "store each node's keys and manifests, for a rebuild; installed agents keep their setting")
	flags.StringArrayVar(&f.recipients, "node-files-recipient", nil, "encrypt the node files for this public `KEY`, or a file of keys, instead of --recipient")
	flags.StringArrayVar(&f.folders, "node-files-folder", nil, "one more `FOLDER` in which the agents may read files that static pods need")
}

func (f *agentFiles) on() bool { return f.value == "true" }

// given returns the flag with which the user has asked for the node files, or "".
func (f *agentFiles) given() string {
	for _, name := range []string{"node-files-recipient", "node-files-folder", "store-node-files"} {
		if f.flags.Changed(name) && (name != "store-node-files" || f.wanted) {
			return "--" + name
		}
	}
	return ""
}

// check checks the flags by themselves.
func (f *agentFiles) check() error {
	if flag := f.given(); flag != "" && !f.wanted {
		return cli.AgainWithout(cli.Usagef("--store-node-files=false and %s can't be combined: leave out one", flag), flag, "--yes")
	}
	for _, folder := range f.folders {
		if !path.IsAbs(folder) || path.Clean(folder) == "/" {
			return cli.AgainWithout(cli.Usagef("--node-files-folder %q is a folder on the nodes: use an absolute path below /", folder), "--node-files-folder", "--yes")
		}
	}
	return f.checkRecipients()
}

func (f *agentFiles) checkRecipients() error {
	recipients, err := store.ParseRecipients(f.recipients)
	if err == nil && len(recipients) > 0 {
		_, err = opensFor(nil, recipients) // age refuses some mixes
	}
	if err != nil {
		return badFilesRecipient(err)
	}
	return nil
}

func badFilesRecipient(err error) error {
	return cli.Usage(err).Hint("pass a public key (age1…), or a file that contains one: %s", rerun.Set("--node-files-recipient", rerun.Key))
}

// choose decides whether the agents of a cluster store their nodes' files. installed is nil if there is no agent yet.
func (f *agentFiles) choose(cluster discover.Cluster, installed *corev1.PodSpec, plain bool) error {
	flag, was := f.given(), ""
	if installed != nil {
		was = agent.Flag(*installed, "--store-node-files")
		if !f.onlyNamed {
			f.recipients = slices.Concat(agent.Flags(*installed, "--node-files-recipient"), f.recipients)
		}
	}
	all := keysOf(f.recipients)
	f.recipients = withoutKeys(all, f.dropped)
	if len(f.recipients) == 0 && len(all) > 0 {
		return cli.Usagef("--drop-recipient would leave the node files without a key of their own").Hint(
			"name their new key too: %s", rerun.Set("--node-files-recipient", rerun.Key))
	}
	switch {
	case flag != "" && plain:
		return cli.Usagef("%s needs an encrypted archive, because the node files have the cluster's CA keys", flag).Hints(
			command.Textf("encrypt it: %s", rerun.Set("--recipient", rerun.Key).Without("--no-encryption")),
			command.Textf("or store no node files: %s", rerun.Without("--store-node-files", "--node-files-recipient", "--node-files-folder")))
	case flag != "" && toKeep(cluster) != "":
		return cli.AgainWithout(cli.Usagef("%s is only for the main etcd of a cluster that kubeadm has made; %s", flag, toKeep(cluster)),
			"--store-node-files", "--node-files-recipient", "--node-files-folder")
	case flag != "" && !collect.HasNodeFiles(cluster):
		return cli.AgainWithout(cli.Usagef("%s is only for the main etcd of a cluster that kubeadm has made", flag),
			"--store-node-files", "--node-files-recipient", "--node-files-folder")
	case flag != "" || !f.wanted:
		f.value = strconv.FormatBool(f.wanted)
	case was == "false":
		f.value = was
	case !collect.HasNodeFiles(cluster), cluster.Owner.Managed && was == "":
	case plain:
		f.warning = warning.Note(warning.Chosen, "the node files are stored only encrypted, so this backup can't rebuild lost machines")
	case installed != nil && was == "":
		f.warning = warning.Advisory(warning.Cost, "the installed agents don't store the cluster's keys, so the backup can't rebuild lost machines; "+
			"store them, or end this warning with --store-node-files=false: %s", rerun.Add("--store-node-files").Without("--yes"))
	default:
		f.value = "true"
	}
	return nil
}

// completeFiles decides on the node files, and finds the paths that the agents must mount for them. They keep the folders of the
// installed agents, because a static pod may be missing just now.
func (o *agentOptions) completeFiles(ctx context.Context, cluster discover.Cluster, k *connect.Kubernetes, installed *corev1.PodSpec) error {
	f := &o.files
	if err := o.chooseFiles(cluster, installed); err != nil {
		return err
	}
	if err := f.checkRecipients(); err != nil { // now with those of the installed agents
		return err
	}
	if !f.warning.IsZero() {
		o.Warn(f.warning)
	}
	if !f.on() {
		return nil
	}
	var more []agent.FileMount
	for _, folder := range f.folders {
		more = append(more, agent.FileMount{Path: path.Clean(folder)})
	}
	if installed != nil {
		more = append(more, agent.FileFolders(*installed)...)
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	pods, err := k.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return fmt.Errorf("list the static pods: %w", err)
	}
	nodes := collect.AgentsEtcd(cluster).Nodes
	for _, pod := range pods.Items {
		if metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey) && slices.Contains(nodes, pod.Spec.NodeName) {
			more = append(more, agent.MountsForPod(pod)...)
		}
	}
	f.mounts = agent.FileMounts(more...)
	return nil
}

// args returns the arguments of the agents. They keep the recipients while the files are off, for when they are on again.
func (f *agentFiles) args() (args []string) {
	if f.value != "" {
		args = append(args, "--store-node-files="+f.value)
	}
	for _, key := range f.recipients {
		args = append(args, "--node-files-recipient", key)
	}
	if f.on() {
		args = append(args, "--node-files-root", agent.FilesRoot)
	}
	return args
}

// paths returns what the agents can read of their nodes.
func (f *agentFiles) paths() string {
	var paths []string
	for _, m := range f.mounts {
		paths = append(paths, command.Quote(m.Path))
	}
	return strings.Join(paths, ", ")
}

// price says what the node files give away.
func (f *agentFiles) price() string {
	key := "the key"
	if len(f.recipients) > 0 {
		key = "the key of --node-files-recipient"
	}
	return "whoever has the bucket and " + key + " is then an administrator of the cluster; --store-node-files=false turns that off"
}

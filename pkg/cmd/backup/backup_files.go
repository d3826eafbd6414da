package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const filesTar = "node-files.tgz"

// filesToSave says how to save the node files that a backup lacks.
type filesToSave struct {
	Node    string `json:"node,omitempty"` // where to run the command; empty for any control plane node
	Command string `json:"command"`
	// Unchecked means that the static pods could not be read, so the command lacks the files that they name elsewhere.
	Unchecked bool `json:"unchecked,omitempty"`

	token bool // of k3s or RKE2
}

// filesNotIn is filesToSave for an archive. It returns nil unless the archive is seen to have no node files.
func (o *Options) filesNotIn(ctx context.Context, c *connect.Cluster, a *store.Archive, member string) *filesToSave {
	if c == nil { // a recording rebuilds nothing
		return nil
	}
	save := o.filesToSave(ctx, c, member)
	if save == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if stored, err := nodefiles.List(ctx, a); err != nil || len(stored) > 0 {
		return nil
	}
	return save
}

// filesToSave returns nil unless c is the etcd of k3s or RKE2, or the main etcd of a control plane that kubeadm has made
// and no other program owns. member is known to answer; it may be empty.
func (o *Options) filesToSave(ctx context.Context, c *connect.Cluster, member string) *filesToSave {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	switch {
	case c.Kubernetes == nil && c.Node == nil:
		i := max(0, slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Name == member }))
		if c.Members[i].Client == nil {
			return nil
		}
		kv := c.Members[i].Client.Raw()
		if node, pods, ok := kubeadmPods(ctx, kv); ok {
			return saveForPods(node, pods)
		}
		if system := distro.ByKey(func(key string) bool { return storedValue(ctx, kv, key) != nil }); system.Known() {
			return saveToken("", system)
		}
	case distro.Of(c.Distro).Rancher() && len(c.Pods) > 0:
		return saveToken(c.Pods[0].Node, collect.SystemOf(c.Cluster))
	case c.Distro != "kubeadm" || c.Owner.Managed || c.Name != "main" || len(c.Pods) == 0:
	case c.Node != nil:
		if set, err := nodefiles.Collect(o.NodeRoot, c.Pods[0].Node, o.Now()); err == nil {
			return &filesToSave{Node: set.Node, Command: tarLine(nodefiles.TarForSet(filesTar, set))}
		}
	case cli.OwnEtcd(c):
		node := c.Pods[0].Node
		list, err := c.Kubernetes.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
		if err != nil {
			return saveForPods(node, nil)
		}
		return saveForPods(node, list.Items)
	}
	return nil
}

// saveToken is for k3s and RKE2.
func saveToken(node string, system distro.System) *filesToSave {
	return &filesToSave{Node: node, token: true, Command: tarLine([]string{"-czhf", filesTar, "-C", "/", system.Token()[1:], "etc/rancher/" + string(system.ID)})}
}

// saveForPods takes the pods of a node, and looks only at the static ones.
func saveForPods(node string, pods []corev1.Pod) *filesToSave {
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		_, static := pod.Annotations[corev1.MirrorPodAnnotationKey]
		return !static
	})
	return &filesToSave{Node: node, Command: tarLine(nodefiles.TarForPods(filesTar, pods)), Unchecked: len(pods) == 0}
}

// tarLine returns a command whose file only its owner can read.
func tarLine(arguments []string) string {
	words := []string{"umask 077 && tar"}
	for _, argument := range arguments {
		words = append(words, command.Quote(argument))
	}
	return strings.Join(words, " ")
}

func (f *filesToSave) text() string {
	if f.token {
		return "a new machine can start from this backup only with the servers' token. Save it, and keep the file secret, off that node. As root on " + cmp.Or(f.Node, "a server") + ":"
	}
	more := ""
	if f.Unchecked {
		more = " Add the files elsewhere that the manifests name."
	}
	return "this backup has only etcd: it can't rebuild the control plane without a node's keys and manifests. " +
		"Save them for recover --rebuild --node-files, and keep the file secret, off that node." + more +
		" As root on " + cmp.Or(f.Node, "a control plane node") + ":"
}

// brief is text without the command.
func (f *filesToSave) brief() string {
	if f.token {
		return "A new machine also needs the servers' token: see -o wide."
	}
	return "A rebuild of lost machines also needs a node's keys: see -o wide."
}

// view says that files are lacking, unless viewCommand has.
func (f *filesToSave) view(s *render.Screen) {
	if f != nil && !s.Wide {
		s.Note(f.brief(), render.Plain)
	}
}

func (f *filesToSave) viewCommand(s *render.Screen) {
	if f != nil {
		s.Fact("note", f.text())
		s.Command(f.Command)
	}
}

func (f *filesToSave) log(l *FollowLog, now time.Time) {
	if f != nil && l.terminal != nil {
		l.show(f.view)
	} else if f != nil {
		l.Line(now, "note", f.text()+" "+f.Command, map[string]any{"lacksNodeFiles": f})
	}
}

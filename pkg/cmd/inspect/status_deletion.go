package inspect

import (
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// noteDeletion points a user at a terminal to undelete while a namespace is being deleted.
func (o *statusOptions) noteDeletion(ctx context.Context, reached []*connect.Cluster) {
	i := slices.IndexFunc(reached, cli.OwnEtcd)
	if i < 0 || o.Format.Structured() || !render.Detect(o.ErrOut, o.Getenv, o.Colors).TTY {
		return
	}
	if namespace := terminatingNamespace(ctx, reached[i].Kubernetes.Client, time.Now()); namespace != "" {
		undo := undo.Command(registry.Object{Resource: "namespaces", Name: namespace})
		note := warning.Note(warning.State, "namespace %s is being deleted. If that is a mistake, bring it back: %s", namespace, undo)
		o.Noticef("%s", note.With(o.HintFlagsFor(reached[i].Cluster)).Line())
	}
}

// terminatingNamespace returns the namespace whose deletion began last, if etcd still remembers its contents.
// It returns "" if there is none, or if the API server doesn't answer promptly.
func terminatingNamespace(ctx context.Context, client connect.Client, now time.Time) (name string) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, time.Second))
	defer cancel()
	list, err := client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Terminating", ResourceVersion: "0"})
	if err != nil {
		return ""
	}
	since := now.Add(-past.CompactionInterval)
	for _, namespace := range list.Items {
		if at := namespace.DeletionTimestamp; at != nil && at.After(since) {
			name, since = namespace.Name, at.Time
		}
	}
	return name
}

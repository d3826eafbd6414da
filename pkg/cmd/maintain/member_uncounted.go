package maintain

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

// refuseUncounted keeps a member from counting as lost only because its pod was not trusted, unless its Node is gone.
func (o *memberReplaceOptions) refuseUncounted(ctx context.Context, view etcd.MemberView) []maintain.Refusal {
	k := o.cluster.Kubernetes
	if o.how.Force || view.Source != "" || view.Member.Name == "" || k == nil || len(k.Uncounted) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	if _, err := k.Client.CoreV1().Nodes().Get(ctx, view.Member.Name, metav1.GetOptions{ResourceVersion: "0"}); apierrors.IsNotFound(err) {
		return nil
	}
	return []maintain.Refusal{{
		Reason:  view.Name + " was not asked, so it may be running: " + k.Uncounted[0],
		Instead: command.Textf("if you know that it is lost: %s", rerun.Overrule(rerun.Running)),
	}}
}

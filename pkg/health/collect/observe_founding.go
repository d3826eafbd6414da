package collect

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

const rootCAName = "kube-root-ca.crt"

// needsFounding is false on a server of k3s, whose files show for sure whether it has started empty.
func needsFounding(f *health.Observation) bool {
	return f.System.ID == distro.RKE2 || f.System.ID == distro.K3s && f.Node == nil
}

// founding reads when a cluster of k3s or RKE2 began, through a member that works.
func (o Observer) founding(ctx context.Context, member etcd.MemberView) (health.Founding, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if client := memberOf(o.Cluster, member).Client; client != nil {
		return storedFounding(ctx, client, keyPrefix(ctx, o.Cluster, client))
	}
	core := o.Cluster.Kubernetes.Client.CoreV1() // the member is asked through its pod
	system, err := core.Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	root, failed := core.ConfigMaps(metav1.NamespaceSystem).Get(ctx, rootCAName, metav1.GetOptions{})
	switch err := cmp.Or(err, failed); {
	case apierrors.IsNotFound(err): // it is starting
		return health.Founding{}, nil
	case err != nil:
		return health.Founding{}, err
	}
	return foundingOf(system, root), nil
}

func storedFounding(ctx context.Context, client *etcd.Client, prefix string) (health.Founding, error) {
	namespace, _, err := client.ValueAt(ctx, prefix+"/namespaces/kube-system", 0)
	configMap, _, failed := client.ValueAt(ctx, prefix+"/configmaps/kube-system/"+rootCAName, 0)
	system, root := &corev1.Namespace{}, &corev1.ConfigMap{}
	if !decode(namespace, system) || !decode(configMap, root) { // k3s and RKE2 encrypt only Secrets
		return health.Founding{}, cmp.Or(err, failed)
	}
	return foundingOf(system, root), nil
}

func foundingOf(system *corev1.Namespace, root *corev1.ConfigMap) health.Founding {
	f := health.Founding{Objects: system.CreationTimestamp.Time, Accepted: metav1.HasAnnotation(system.ObjectMeta, health.AcceptedNew)}
	bundle, err := cert.ParseCertsPEM([]byte(root.Data["ca.crt"]))
	if err != nil || len(bundle) > 1 { // the user's own CA comes with its root, and may be of any age
		return f
	}
	// Its name ends with the time (k3s pkg/daemons/control/deps, createSigningCertKey).
	name := bundle[0].Subject.CommonName
	_, stamp, _ := strings.Cut(name, "@")
	if seconds, err := strconv.ParseInt(stamp, 10, 64); err == nil && distro.ByIssuer(name).Rancher() {
		f.CA = time.Unix(seconds, 0)
	}
	return f
}

package pastcmd

import (
	"context"

	"github.com/spf13/pflag"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/input"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
)

// tenant has the flag that chooses one of several Kubernetes clusters in an etcd.
type tenant struct{ prefix string }

func (t *tenant) addPrefix(flags *pflag.FlagSet) {
	flags.StringVar(&t.prefix, "etcd-prefix", "", "key `PREFIX` of the cluster, as in its API server's flag (default that of your kubeconfig's cluster)")
}

// chooseIn lets a source choose its cluster by the flag, or else by the kubeconfig.
func (t *tenant) chooseIn(spec *source.Spec, s *cli.Session) {
	spec.Prefix = input.KeyPrefix(t.prefix)
	spec.ClusterUID = func(ctx context.Context) (string, error) {
		core, err := coreAPI(s)
		if err != nil {
			return "", err
		}
		system, err := core.Namespaces().Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		return string(system.UID), nil
	}
}

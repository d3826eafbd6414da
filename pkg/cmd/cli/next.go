package cli

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// InstallAgent is the command that starts a continuous backup.
var InstallAgent = command.New(command.Kubernetes, "agent", "install", "s3://BUCKET/PREFIX")

// UpdateAgents is the command that starts the installed agents on new nodes too. It keeps their settings.
var UpdateAgents = command.New(command.Kubernetes, "agent", "install")

// NextAfterBackup returns the command that restores a snapshot of c: recover where that works, or else restore.
func (t *Target) NextAfterBackup(c *connect.Cluster, path string) command.Command {
	recovers := c.Distro == "kubeadm" && !c.Owner.Managed || collect.System(c).Recovers()
	if !recovers || !OwnEtcd(c) && (c.Node == nil || c.Name != "main") {
		return hint.Restore(path)
	}
	inPlace := slices.Concat([]string{"recover", path}, t.KubeFlags())
	if c.Node != nil {
		inPlace = append(inPlace, "--on-node")
	} else if collect.System(c).ID == distro.K3s { // it stops its kubelet too
		inPlace = append(inPlace, "--ssh", "USER@{node}")
	}
	return command.New(command.Nothing, inPlace...)
}

// KubeFlags returns the given flags that choose the Kubernetes cluster.
func (s *Session) KubeFlags() (argv []string) {
	if path := *s.Kube.KubeConfig; path != "" {
		argv = append(argv, "--kubeconfig", path)
	}
	if name := *s.Kube.Context; name != "" {
		argv = append(argv, "--context", name)
	}
	if s.flags != nil {
		argv = append(argv, given(s.flags, isLogin)...)
	}
	return argv
}

// RecoverySteps explains the ways to get a cluster back.
var RecoverySteps = command.New(command.Nothing, "help", "recovery")

// DeletionRank says how likely a user is to want a deleted object back. It is 0 if undelete can't bring it
// back.
func DeletionRank(o registry.Object) int {
	switch resource := o.ResourceName(); {
	case o.Name == "" || history.IsTransient(resource):
		return 0
	case slices.Contains([]string{"pods", "replicasets", "controllerrevisions", "endpoints", "endpointslices", "ipaddresses"}, resource):
		return 1 // usually deleted by a controller
	case resource == "namespaces" || resource == "customresourcedefinitions.apiextensions.k8s.io":
		return 3 // brings back its contents too
	}
	return 2
}

// OwnEtcd reports whether an etcd stores the objects of the kubeconfig's cluster, and not its Events or a tenant's.
func OwnEtcd(c *connect.Cluster) bool {
	return c.Kubernetes != nil && c.Name == "main" && (c.Namespace == "" || c.Namespace == metav1.NamespaceSystem)
}

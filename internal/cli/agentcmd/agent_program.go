package agentcmd

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// programFor returns the func that loads the program for the nodes of an etcd, or for the only one if that is not empty.
func (o *installOptions) programFor(c discover.Cluster, only string) func(context.Context) (*nodeprogram.Program, error) {
	pods := slices.DeleteFunc(slices.Clone(c.Pods), func(pod discover.Pod) bool { return only != "" && pod.Node != only })
	return func(ctx context.Context) (*nodeprogram.Program, error) {
		program, err := o.Builds().LoadForPod(ctx, o.NodeProgram(o.Program), pods)
		if err == nil && c.Owner.Kind == "minikube" {
			program.Home = nodeprogram.MinikubeHome
		}
		return program, err
	}
}

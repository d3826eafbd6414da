package agentcmd

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// programFor returns the func that loads the program for the nodes of these pods, or for the only one if that is not empty.
func (o *installOptions) programFor(pods []discover.Pod, only string) func(context.Context) (*nodeprogram.Program, error) {
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod discover.Pod) bool { return only != "" && pod.Node != only })
	return func(ctx context.Context) (*nodeprogram.Program, error) {
		return o.Builds().LoadForPod(ctx, o.NodeProgram(o.Program), pods)
	}
}

package agent

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// programFor returns the func that loads the program for the nodes of an etcd, or for the only one if that is not empty.
func (o *installOptions) programFor(c discover.Cluster, only string) func(context.Context) (*node.Binary, error) {
	pods := podsOn(c, only)
	return func(ctx context.Context) (*node.Binary, error) {
		program, err := o.Builds().LoadForPod(ctx, o.NodeProgram(o.Program), pods)
		if err == nil && c.Owner.Kind == "minikube" {
			program.Home = node.MinikubeHome
		}
		return program, err
	}
}

func podsOn(c discover.Cluster, only string) []discover.Pod {
	return slices.DeleteFunc(slices.Clone(agent.Hosts(c)), func(pod discover.Pod) bool { return only != "" && pod.Node != only })
}

// imageOn returns an image that the nodes have, in which a copy of the program can run.
func imageOn(c discover.Cluster, helperImage string) string {
	image := helperImage
	for _, host := range agent.Hosts(c) {
		if host.Image != "" && !distro.IsGuessed(host.Image) {
			return host.Image
		}
		image = cmp.Or(image, host.Image)
	}
	return image
}

// fallback says what happens if the nodes can't pull the image. It asks nothing, and builds nothing.
func fallback(ctx context.Context, builds node.ProgramFinder, file string, pods []discover.Pod) string {
	offered := false
	builds.Notice, builds.Agree = nil, func(context.Context, string) (bool, error) {
		offered = true
		return false, nil
	}
	switch _, err := builds.LoadForPod(ctx, file, pods); {
	case err == nil:
		return "if the nodes can't pull it, privileged pods copy this program to them"
	case offered:
		return "if the nodes can't pull it, this program has to be built for them with Go, and privileged pods copy it"
	default:
		why, _, _ := strings.Cut(err.Error(), "\n")
		return "the nodes must be able to pull it, because there is no build to fall back on (" + why + ")"
	}
}

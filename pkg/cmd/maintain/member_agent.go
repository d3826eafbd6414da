package maintain

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
)

// checkAgent is the last step for a new machine, if it is not known whether the cluster has agents.
var checkAgent = command.Textf("if you use the agent, check it once a new machine has joined: %s", hint.SeeAgents)

// addAgentStep ends the steps for a new machine, if there are any.
func (o *memberChange) addAgentStep(ctx context.Context, c *connect.Cluster, done *membership) {
	if len(done.Machine) > 0 {
		done.Agent = agentStep(ctx, c).With(o.HintFlags)
	}
}

// agentStep returns what gives a new machine its agent, or the zero value if that needs nothing. An agent that runs from a
// copy of this program can't start on a node without one, and no pod of its DaemonSet could fetch it.
func agentStep(ctx context.Context, c *connect.Cluster) command.Text {
	if c.Kubernetes == nil {
		return checkAgent
	}
	ctx, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	e := collect.AgentsEtcd(c.Cluster)
	pods, err := e.Pods(ctx, c.Kubernetes.Client.CoreV1())
	switch {
	case err != nil:
		return checkAgent
	case slices.ContainsFunc(e.Own(pods), runsACopy):
		return command.Textf("once the new machine has joined, start its agent: %s", cli.UpdateAgents)
	}
	return command.Text{}
}

func runsACopy(pod corev1.Pod) bool { return agent.OptionsOf(pod.ObjectMeta, pod.Spec).Program != "" }

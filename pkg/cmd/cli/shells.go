package cli

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// SSHHosts is the value of --ssh.
type SSHHosts []string

// AddFlag adds --ssh.
func (h *SSHHosts) AddFlag(flags *pflag.FlagSet) {
	flags.StringSliceVar((*[]string)(h), "ssh", nil, "reach the nodes by SSH at these `HOSTS`: root@node0,root@node1,… or root@{node}")
}

// Targets returns a shell for each host. A host with {node} stands for the nodes of all pods.
func (h SSHHosts) Targets(s *Session, pods []discover.Pod) (targets []node.Target) {
	for _, host := range h {
		if !strings.Contains(host, "{node}") {
			targets = append(targets, node.Target{Name: host, Shell: s.logins.Shell(host)})
			continue
		}
		for _, pod := range pods {
			if name := strings.ReplaceAll(host, "{node}", pod.Node); len(validation.IsDNS1123Subdomain(pod.Node)) == 0 { // ssh may pass it to a shell
				targets = append(targets, node.Target{Name: name, Host: restore.Target{PeerURLs: pod.PeerURLs}.Host(), Shell: s.logins.Shell(name)})
			}
		}
	}
	return targets
}

// LoginHint adds to an error how to test the login to a host of --ssh, or how to get past its sudo.
func LoginHint(err error, host node.Target) error {
	if refusal, ok := errors.AsType[*node.SudoError](err); ok {
		return command.WithHints(err, sudoHints(refusal)...)
	}
	return command.WithHint(err, "check that you can log in and become root: ssh -t %s %s sudo true", node.OwnCommand, command.Quote(host.Name))
}

// PodShells are root shells on the nodes of etcd's pods, through temporary privileged pods. It is safe for concurrent use.
type PodShells struct {
	Session *Session
	Image   string // by default one that the node has

	mu     sync.Mutex
	shells map[string]*relay.Shell // by node
}

// On returns the one shell on a pod's node. Its own pod starts with the first script.
func (s *PodShells) On(ctx context.Context, k *connect.Kubernetes, pod discover.Pod) (*relay.Shell, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shells == nil {
		s.shells = map[string]*relay.Shell{}
	}
	if s.shells[pod.Node] == nil {
		shell, err := k.Shell(ctx, pod, s.Image)
		if err != nil {
			return nil, err
		}
		s.shells[pod.Node] = shell
	}
	return s.shells[pod.Node], nil
}

// Ask returns a shell on each of a cluster's nodes that is ready, if the user allows their pods. bySSH is the hint for
// doing without them.
func (s *PodShells) Ask(ctx context.Context, k *connect.Kubernetes, c discover.Cluster, yes bool, bySSH command.Text) (targets []node.Target, err error) {
	var nodes, images []string
	for _, pod := range c.Pods {
		if !pod.NodeReady {
			s.Session.Warn(warning.Advisory(warning.State, "node %s is not ready, so no pod can run there; use SSH instead, with a login such as root@{node}: %s",
				pod.Node, rerun.Set("--ssh", rerun.Login)))
			continue
		}
		shell, err := s.On(ctx, k, pod)
		if err != nil {
			return nil, command.WithHints(err, bySSH)
		}
		targets = append(targets, node.Target{Name: pod.Node, Shell: shell.Run, Parallel: true})
		nodes, images = append(nodes, pod.Node), append(images, shell.Image)
	}
	if err := s.announce(c.Namespace, nodes, images, yes); err != nil {
		return nil, err
	}
	if !yes && !s.Session.AtTerminal() {
		return nil, Usagef("these pods need confirmation, and there is no terminal to ask").Hints(
			command.Textf("to allow them, and all that the command does: %s", rerun.Add("--yes")), bySSH)
	}
	return targets, s.Session.Agreed(ctx, "Start these pods, to look at the nodes? That stops nothing.", yes)
}

// announce names the pods of Ask: in one line if they are allowed, and else for the question.
func (s *PodShells) announce(namespace string, nodes, images []string, allowed bool) error {
	if len(nodes) == 0 {
		return nil
	}
	where := "in " + namespace + ", on " + strings.Join(nodes, ", ")
	image := strings.Join(slices.Compact(slices.Sorted(slices.Values(images))), ", ")
	if allowed {
		s.Session.Noticef("starting temporary privileged pods %s", where)
		s.Session.Detailf("their image is %s", image)
		return nil
	}
	screen := s.Session.accessScreen("each node needs a temporary privileged pod")
	screen.Fact("pods", where+", until this command ends")
	screen.Fact("image", image)
	return screen.Flush()
}

// Close deletes the pods, even if ctx has ended. No shell may be in use.
func (s *PodShells) Close(ctx context.Context) {
	for _, err := range node.Each(slices.Collect(maps.Values(s.shells)), func(_ int, shell *relay.Shell) error { return shell.Close(ctx) }) {
		s.Session.Warn(warning.Advisory(warning.Leftover, "a temporary pod could not be deleted, and ends within an hour: %v", err))
	}
}

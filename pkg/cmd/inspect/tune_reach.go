package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// loginTime is how long a node may take to open a connection to its member, and to answer through it.
const loginTime = 20 * time.Second

// site is how --apply reaches the nodes and their members: through pods, by SSH, or on one node.
type site struct {
	kubernetes *connect.Kubernetes // nil if the kubeconfig is not used
	cluster    *connect.Cluster    // nil by SSH
	nodes      *rollout.Rollout
	members    []etcd.Source // with a client for each
	timeout    time.Duration

	shells  cli.PodShells
	tunnels []etcd.Source
}

func (s *site) observe(ctx context.Context) (etcd.Overview, error) {
	if s.cluster != nil {
		return s.cluster.Observe(ctx, s.timeout)
	}
	readers := slices.Clone(s.members)
	for i := range readers {
		readers[i].Client = nil // a tunnel carries only gRPC, so no metrics must be asked for
	}
	return etcd.Observe(ctx, readers, max(s.timeout, loginTime)), ctx.Err()
}

// close ignores errors, because the result of the restarts counts.
func (s *site) close(ctx context.Context) {
	for _, m := range s.tunnels {
		_ = m.Client.Close()
	}
	if s.cluster != nil {
		_ = s.cluster.Close()
	}
	s.shells.Close(ctx)
}

var (
	bySSH       = rerun.Set("--ssh", rerun.Login).Without("--endpoints", "--all-members", "--on-node", "--node-root")
	orOnEachOne = command.Textf("or start on a control plane node, as root: %s", hint.OnANode)
)

// withoutKubernetes returns the hints for reaching the nodes without an API server. how begins the first.
func (o *tuneOptions) withoutKubernetes(how string) []command.Text {
	hints := hint.Texts("%s: %s", how, bySSH)
	if o.onlyQuota() {
		hints = append(hints, orOnEachOne)
	}
	return hints
}

func (o *tuneOptions) onlyQuota() bool {
	_, set := o.given.Quota()
	return set && len(o.given) == 1 && len(o.unset) == 0
}

// reach opens the nodes and their members. The caller closes s, also after an error.
func (o *tuneOptions) reach(ctx context.Context, s *site) error {
	main, err := o.findMain(ctx, s)
	if err != nil {
		return err
	}
	program, err := o.Builds().Load(ctx, o.NodeProgram(o.Program), main.Pods)
	if err != nil {
		return err
	}
	targets, err := o.targets(ctx, s, main)
	if err != nil {
		return err
	}
	var telling sync.Mutex
	s.nodes, err = rollout.Open(ctx, targets, program, func(text string) {
		telling.Lock()
		defer telling.Unlock()
		o.Stepf("%s", text)
	})
	switch {
	case s.nodes == nil && len(o.ssh) > 0 && !node.CannotRun(err):
		return cli.LoginHint(err, targets[0])
	case err != nil:
		return err
	case o.here():
		s.members = s.cluster.Sources()
		return nil
	}
	if err := s.nodes.BelongTo(main.Pods); err != nil {
		return command.WithHint(err, "nothing was changed; name the control plane nodes of the kubeconfig's cluster: %s", bySSH)
	}
	s.tunnels, err = rollout.Members(targets, program)
	s.members = s.tunnels
	return err
}

// here reports whether only this node's member is changed.
func (o *tuneOptions) here() bool { return o.OnNode && len(o.ssh) == 0 }

// findMain returns the kubeconfig's etcd. It is empty if the flags name the nodes, and Kubernetes can't be asked.
func (o *tuneOptions) findMain(ctx context.Context, s *site) (main discover.Cluster, err error) {
	named := len(o.ssh) > 0 && !slices.ContainsFunc(o.ssh, func(host string) bool { return strings.Contains(host, "{node}") })
	if o.here() || named && (o.OnNode || len(o.Endpoints) > 0) {
		return main, nil
	}
	k, err := o.Find(ctx)
	switch {
	case err == nil:
	case ctx.Err() != nil || o.Name != "main":
		return main, err
	case named:
		o.Warn(warning.Note(warning.Detour, "only the nodes are asked (%s)", etcd.Shorten(err)))
		return main, nil
	case len(o.ssh) == 0 && !errors.Is(err, tunnel.ErrUnreachable) && !errors.As(err, new(*cli.NoKubeconfigError)):
		return main, err
	default:
		return main, command.WithHints(err, o.withoutKubernetes("to do without Kubernetes, name each control plane node for SSH")...)
	}
	if main, err = k.One(); err != nil {
		return main, err
	}
	s.kubernetes = k
	return main, canApply(main)
}

// targets returns the hosts of --ssh, this node, or else a pod for each node of a cluster.
func (o *tuneOptions) targets(ctx context.Context, s *site, c discover.Cluster) ([]node.Target, error) {
	if len(o.ssh) > 0 {
		return o.ssh.Targets(o.Session, c.Pods), nil
	}
	clusters, err := o.Connect(ctx)
	if err != nil {
		return nil, err
	}
	s.cluster = clusters[0]
	if err := canApply(s.cluster.Cluster); err != nil {
		return nil, err
	}
	overview, err := s.observe(ctx)
	if err != nil {
		return nil, err
	}
	if err := o.guard.Check(ctx, &o.Target, s.cluster, overview); err != nil {
		return nil, err
	}
	if o.here() {
		return []node.Target{{Name: "this node", Shell: node.Local}}, nil
	}
	if rollout.Full(overview) {
		return nil, command.WithHints(errors.New("etcd is full, so Kubernetes can't start the pods that reach the nodes"),
			o.withoutKubernetes("add --ssh, with a login such as root@{node}")...)
	}
	for _, pod := range c.Pods {
		if !pod.NodeReady {
			return nil, fmt.Errorf("%w: node %s is not ready", rollout.ErrUnhealthy, pod.Node)
		}
	}
	return s.shells.Ask(ctx, s.kubernetes, c, o.yes, command.Textf("or reach the nodes by SSH: %s", bySSH))
}

package collect

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	appsclient "k8s.io/client-go/kubernetes/typed/apps/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Agents returns the continuous backups as health sees them. describe puts a backup's state and its fix into words.
func Agents(backups []agent.Backup, describe func(agent.Backup) (text string, fix command.Text)) (found []health.Agent) {
	for _, b := range backups {
		one := health.Agent{Name: strings.Trim(b.Namespace+"/"+b.Name, "/")}
		if b.State == agent.None {
			continue
		}
		one.Level = agentLevel(b)
		switch files := b.NodeFiles; {
		case one.Level != health.OK || files == nil:
		case files.Setting == agent.FilesUndecided:
			one.Level = health.Warning
		case files.Setting == agent.FilesOff, files.ExternalCA:
			one.Level = health.Info
		}
		if b.Stored != nil {
			one.Age = b.Stored.Age
		}
		one.Archive, one.Works, one.Keys = b.Archive, works(b), keysOf(b.NodeFiles)
		one.Unproven, one.ProofOff, one.Disagree = b.Proofs.Passed == nil, b.Proofs.Off, sawDifference(b)
		one.Text, one.Fix = describe(b)
		found = append(found, one)
	}
	return found
}

func works(b agent.Backup) health.Answer {
	switch {
	case b.Verdict.Fails():
	case b.State == agent.Good, b.State == agent.Degraded:
		return health.Yes
	case b.State == agent.Unknown:
		return health.NotKnown
	}
	return health.No
}

// sawDifference reports whether the members had different data in a capture, or in a proof that none has passed after.
func sawDifference(b agent.Backup) bool {
	proofs := []*agent.Proof{b.Proofs.Passed, b.Proofs.Skipped}
	if b.Proofs.Failing() {
		proofs = append(proofs, b.Proofs.Failed)
	}
	return slices.ContainsFunc(proofs, func(p *agent.Proof) bool { return p != nil && len(p.Agree) > 0 && len(p.Differ) > 0 }) ||
		slices.ContainsFunc(b.Agents, func(a agent.Agent) bool { return a.Report != nil && a.Report.Disagree })
}

// keysOf says whether a backup has what a rebuild needs. One node's files are enough. With an external CA, the user may have the rest.
func keysOf(files *agent.FilesSummary) health.Keys {
	switch {
	case files == nil || files.ExternalCA:
	case files.Setting != agent.FilesOn:
		return health.KeysMissing
	case len(files.Stored) > 0:
		return health.KeysStored
	}
	return ""
}

func agentLevel(b agent.Backup) health.Level {
	switch {
	case b.State == agent.Good:
		return health.OK
	case b.State == agent.Damaged, b.State == agent.Lost, isFarBehind(b), b.State == agent.Degraded && b.Verdict.Fails():
		return health.Critical
	case b.State == agent.Unknown && !InDoubt(b):
		return health.Unmeasured
	}
	return health.Warning
}

// InDoubt reports whether a backup is installed, and fails or has an agent that doesn't answer.
func InDoubt(b agent.Backup) bool {
	silent := func(a agent.Agent) bool { return a.Silent != "" }
	unasked := b.State == agent.Unknown && slices.ContainsFunc(b.Agents, silent)
	return b.State.Fails() || b.Verdict.Fails() || unasked
}

// isFarBehind reports whether a writer's backup is critically late. A standby may not know how far the last writer got.
func isFarBehind(b agent.Backup) bool {
	writer, writes := b.Writer()
	return writes && b.Stored != nil && store.DefaultLateLimits().JudgeAge(b.Stored.Age, max(writer.Report.Flush, time.Second)).Critical
}

// AgentsEtcd describes a cluster for the search for its agents.
func AgentsEtcd(c discover.Cluster) agent.Etcd {
	e := agent.Etcd{Name: c.Name}
	for _, host := range agent.Hosts(c) {
		e.Nodes = append(e.Nodes, host.Node)
	}
	for _, pod := range c.Pods {
		if c.ControlPlane {
			e.Port = pod.ClientPort
		}
	}
	return e
}

// withApps adds the API group of DaemonSets to a client.
type withApps struct {
	connect.Client
	apps appsclient.AppsV1Interface
}

func (c withApps) AppsV1() appsclient.AppsV1Interface { return c.apps }

// Installer returns the way to the agents of a cluster, without its nodes.
func Installer(k *connect.Kubernetes) agent.Installer {
	dial := func(ctx context.Context, namespace, pod string, port int) (net.Conn, error) {
		conn, err := k.DialPod(ctx, namespace, pod, port)
		if errors.Is(err, tunnel.ErrForbidden) {
			err = errors.New("the right to create pods/portforward is missing")
		}
		return conn, err
	}
	return agent.Installer{Client: withApps{k.Client, k.Apps}, Roles: k.Roles, Dial: dial}
}

// AskRecorders returns the state of a cluster's recordings, at least one.
func AskRecorders(ctx context.Context, k *connect.Kubernetes, timeout time.Duration) []agent.Backup {
	installer := Installer(k)
	return installer.AskRecorders(ctx, timeout)
}

// AskAgents returns the state of an etcd's continuous backups, at least one.
func AskAgents(ctx context.Context, k *connect.Kubernetes, cluster discover.Cluster, timeout time.Duration) []agent.Backup {
	listing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	e := AgentsEtcd(cluster)
	pods, err := e.Pods(listing, k.Client.CoreV1())
	switch pods = e.Own(pods); {
	case err != nil:
		return []agent.Backup{{State: agent.Unknown, Reasons: []string{WhyNot("the pods of all namespaces", errors.Unwrap(err))}}}
	case len(pods) == 0:
		return e.WithoutPods(listing, k.Apps)
	}
	backups := agent.Judge(agent.Ask(ctx, Installer(k).Dial, pods, timeout))
	finding, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	for i := range backups {
		backups[i].FindLacks(finding, k.Apps, cluster)
	}
	if HasNodeFiles(cluster) && !cluster.Owner.Managed {
		noteFilesOff(backups, pods)
	}
	return backups
}

// HasNodeFiles reports whether an etcd's agents can store the files from which its cluster is rebuilt.
func HasNodeFiles(c discover.Cluster) bool {
	return c.Distro == "kubeadm" && c.Name == "main" && c.ControlPlane
}

// noteFilesOff adds the setting to the backups whose agents store no node files. Agents beside others that do lack nothing.
func noteFilesOff(backups []agent.Backup, pods []corev1.Pod) {
	if slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return agent.Flag(pod.Spec, "--store-node-files") == "true" }) {
		return
	}
	setting := agent.FilesUndecided
	for _, pod := range pods {
		plain := slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return slices.Contains(c.Args, "--no-encryption") })
		if plain || agent.Flag(pod.Spec, "--store-node-files") == "false" {
			setting = agent.FilesOff
		}
	}
	for i := range backups {
		backups[i].NodeFiles = &agent.FilesSummary{Setting: setting}
	}
}

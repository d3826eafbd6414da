package agent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// agentSite is a cluster in which an agent is installed or removed.
type agentSite struct {
	agent.Installer
	k         *connect.Kubernetes
	cluster   discover.Cluster
	installed agent.Installed
	freePort  int // one that no other agent has
	shells    cli.PodShells
	nodes     agent.Placement
	warnings  []warning.Warning // for the plan
}

// openSite finds the etcd that the flags name, and its agent. Unless the flags name the agent, it is the installed one.
func (o *agentOptions) openSite(ctx context.Context, flags *pflag.FlagSet) (*agentSite, error) {
	cluster, k, err := o.findCluster(ctx)
	if err != nil {
		return nil, err
	}
	site, e := o.newSite(cluster, k), collect.AgentsEtcd(cluster)
	if o.ThroughAPI {
		site.freePort = agent.DefaultPort
		site.installed, err = site.FindRecorder(ctx, o.space, o.name)
		if template := site.installed.Template(); template != nil { // it may have lost its binding
			o.recorder = *template
		}
		return site, o.respectOwner(site, err)
	}
	bounded, cancel := context.WithTimeout(ctx, connect.APITimeout)
	defer cancel()
	pods, err := e.Pods(bounded, k.Client.CoreV1())
	if err != nil && !apierrors.IsForbidden(err) { // the rights for one namespace are enough
		return nil, err
	}
	if err := o.nameAgent(flags, cluster.Name, e.Own(pods)); err != nil {
		return nil, err
	}
	site.installed, err = site.Find(ctx, o.space, o.name)
	if errors.Is(err, agent.ErrDeployment) {
		return nil, refuseDeployment(o.space, o.name)
	}
	if err := o.respectOwner(site, err); err != nil {
		return nil, err
	}
	if t := site.installed.Template(); t != nil && !e.HasAgent(t.Spec) {
		return nil, cli.Usagef("the agent %s/%s backs up another etcd", o.space, o.name).Hint("choose another name: %s", rerun.Set("--agent-name", rerun.Agent))
	}
	taken := map[int]bool{}
	for _, pod := range pods {
		if other := agent.OptionsOf(pod.ObjectMeta, pod.Spec); other.Namespace != o.space || other.Name != o.name {
			taken[other.Port] = true
		}
	}
	for site.freePort = usualPort(cluster); taken[site.freePort]; {
		site.freePort--
	}
	return site, nil
}

// respectOwner refuses an agent that another tool manages. found is the error of the search for it.
func (o *agentOptions) respectOwner(site *agentSite, found error) (refusal error) {
	if found != nil && !errors.Is(found, agent.ErrHelm) {
		return found
	}
	site.warnings, refusal = o.respectGitOps(site.installed) // before Helm, because Flux would undo a helm upgrade too
	return cmp.Or(refusal, found)
}

// refuseDeployment returns [agent.ErrDeployment] with the steps that remove it.
func refuseDeployment(namespace, name string) error {
	return command.WithHints(agent.ErrDeployment,
		command.Textf("note its archive, keys and rules, which a new agent needs: kubectl get deployment -n %s %s -o yaml",
			command.Quote(namespace), command.Quote(name)),
		command.Textf("then stop its backup: kubectl delete deployment -n %s %s", command.Quote(namespace), command.Quote(name)))
}

// nameAgent sets the agent's name and namespace, unless the user has given its name.
func (o *agentOptions) nameAgent(flags *pflag.FlagSet, etcdName string, pods []corev1.Pod) error {
	if flags.Changed("agent-name") {
		return nil
	}
	if etcdName != "main" {
		o.name += "-" + backup.SafeName(etcdName)
	}
	var found [][2]string
	for _, pod := range pods {
		one := agent.OptionsOf(pod.ObjectMeta, pod.Spec)
		wanted := !flags.Changed("agent-namespace") || one.Namespace == o.space
		if name := [2]string{one.Namespace, one.Name}; wanted && !slices.Contains(found, name) {
			found = append(found, name)
		}
	}
	switch len(found) {
	case 0:
	case 1:
		o.space, o.name = found[0][0], found[0][1]
	default:
		return cli.Usagef("etcd %q has %d agents: choose one", etcdName, len(found)).Hints(
			command.Textf("see their names: %s", hint.SeeAgents), command.Textf("then run this: %s", rerun.Set("--agent-name", rerun.Agent)))
	}
	return nil
}

func (o *agentOptions) newSite(cluster discover.Cluster, k *connect.Kubernetes) *agentSite {
	site := &agentSite{k: k, cluster: cluster, shells: cli.PodShells{Session: o.Session, Image: o.HelperImage}}
	site.Installer = collect.Installer(k)
	site.Step, site.Notice = newSteps(o.Session), o.Warn
	for _, pod := range agent.Hosts(cluster) {
		if agent.LacksRole(cluster, pod) || slices.ContainsFunc(site.Nodes, func(n agent.Node) bool { return n.Name == pod.Node }) {
			continue
		}
		site.Nodes = append(site.Nodes, agent.Node{
			Name: pod.Node, Ready: pod.NodeReady, EtcdReady: pod.Ready || pod.Name == "", // only a pod has a state of its own
			Shell: func(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
				shell, err := site.shells.On(ctx, k, pod)
				if err != nil {
					return err
				}
				return shell.Run(ctx, script, stdin, stdout)
			},
		})
	}
	return site
}

// newSteps returns a func that shows each step once, however often a poll repeats it. It is safe for concurrent use.
func newSteps(s *cli.Session) func(text string) {
	var mu sync.Mutex
	last := ""
	return func(text string) {
		mu.Lock()
		defer mu.Unlock()
		if text != last {
			last = text
			s.Stepf("%s", text)
		}
	}
}

// explain adds the next steps to an error of Install or Uninstall.
func (s *agentSite) explain(err error, flags command.Flags) error {
	switch {
	case errors.Is(err, relay.ErrNotStarted):
		return command.WithHint(err, "choose an image with cat and nsenter that the nodes can pull: %s", rerun.Set("--helper-image", rerun.Image))
	case errors.Is(err, agent.ErrNotPulled) && s.cluster.Name == store.RecordingFolder:
		return command.WithHint(err, "name an image that the nodes can pull: %s", rerun.Set("--image", rerun.Image))
	case errors.Is(err, agent.ErrNotStarted), errors.Is(err, agent.ErrNotReadBack):
		command.ReplaceFlags(&flags.Cluster, "program") // uninstall copies none
		remove := command.New(command.Kubernetes, "agent", "uninstall")
		if s.cluster.Name == store.RecordingFolder {
			remove = command.New(command.Kubernetes, "agent", "uninstall", "--through-api")
		}
		uninstall := command.Textf("%s", remove).With(flags)
		return command.WithHints(err, command.Textf("read their logs: kubectl logs --prefix -n %s -l %s",
			command.Quote(s.installed.Namespace), command.Quote("app.kubernetes.io/instance="+s.installed.Name)),
			command.Textf("the agents keep trying; fix the cause, then run this again: %s", rerun.Same()),
			command.Textf("or remove them: %s", uninstall))
	}
	return err
}

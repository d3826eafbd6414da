package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// throughSSH is the way of a cluster that was observed with --ssh.
const throughSSH = "ssh"

// checkSSH refuses a second way to etcd.
func checkSSH(t *cli.Target, hosts cli.SSHHosts) error {
	switch {
	case len(hosts) == 0:
	case slices.Contains(hosts, ""):
		return cli.RunThis(cli.Usagef("--ssh has an empty host"), rerun.Set("--ssh", rerun.Login))
	case t.OnNode:
		return cli.AgainWithout(cli.Usagef("--ssh and --on-node can't be combined: leave out --on-node"), "--on-node", "--node-root")
	case len(t.Endpoints) > 0:
		return cli.AgainWithout(cli.Usagef("--ssh and --endpoints can't be combined: leave out --endpoints"), "--endpoints")
	}
	return nil
}

// visitor observes a cluster on the hosts of --ssh. It must be closed.
type visitor struct {
	*cli.Target
	hosts   cli.SSHHosts
	program *node.Binary
	nodes   []*visited
}

// visited is a node with its last answer.
type visited struct {
	target node.Target
	copy   node.TemporaryProgram
	answer nodeAnswer
	err    error
	noData bool // it has no etcd, and no data where kubeadm keeps it
}

// open finds the nodes. The names for {node} come from Kubernetes, or else from the members that the other hosts know.
func (v *visitor) open(ctx context.Context) (err error) {
	var pods []discover.Pod
	var unnamed error
	if cli.NamesNodes(v.Line()) {
		pods, unnamed = v.findPods(ctx)
	}
	if len(v.hosts.Targets(v.Session, pods)) == 0 {
		return command.WithHint(errors.Join(errors.New("the names for {node} are not known"), unnamed), "name each control plane node: %s", bySSH)
	}
	v.program, err = v.Builds().Load(ctx, v.NodeProgram(v.Program), pods)
	if err != nil {
		return err
	}
	v.add(pods)
	if unnamed == nil {
		return nil
	}
	clusters, err := v.observe(ctx, nodeRequest{})
	if err != nil {
		return err
	}
	seen := clusters[0].Facts.Observation
	for _, m := range seen.Members {
		if !slices.ContainsFunc(seen.Visits, func(visit health.Visit) bool { return visit.Seen.Known() && visit.Seen.Value.Own == m.Name }) {
			v.add([]discover.Pod{{Node: cmp.Or(m.Node, m.Name)}})
		}
	}
	return nil
}

func (v *visitor) findPods(ctx context.Context) (pods []discover.Pod, err error) {
	k, err := v.Find(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range k.Clusters {
		pods = append(pods, c.Pods...)
	}
	return pods, nil
}

func (v *visitor) add(pods []discover.Pod) {
	for _, t := range v.hosts.Targets(v.Session, pods) {
		if !slices.ContainsFunc(v.nodes, func(n *visited) bool { return n.target.Name == t.Name }) {
			v.nodes = append(v.nodes, &visited{target: t, copy: node.TemporaryProgram{Program: v.program, Shell: t.Shell}})
		}
	}
}

func (v *visitor) close(ctx context.Context) {
	for i, err := range parallel.Map(v.nodes, func(n *visited) error { return n.copy.Remove(ctx) }) {
		if err != nil {
			v.Warn(warning.Advisory(warning.Leftover, "a copy of this program is left on %s: %v", v.nodes[i].target.Name, err))
		}
	}
}

// each calls do at once for all nodes that have not failed.
func (v *visitor) each(do func(*visited) error) {
	node.Each(v.nodes, func(_ int, n *visited) error {
		if n.err == nil {
			n.err = do(n)
		}
		return nil
	})
}

// observe asks all nodes at the same moment. It fails only if none has seen an etcd.
func (v *visitor) observe(ctx context.Context, r nodeRequest) ([]health.RecordedCluster, error) {
	there := *v.Target
	there.OnNode = true // so it needs no kubeconfig
	options, err := there.ConnectOptions()
	if err != nil {
		return nil, err
	}
	ctx = deadline.With(ctx, v.Timeout)
	r.Etcd, r.User, r.Password = v.Name, options.Username, options.Password
	for _, n := range v.nodes {
		n.answer, n.err = nodeAnswer{}, n.copy.LogIn(ctx)
	}
	copying := sync.OnceFunc(func() { v.Stepf("copying this program to the nodes; it is deleted again at the end") })
	v.each(func(n *visited) error { return n.copy.Copy(ctx, copying) })
	var reader *visited // only one node makes the members read every key
	if r.Deep {
		reader = v.widest(ctx, r)
	}
	v.each(func(n *visited) error {
		own := r
		own.Deep = n == reader
		return n.ask(ctx, own)
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return v.merge()
}

// widest returns the node that sees most of the cluster, or nil.
func (v *visitor) widest(ctx context.Context, r nodeRequest) (best *visited) {
	r.Measure = false
	v.each(func(n *visited) error { return n.ask(ctx, r) })
	for _, n := range v.nodes {
		if n.err == nil && (best == nil || health.WidestFirst(n.answer.first(), best.answer.first()) < 0) {
			best = n
		}
	}
	return best
}

func (n *visited) ask(ctx context.Context, r nodeRequest) (err error) {
	n.answer, err = askNode(ctx, &n.copy, r)
	n.noData = meansNoEtcd(err) && n.lacksData(ctx)
	if err != nil {
		return err
	}
	if state, host := n.answer.first().Node, n.target.Host; host != "" && state != nil && len(state.Pods) > 0 {
		if own := (restore.Target{PeerURLs: state.Pods[0].PeerURLs}).Host(); own != "" && own != host {
			return fmt.Errorf("this is a node of another cluster: its etcd has the address %s, not %s", own, host)
		}
	}
	return nil
}

// meansNoEtcd reports whether a node has answered that it has no etcd.
func meansNoEtcd(err error) bool {
	answer, ok := errors.AsType[*cli.ExplainedError](err)
	return ok && answer.Code == cli.ExitNotFound
}

// lacksData reports whether the node is sure to have no data of etcd at the usual place, as after kubeadm reset.
func (n *visited) lacksData(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, observeTime)
	defer cancel()
	return n.target.Shell(ctx, "test ! -e /var/lib/etcd/member", strings.NewReader(""), io.Discard) == nil
}

// healthBySSH is a [command.Flags.Trim] that makes health run as this command has, because the nodes don't have the program.
func healthBySSH(visits []health.Visit, trim func([]string) []string) func([]string) []string {
	var hosts []string
	for _, visit := range visits {
		hosts = append(hosts, visit.Login)
	}
	return func(argv []string) []string {
		if at := slices.Index(argv, "--on-node"); at >= 0 && argv[2] == "health" { // after "kubectl etcd"
			argv = slices.Concat(argv[:at], []string{"--ssh", strings.Join(hosts, ",")}, argv[at+1:])
		}
		if trim == nil {
			return argv
		}
		return trim(argv)
	}
}

func (v *visitor) merge() ([]health.RecordedCluster, error) {
	var answers []collect.Answer
	for _, n := range v.nodes {
		answer := collect.Answer{Login: n.target.Name, Clusters: n.answer.clusters}
		if n.err != nil {
			answer.Clusters, answer.Reason = nil, strings.Join(strings.Fields(n.err.Error()), " ")
			answer.Hint = cmp.Or(v.explain(n).Hints...)
		}
		if meansNoEtcd(n.err) { // the rules name the machine
			answer.NoEtcd, answer.NoData, answer.Hint = true, n.noData, cmp.Or(v.Explain(n.err, "").Hints...)
		}
		answers = append(answers, answer)
	}
	clusters := collect.Merge(answers)
	if len(clusters) == 0 {
		return nil, v.failure()
	}
	for i, c := range clusters {
		clusters[i].Way, clusters[i].ClusterFlags, clusters[i].ArchiveFlags = throughSSH, []string{"--on-node"}, v.HintFlags.Archive
		if len(clusters) > 1 || v.Name != "" {
			clusters[i].ClusterFlags = []string{"--on-node", "--etcd", c.Name}
		}
	}
	return clusters, nil
}

// hasAnswered reports whether a node has failed for another reason than its login.
func (n *visited) hasAnswered() bool {
	return errors.As(n.err, new(*cli.ExplainedError)) || node.Answered(n.err) || node.CannotRun(n.err)
}

// exists reports whether a node that has failed is known to be there.
func (n *visited) exists() bool { return n.hasAnswered() || errors.As(n.err, new(*node.SudoError)) }

// explain returns the error of a node with its next steps.
func (v *visitor) explain(n *visited) cli.Fault {
	if !n.hasAnswered() {
		return v.Explain(cli.LoginHint(n.err, n.target), "")
	}
	fault := v.Explain(n.err, "")
	if len(fault.Hints) == 0 {
		fault.Hints = []string{hint.LookOnNode.String()}
	} else if !node.CannotRun(n.err) {
		fault.Hints = append([]string{"on " + n.target.Name + ": " + fault.Hints[0]}, fault.Hints[1:]...)
	}
	return fault
}

// failure returns the errors of all nodes, with the next steps for the first that has answered.
func (v *visitor) failure() error {
	fault := v.explain(v.nodes[max(0, slices.IndexFunc(v.nodes, (*visited).hasAnswered))])
	fault.Message = "etcd could be checked on no node"
	if !slices.ContainsFunc(v.nodes, (*visited).exists) {
		fault.Hints = append(fault.Hints, hint.IfGone.String())
	}
	for _, n := range v.nodes {
		fault.Message += fmt.Sprintf("\n%s: %v", n.target.Name, n.err)
	}
	return &cli.ExplainedError{Fault: fault}
}

// backups returns the continuous backups of an etcd, as the agents on the nodes report them.
func (v *visitor) backups(c health.RecordedCluster) []agent.Backup {
	var agents []agent.Agent
	for _, n := range v.nodes {
		if n.err == nil {
			agents = append(agents, n.answer.Agents[c.Name]...)
		}
	}
	if agents == nil {
		return nil
	}
	return agent.Judge(agents)
}

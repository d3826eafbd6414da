package restorecmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

var bySSH = command.Textf("if Kubernetes is down, name the control plane nodes: %s", rerun.Set("--ssh", rerun.Login))

// newRecoverServeCommand builds the command that a recovery runs on the nodes.
func newRecoverServeCommand(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s}
	return &cobra.Command{
		Use: "serve REQUEST", Short: "Answer a request of a recovery, on a node", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(c *cobra.Command, args []string) error {
			err := remote.Serve(c.Context(), args[0], o.In, o.Out, o.work)
			if refuses(err) { // the caller adds the hints, with its own command line
				return errors.New(err.Error())
			}
			return ownersWay(err)
		},
	}
}

// refuses reports whether a node has answered, but can't take part.
func refuses(err error) bool {
	return errors.Is(err, recover.ErrRefused) || errors.Is(err, recover.ErrUnsupported)
}

// onAllNodes reaches the control plane nodes by SSH or through pods, and calls do with those that answer.
func (o *recoverOptions) onAllNodes(ctx context.Context, do func(context.Context, []*remote.Node) error) (err error) {
	if o.source.fromFile != "" { // before anything is started
		if o.file, err = source.ForNode(ctx, o.source.spec, o.source.moment); err != nil {
			return err
		}
		defer o.file.Close() //nolint:errcheck // only read
		o.warnOf(o.file.File.Warnings)
		if o.file.File.Contents.Partial {
			return recover.ErrPartial
		}
	}
	var (
		targets []remote.Target
		shells  []*relay.Shell
	)
	if len(o.ssh) > 0 {
		targets, err = o.sshTargets(ctx)
	} else {
		shells, err = o.podShells(ctx)
	}
	if err != nil {
		return err
	}
	for _, shell := range shells {
		targets = append(targets, remote.Target{Name: shell.Node, Shell: shell.Run, Parallel: true})
	}
	defer func() {
		var closing sync.WaitGroup
		for _, shell := range shells {
			closing.Go(func() {
				if err := shell.Close(ctx); err != nil {
					o.tell("warning: " + err.Error())
				}
			})
		}
		closing.Wait()
	}()
	nodes, failed := remote.Open(ctx, targets, o.NodeProgram(o.program), o.tell)
	switch err := errors.Join(failed...); {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, remote.ErrProgram), refuses(err) && (len(nodes) == 0 || !o.onlyLooks && remote.UnderWay(nodes) == nil):
		return err
	case len(nodes) == 0 && len(o.ssh) > 0:
		return cli.WithHint(err, "check that you can log in and become root: ssh %s sudo -n true", command.Quote(targets[0].Name))
	case len(nodes) == 0:
		return cli.WithHints(errors.Join(errors.New("no control plane node can be reached through a pod"), err), bySSH,
			command.Textf("or choose another image that has nsenter: %s", rerun.Set("--helper-image", rerun.Image)))
	}
	for _, err := range failed {
		o.tell("warning: " + err.Error())
	}
	return do(ctx, nodes)
}

// tell is like notice, but safe for concurrent use.
func (o *recoverOptions) tell(text string) {
	o.telling.Lock()
	defer o.telling.Unlock()
	o.Noticef("%s", text)
}

// progress returns the func that shows what the nodes report. A step that all take is shown once, unless with -o wide.
func (o *recoverOptions) progress() func(string) {
	var shown sync.Map
	wide := o.Screen().Wide
	return func(text string) {
		_, step, _ := strings.Cut(text, ": ") // after the node's name
		if wide || !recover.IsStep(step) {
			o.tell(text)
		} else if _, again := shown.LoadOrStore(step, true); !again {
			o.tell(step)
		}
	}
}

// findMain returns the main etcd of the kubeconfig's cluster.
func (o *recoverOptions) findMain(ctx context.Context) (*connect.Kubernetes, discover.Cluster, error) {
	k, err := (&cli.Target{Session: o.Session, Name: "main"}).Find(ctx)
	if absent := new(discover.NotFoundError); errors.As(err, &absent) {
		return nil, discover.Cluster{}, ownersWay(err)
	}
	if err != nil {
		return nil, discover.Cluster{}, cli.WithHints(err, bySSH, command.Textf("to read what to do when quorum is lost: %s", cli.RecoverySteps))
	}
	main, err := k.One()
	return k, main, err
}

// sshTargets returns the hosts of --ssh. The names for {node} come from Kubernetes, or else from the snapshot file.
func (o *recoverOptions) sshTargets(ctx context.Context) (targets []remote.Target, err error) {
	var nodes []restore.Target
	if strings.Contains(strings.Join(o.ssh, ","), "{node}") {
		_, main, err := o.findMain(ctx)
		for _, pod := range main.Pods {
			nodes = append(nodes, restore.Target{Name: pod.Node, PeerURLs: pod.PeerURLs})
		}
		if o.file != nil && len(nodes) < len(o.file.File.Members) { // an API server on an empty etcd doesn't know all the nodes
			for _, m := range o.file.File.Members {
				if !slices.ContainsFunc(nodes, func(n restore.Target) bool { return n.Name == m.Name }) {
					nodes = append(nodes, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
				}
			}
		}
		// ssh may pass a name to a shell.
		nodes = slices.DeleteFunc(nodes, func(n restore.Target) bool { return len(validation.IsDNS1123Subdomain(n.Name)) > 0 })
		if len(nodes) == 0 {
			return nil, cli.WithHints(errors.Join(errors.New("the names for {node} are not known"), err), bySSH)
		}
		if err := o.refuseOwner(&main.Owner); err != nil {
			return nil, err
		}
	}
	for _, host := range o.ssh {
		if !strings.Contains(host, "{node}") {
			targets = append(targets, remote.Target{Name: host, Shell: remote.SSH(host)})
			continue
		}
		for _, n := range nodes {
			name := strings.ReplaceAll(host, "{node}", n.Name)
			targets = append(targets, remote.Target{Name: name, Host: n.Host(), Shell: remote.SSH(name)})
		}
	}
	return targets, nil
}

// podShells returns a shell for each control plane node that is ready, if the user allows their pods.
func (o *recoverOptions) podShells(ctx context.Context) (shells []*relay.Shell, err error) {
	k, main, err := o.findMain(ctx)
	if err != nil {
		return nil, err
	}
	if err := o.refuseOwner(&main.Owner); err != nil {
		return nil, err
	}
	for _, pod := range main.Pods {
		if !pod.NodeReady {
			o.Noticef("warning: node %s is not ready, so no pod can run there; use SSH instead, with a login such as root@{node}: %s", pod.Node, rerun.Set("--ssh", rerun.Login).With(o.HintFlags))
			continue
		}
		shell, err := k.Shell(ctx, pod, o.image)
		if err != nil {
			return nil, cli.WithHints(err, bySSH)
		}
		shells = append(shells, shell)
		o.Noticef("%s needs a temporary privileged pod (image %s)", pod.Node, shell.Image)
	}
	if !o.yes && !o.AtTerminal() {
		return nil, cli.Usagef("these pods need confirmation, and there is no terminal to ask").Hints(
			command.Textf("to allow them, and all that the command does: %s", rerun.Add("--yes")), bySSH)
	}
	return shells, o.Agreed(ctx, fmt.Sprintf("Start a temporary privileged pod in %s on each of these nodes, to look at it? That stops nothing.", main.Namespace), o.yes)
}

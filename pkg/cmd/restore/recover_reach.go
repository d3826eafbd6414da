package restore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain/replace"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var bySSH = command.Textf("if Kubernetes is down, name the control plane nodes: %s", rerun.Set("--ssh", rerun.Login))

// newRecoverServeCommand builds the command that a recovery runs on the nodes.
func newRecoverServeCommand(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s}
	return &cobra.Command{
		Use: "serve REQUEST", Short: "Answer a request of a recovery, on a node", Args: cobra.ExactArgs(1), Hidden: true,
		RunE: func(c *cobra.Command, args []string) error {
			if request, ok := strings.CutPrefix(args[0], replace.Prefix); ok {
				return replace.Serve(c.Context(), request, o.In, o.Out, recover.IsUnderWay)
			}
			if args[0] == rebuild.Argument {
				if err := rebuild.Serve(c.Context(), o.In, o.Out, o.prove); err != nil {
					return errors.New(err.Error()) // the caller adds the hints
				}
				return nil
			}
			err := recover.ServeCaller(c.Context(), args[0], o.In, o.Out, o.work)
			absent, _ := errors.AsType[*discover.NotFoundError](err)
			if refuses(err) || absent != nil && absent.Restore == "" { // the caller adds the hints, with its own command line
				return errors.New(err.Error())
			}
			return ownersWay(err)
		},
	}
}

// refuses reports whether a node has answered, but can't take part.
func refuses(err error) bool {
	return errors.Is(err, recover.ErrRefused) || errors.Is(err, nodecheck.ErrUnsupported) || errors.As(err, new(*node.ByHandError))
}

// onAllNodes reaches the control plane nodes by SSH or through pods, and calls do with those that answer.
func (o *recoverOptions) onAllNodes(ctx context.Context, do func(context.Context, []*recover.Remote) error) (err error) {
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
	shells := &cli.PodShells{Session: o.Session, Image: o.image}
	defer shells.Close(ctx)
	var program *node.Binary
	found, err := o.targets(ctx, shells, func(pods []discover.Pod) (err error) {
		program, err = o.Builds().Load(ctx, o.NodeProgram(o.program), pods)
		return err
	})
	if err != nil {
		return err
	}
	nodes, failed := recover.OpenNodesWith(ctx, found, program, o.tell)
	if more := o.moreTargets(found, nodes); len(more) > 0 {
		found = append(found, more...)
		nodes, failed = recover.OpenNodesWith(ctx, found, program, o.tell)
	}
	switch err := errors.Join(failed...); {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, recover.ErrProgram), (refuses(err) || node.CannotRun(err)) && (len(nodes) == 0 || !o.onlyLooks && recover.UnderWay(nodes) == nil):
		return err
	case len(nodes) == 0 && errors.As(err, new(*discover.NotFoundError)):
		return o.explainBare(errors.New(err.Error()))
	case len(nodes) == 0 && len(o.ssh) > 0,
		errors.As(err, new(*node.SudoError)) && len(o.Lost) == 0 && !o.onlyLooks && recover.UnderWay(nodes) == nil: // that node is not lost
		return cli.LoginHint(err, found[0])
	case len(nodes) == 0:
		return cli.WithHints(errors.Join(errors.New("no control plane node can be reached through a pod"), err), bySSH,
			command.Textf("or choose another image that has nsenter: %s", rerun.Set("--helper-image", rerun.Image)))
	}
	for _, err := range failed {
		o.tell(warning.AdvisoryLine("%s", err))
	}
	return do(ctx, nodes)
}

// explainBare adds the next steps to the error of machines that answer, but run no etcd.
func (o *recoverOptions) explainBare(err error) error {
	others := command.Textf("name the control plane nodes: %s", rerun.Set("--ssh", rerun.Login))
	if o.Back || o.onlyLooks {
		return cli.WithHints(err, others)
	}
	rebuild := rerun.Add("--rebuild").Without("--yes", "--lost")
	if len(o.ssh) != 1 {
		rebuild = rebuild.Set("--ssh", rerun.Login)
	}
	return cli.WithHints(err, command.Textf("if all control plane machines are gone or were reset, rebuild on one: %s", rebuild), command.Textf("otherwise, %s", others))
}

// moreTargets returns the hosts that {node} stands for according to the nodes, and that were not tried. A backup may be
// older than a member, or lack its name.
func (o *recoverOptions) moreTargets(tried []node.Target, nodes []*recover.Remote) []node.Target {
	return slices.DeleteFunc(o.ssh.Targets(o.Session, withMembers(nil, recover.UnreachedNodes(nodes))), func(t node.Target) bool {
		return slices.ContainsFunc(tried, func(before node.Target) bool { return before.Name == t.Name })
	})
}

// withMembers adds a pod for each member with a name that has none.
func withMembers(pods []discover.Pod, all []recover.ListedMember) []discover.Pod {
	for _, m := range all {
		if m.Name != "" && !slices.ContainsFunc(pods, func(pod discover.Pod) bool { return pod.Node == m.Name }) {
			pods = append(pods, discover.Pod{Node: m.Name, PeerURLs: m.PeerURLs})
		}
	}
	return pods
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
	if deadline.ProxyAway(err) { // that says nothing about quorum
		return nil, discover.Cluster{}, err
	}
	if err != nil {
		return nil, discover.Cluster{}, cli.WithHints(err, bySSH, command.Textf("to read what to do when quorum is lost: %s", cli.RecoverySteps))
	}
	main, err := k.One()
	return k, main, err
}

// targets returns the hosts of --ssh, or else pods. The names for {node} come from Kubernetes, or else from the snapshot
// file. It calls load with the pods that are known, before it asks anything.
func (o *recoverOptions) targets(ctx context.Context, shells *cli.PodShells, load func([]discover.Pod) error) ([]node.Target, error) {
	if len(o.ssh) > 0 && !strings.Contains(strings.Join(o.ssh, ","), "{node}") {
		return o.ssh.Targets(o.Session, nil), load(nil)
	}
	k, main, err := o.findMain(ctx)
	if err := o.admit(&main); err != nil {
		return nil, err
	}
	if len(o.ssh) == 0 {
		if err != nil {
			return nil, err
		}
		if err := load(main.Pods); err != nil {
			return nil, err
		}
		return shells.Ask(ctx, k, main, o.yes, bySSH)
	}
	if o.file != nil { // an API server on an empty etcd doesn't know all the nodes
		if all := recover.MembersOf(ctx, o.file.File); len(main.Pods) < len(all) {
			main.Pods = withMembers(main.Pods, all)
		}
	}
	targets := o.ssh.Targets(o.Session, main.Pods)
	if len(targets) == len(o.ssh.Targets(o.Session, nil)) {
		return nil, cli.WithHints(errors.Join(errors.New("the names for {node} are not known"), err), bySSH)
	}
	return targets, load(main.Pods)
}

package restore

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// rebuildFlags are the flags of "kubectl etcd recover --rebuild".
type rebuildFlags struct {
	wanted                       bool
	files, name, address, socket string
}

func (f *rebuildFlags) add(flags *pflag.FlagSet) {
	flags.BoolVar(&f.wanted, "rebuild", false, "make one bare machine the control plane, after losing the old one")
	flags.StringVar(&f.files, "node-files", "", "with --rebuild: tar `FILE` of an old node's /etc/kubernetes")
	flags.StringVar(&f.name, "node-name", "", "with --rebuild: `NAME` of the new node (default the machine's host name)")
	flags.StringVar(&f.address, "node-address", "", "with --rebuild: `IP` address of the new node (default the one nearest to the old nodes)")
	flags.StringVar(&f.socket, "cri-socket", "", "with --rebuild: `SOCKET` of the container runtime (default the one that the machine has)")
}

// completeRebuild refuses flags that don't go together.
func (o *recoverOptions) completeRebuild() error {
	_, badAddress := netip.ParseAddr(o.rebuild.address)
	switch f := o.rebuild; {
	case !f.wanted:
		return nil
	case o.Survivor:
		return cli.AgainWithout(cli.Usagef("leave out --from-this-node: a bare machine has no data of its own"), "--from-this-node")
	case len(o.Lost) > 0:
		return cli.AgainWithout(cli.Usagef("leave out --lost: with --rebuild, all old members count as lost"), "--lost")
	case o.onNode == (len(o.ssh) > 0), len(o.ssh) > 1, strings.Contains(strings.Join(o.ssh, ""), "{node}"):
		return cli.RunThis(cli.Usagef("--rebuild needs exactly one machine in --ssh, or --on-node on that machine; more nodes join afterwards"),
			rerun.Set("--ssh", rerun.Login).Without("--on-node"))
	case f.address != "" && badAddress != nil:
		return cli.RunThis(cli.Usagef("--node-address %q is not an IP address", f.address), rerun.Set("--node-address", rerun.IP))
	case !o.source.hasSource() && len(o.source.Identities) > 0:
		return noMoment()
	case !o.source.hasSource():
		return cli.Usagef("the backup to rebuild from is missing").Hints(
			command.Textf("from the agent's archive, with its key file: %s", rerun.Set("--identity", rerun.File).Add("--latest")),
			command.Textf("or from a snapshot, with a tar file of an old node's keys: %s", rerun.Set("--from-file", rerun.File).Set("--node-files", rerun.File)))
	}
	return nil
}

// runRebuild is recover --rebuild. It uses no kubeconfig: that cluster is gone, and another one must not be asked.
func (o *recoverOptions) runRebuild(ctx context.Context) error {
	return o.rebuildOn(ctx, o.openMachine)
}

// rebuildOn checks the backup's flags and files, and only then opens the machine.
func (o *recoverOptions) rebuildOn(ctx context.Context, open func(context.Context) (*rebuild.Machine, error)) error {
	if !o.source.spec.NamesArchive() && o.source.spec.NamesBackup() && o.rebuild.files == "" {
		return o.missingFiles(ctx)
	}
	given, err := o.givenFiles()
	if err != nil {
		return err
	}
	hasFile := o.source.fromFile != "" || o.source.spec.NamesDataDir() // for that, complete has required --on-node
	if !hasFile {
		if err := missingArchive(o.FindArchiveByKey(ctx, &o.source.spec)); err != nil {
			return err
		}
	}
	request := rebuild.Request{
		Request: o.request(), Files: given, Name: o.rebuild.name, Address: o.rebuild.address, Socket: o.rebuild.socket, Now: o.source.now,
	}
	if hasFile {
		if err := request.OpenFile(ctx); err != nil {
			return err
		}
		defer request.File.Close() //nolint:errcheck // only read
	}
	machine, err := open(ctx)
	if err != nil {
		return err
	}
	return o.explainRebuild(o.rebuildMachine(ctx, machine, request))
}

// missingFiles returns the usage error for a snapshot without --node-files.
func (o *recoverOptions) missingFiles(ctx context.Context) error {
	complaint := cli.Usagef("this backup has only etcd's data, and --rebuild also needs an old node's keys and manifests").Hint(
		"pass a tar file of its /etc/kubernetes: %s", rerun.Set("--node-files", rerun.File))
	if info, err := os.Stat(o.source.fromFile); err != nil || !info.Mode().IsRegular() { // nothing is fetched for an error
		return complaint
	}
	from, err := source.ForNode(ctx, o.source.spec, source.Moment{})
	if err != nil {
		return complaint
	}
	defer from.Close() //nolint:errcheck // only read
	system := rebuild.SystemOf(ctx, from.File)
	if !system.Recognised() && ctx.Err() == nil {
		return o.explainRebuild(fmt.Errorf("%w: %w", recover.ErrRefused, rebuild.NotKubeadm()))
	}
	return o.notForKubeadm(system, complaint)
}

// givenFiles returns the files of --node-files, or nil.
func (o *recoverOptions) givenFiles() ([]rebuild.Candidate, error) {
	if o.rebuild.files == "" {
		return nil, nil
	}
	file, err := os.Open(o.rebuild.files)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	plain, err := o.Decrypted(o.source.ArchiveFlags, file)
	if err != nil {
		return nil, err
	}
	set, err := nodefiles.ReadTar(plain)
	if err != nil {
		return nil, command.WithHint(fmt.Errorf("%w: read %s: %w", recover.ErrRefused, o.rebuild.files, err),
			"pass a tar file of an old node's /etc/kubernetes, without tmp and recover: %s", rerun.Set("--node-files", rerun.File))
	}
	return rebuild.GivenFiles(o.rebuild.files, set), nil
}

func (o *recoverOptions) openMachine(ctx context.Context) (*rebuild.Machine, error) {
	if o.onNode && os.Geteuid() != 0 {
		return nil, command.WithHint(fmt.Errorf("%w: --rebuild with --on-node needs root", recover.ErrRefused), "become root, and run this again: %s", rerun.Same())
	}
	program, err := o.Builds().Load(ctx, o.NodeProgram(o.program), nil)
	if err != nil {
		return nil, err
	}
	target := node.Target{Name: "this machine", Shell: node.Local}
	if !o.onNode {
		target = o.ssh.Targets(o.Session, nil)[0]
	}
	machine, err := rebuild.Open(ctx, target, program, o.listener())
	if err != nil && !o.onNode && ctx.Err() == nil && !node.CannotRun(err) {
		return nil, cli.LoginHint(err, target)
	}
	return machine, err
}

// rebuildMachine shows the plan, asks, runs it, and shows what remains to do.
func (o *recoverOptions) rebuildMachine(ctx context.Context, machine *rebuild.Machine, request rebuild.Request) error {
	plan, err := rebuild.PlanMachine(ctx, machine, request)
	if rejection, ok := errors.AsType[*rebuild.Rejection](err); ok {
		return o.notForKubeadm(rejection.System, err)
	}
	if err != nil {
		return err
	}
	defer plan.Close()
	switch plan.Stage {
	case rebuild.Bare:
		if err := o.printRebuildPlan(ctx, plan); err != nil || o.dryRun {
			return err
		}
	case rebuild.UnderWay:
		o.Noticef("the rebuild of %s is under way", plan.Plan.Node)
	default:
		o.Noticef("%s was already rebuilt from this backup, so nothing is restored; checking the result", plan.Plan.Node)
	}
	if o.dryRun {
		return o.Print(render.Object{Kind: "RebuildPlan", Name: plan.Plan.Node, Value: plan.Plan}, cli.NothingChanged)
	}
	if err := o.agreeTo(ctx, plan.Question); err != nil {
		return err
	}
	result, err := plan.Run(ctx)
	if err != nil {
		return err
	}
	err = o.Print(render.Object{Kind: "Rebuild", Name: result.Node, Value: result}, func(s *render.Screen) { viewRebuilt(s, result, o.KubeFlags()) })
	if err == nil && len(result.Proof.Problems) > 0 {
		err = cli.ExitWith(cli.ExitFindings)
	}
	return err
}

var withoutRebuild = rerun.Without("--rebuild", "--node-files", "--node-name", "--node-address", "--cri-socket", "--yes")

// sameMachine is sameWay, also for --on-node.
func (o *recoverOptions) sameMachine(args ...string) command.Command {
	if o.onNode {
		return o.sameWay(append(args, "--on-node")...)
	}
	return o.sameWay(args...)
}

// explainRebuild adds the next steps to an error.
func (o *recoverOptions) explainRebuild(err error) error {
	var (
		other      *rebuild.OtherError
		refusal    *rebuild.Refusal
		rejection  *rebuild.Rejection
		unfinished *rebuild.UnfinishedError
		again      = command.Textf("then run this again: %s", rerun.Same())
	)
	switch {
	case errors.As(err, new(*rebuild.ResultError)):
		return command.WithHint(err, "to see the result, run this again: %s", rerun.Same())
	case errors.Is(err, context.Canceled):
	case errors.As(err, &other) && other.UnderWay:
		return command.WithHints(err, command.Textf("to go on with that one: %s", o.sameMachine()), command.Textf("to give it up: %s", o.sameMachine("undo")))
	case other != nil:
		return command.WithHints(err, command.Textf("to restore this backup there: %s", withoutRebuild),
			command.Textf("to start again with a bare machine, run there first: kubeadm reset"))
	case errors.As(err, &refusal) && refusal.Choose != 0:
		return command.WithHint(err, "choose one: %s", map[rebuild.Choice]rerun.Line{
			rebuild.ChooseName:    rerun.Set("--node-name", rerun.NodeName),
			rebuild.ChooseAddress: rerun.Set("--node-address", rerun.IP),
			rebuild.ChooseSocket:  rerun.Set("--cri-socket", rerun.Socket),
		}[refusal.Choose])
	case refusal != nil:
		return command.WithHints(err, command.Textf("%s", refusal.Next), again)
	case errors.As(err, &rejection):
		return command.WithHints(err, append(waysToOldFiles(rejection.Unlisted), wayPastRejection(rejection))...)
	case errors.Is(err, recover.ErrReturned):
		return command.WithHints(err, command.Textf("on the machine, find the cause in /var/log/pods, or in the kubelet's log: journalctl -u kubelet"), again)
	case errors.As(err, &unfinished) && !errors.As(err, new(*nodecheck.ObstacleError)):
		return command.WithHint(err, "remove the cause, then run this again: %s", rerun.Same())
	}
	return err
}

func wayPastRejection(r *rebuild.Rejection) command.Text {
	if strings.Contains(r.Next, "--node-files") {
		return command.Textf("%s: %s", r.Next, rerun.Set("--node-files", rerun.File))
	}
	return command.Textf("%s", r.Next)
}

// waysToOldFiles returns the hint for a bucket whose old versions could not be listed, or none if unlisted is nil.
func waysToOldFiles(unlisted error) []command.Text {
	const mayExist = "if node files were deleted, the bucket may have old versions"
	switch {
	case unlisted == nil:
		return nil
	case errors.Is(unlisted, store.ErrDenied):
		return []command.Text{command.Textf(mayExist + "; to use them, allow the store's keys s3:ListBucketVersions and s3:GetObjectVersion")}
	}
	return []command.Text{command.Textf(mayExist+", but the search failed (%v); to search again: %s", unlisted, rerun.Same())}
}

package restorecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/recovery"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tmpfile"
)

const recoverExample = `  # Go back to a snapshot, or to an earlier moment of an archive, with only a kubeconfig
  kubectl etcd recover snapshot.db
  kubectl etcd recover --archive archive --identity archive-key.txt --to-time 15m

  # Kubernetes is down: see what is left on the nodes, and start from the newest data
  kubectl etcd recover --ssh root@node0,root@node1,root@node2

  # Without SSH: as root on the control plane node that has the backup; on the others, leave out the backup
  kubectl etcd recover --on-node snapshot.db`

const recoverLong = `Restores a control plane that kubeadm has set up, on all its nodes, with one command.

It reaches the nodes through pods, or by SSH if Kubernetes is down. It shows what would be lost, and asks.
The old data is kept, and comes back by itself if Kubernetes doesn't start.

If the command is interrupted, run it again. kubectl etcd help recovery explains each situation.`

// recoverOptions are the options of "kubectl etcd recover".
type recoverOptions struct {
	warned []string // about the backup

	*cli.Session
	recover.Options
	source restoreOptions // what is restored
	onNode bool
	yes    bool
	dryRun bool

	onlyLooks bool // this is recover status
	overrule  []string
	overruled []recover.ObstacleKind // overrule, parsed

	ssh     []string
	image   string
	program string
	newest  bool               // the archive is restored only if no node has newer data
	file    *source.Restorable // of --from-file
	telling sync.Mutex
	allLost bool // no node had data to go back to
}

// NewRecoverCommand builds "kubectl etcd recover".
func NewRecoverCommand(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s, source: restoreOptions{Target: cli.NewTarget(s), now: time.Now}}
	c := &cobra.Command{
		Use: "recover [FILE | URL]", Short: "Restore the running control plane in place",
		Long: recoverLong, Example: recoverExample, GroupID: cli.GroupBackup,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	c.AddCommand(newRecoverStatusCommand(s), newRecoverUndoCommand(s), newRecoverServeCommand(s))
	o.addFlags(c)
	o.source.addSource(c.Flags())
	cli.AddOverrideOwner(c.Flags(), &o.OverrideOwner)
	c.Flags().BoolVar(&o.Survivor, "from-this-node", false, "with --on-node: restore what this node's etcd has stored, after quorum was lost")
	o.addRunFlags(c)
	return c
}

func (o *recoverOptions) complete(args []string) error {
	if !o.onNode && (o.Survivor || o.source.fromDataDir != "") {
		return cli.Usagef("--from-this-node and --from-data-dir work only as root on a control plane node").Hint(
			"run this there: %s", rerun.Add("--on-node").Without("--ssh"))
	}
	archive := o.source.Location != "" || len(args) > 0 && cli.IsLocation(args[0])
	if o.newest = !o.onNode && archive && o.source.given() == 0; o.newest {
		o.source.latest = true
	}
	if err := o.source.completeSource(args); err != nil {
		return err
	}
	if o.source.hasSource() && o.Survivor {
		return cli.AgainWithout(cli.Usagef("--from-this-node and a backup can't be combined: leave out --from-this-node"), "--from-this-node")
	}
	if !o.onNode && o.source.spec.NamesDataDir() { // its snapshot would be an unencrypted copy on this machine
		return cli.Usagef("a data directory can be recovered only as root on a control plane node").Hint(
			"run this there: %s", rerun.Add("--on-node").Without("--ssh"))
	}
	o.source.spec.WritesBack = true
	o.Snapshot = source.ReadyFile(o.source.spec, o.source.moment)
	return nil
}

func (o *recoverOptions) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&o.onNode, "on-node", false, "do only this node's part; run it as root on each control plane node")
	c.Flags().StringSliceVar(&o.ssh, "ssh", nil, "reach the nodes by SSH at these `HOSTS`: root@node0,root@node1,… or root@{node}")
	cli.AddYes(c.Flags(), &o.yes)
	c.Flags().StringVar(&o.image, "image", "", "container `IMAGE` with nsenter, for the pods (default one that the node has, or busybox)")
	c.Flags().StringVar(&o.program, "program", "", "`FILE` of kubectl-etcd for the nodes, if this one can't run on them")
}

func (o *recoverOptions) addRunFlags(c *cobra.Command) {
	c.Flags().StringSliceVar(&o.Lost, "lost", nil, "`MEMBERS` whose nodes are switched off; separate them with commas")
	c.Flags().IntVar(&o.Port, "port", recover.DefaultPort, "`PORT` where the control plane nodes reach each other")
	c.Flags().DurationVar(&o.GiveUpAfter, "give-up-after", 10*time.Minute, "go back to the old data if the control plane doesn't start within this `TIME`")
	c.Flags().StringSliceVar(&o.overrule, "overrule", nil, "go on although these `CHECKS` fail: certificate, kubelet, encryption-config, port, peer-port")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "check the nodes and the backup, but stop and restore nothing")
}

func (o *recoverOptions) run(ctx context.Context) error {
	if err := o.RefuseNamespace("recover", nil); err != nil {
		return err
	}
	for _, name := range o.overrule {
		if o.overruled = append(o.overruled, recover.ObstacleKind(name)); !slices.Contains(recover.Uncertain(), recover.ObstacleKind(name)) {
			return cli.RunThis(cli.Usagef("--overrule %q is not one of %q", name, recover.Uncertain()), rerun.Set("--overrule", rerun.Choice))
		}
	}
	switch {
	case !o.onNode:
		return o.onAllNodes(ctx, o.recoverAll)
	case len(o.ssh) > 0:
		return cli.AgainWithout(cli.Usagef("--ssh and --on-node can't be combined: leave out --on-node"), "--on-node")
	}
	node, journal, err := recover.Here()
	if err != nil {
		return ownersWay(err)
	}
	if o.Back && journal == nil {
		o.Noticef("there is nothing to undo: this node has taken part in no recovery")
		return nil
	}
	if !journal.UnderWay() { // otherwise the other nodes wait for this one
		if err := recovery.ExamineNode(ctx, node, o.request(), o.overruled); err != nil {
			return ownersWay(err, cli.OverrideHint)
		}
	}
	o.Node = node
	o.source.outDir = filepath.Join(o.Node.DataDir, "restored") // only temporary files, on this disk
	switch {
	case o.dryRun:
		return o.check(ctx)
	case o.Snapshot != "" || !o.source.hasSource():
	case journal.UnderWay():
		o.Noticef("%s", command.Textf("this node goes on with its recovery to revision %d; to choose another state, give up first: %s",
			journal.State.Plan.Revision, command.New(command.Nothing, "recover", "undo", "--on-node")))
	default:
		if err := o.fetch(ctx, o.Node.SnapshotPath()); err != nil {
			return err
		}
	}
	if question := recovery.QuestionOnNode(journal, o.Options); question != recovery.NoQuestion {
		if err = o.review(ctx); err == nil {
			err = o.Agreed(ctx, o.questionText(question), o.yes)
		}
		if err != nil {
			if o.Snapshot == o.Node.SnapshotPath() && !journal.UnderWay() {
				err = errors.Join(err, os.Remove(o.Snapshot))
			}
			return err
		}
	}
	o.Notice = func(text command.Text) { o.Noticef("%s", text) }
	proof, err := o.work(ctx, o.Options)
	if err != nil || proof == nil {
		return ownersWay(err, cli.OverrideHint)
	}
	return o.printProof(proof)
}

// work does this node's part. The node that had the data then tests the control plane: a test from
// one node is enough.
func (o *recoverOptions) work(ctx context.Context, options recover.Options) (_ *recover.Proof, err error) {
	options.Etcd = o.connectOwn
	if err := recover.Run(ctx, options); err != nil {
		return nil, err
	}
	journal, err := recover.ReadJournal(recover.Kubernetes)
	if err != nil || journal == nil || journal.State.Phase != recover.Done || journal.State.Plan.From != options.Node.Member {
		return nil, err
	}
	options.Notice(command.Textf("testing the control plane"))
	c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: 5 * time.Second, Logger: o.Log})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	return journal.Prove(ctx, c.Sources())
}

// ownersWay adds to an error the restore procedure of the tool that manages this
// control plane.
func ownersWay(err error, more ...command.Text) error {
	managed, absent := new(recover.ManagedError), new(discover.NotFoundError)
	switch {
	case errors.As(err, &managed):
		way := command.Textf("%s", cmp.Or(managed.Owner.Restore, managed.Owner.Advice))
		return cli.WithHints(cli.ManagedBy(discover.Cluster{Name: "main", Owner: managed.Owner}, "restore"), append([]command.Text{way}, more...)...)
	case errors.As(err, &absent) && absent.Restore != "":
		return cli.WithHint(err, "%s", absent.Restore)
	}
	return err
}

func (o *recoverOptions) check(ctx context.Context) (err error) {
	o.Noticef("this node runs the member %s, with its data in %s", o.Node.Member, o.Node.DataDir)
	if !o.source.hasSource() {
		return nil
	}
	o.source.dryRun = true
	from, err := o.source.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	if from.File == nil {
		return o.source.printArchivePlan(from)
	}
	o.warnOf(from.File.Warnings)
	o.Noticef("the backup is intact, up to revision %d", from.File.Contents.Revision)
	if o.Snapshot == "" { // the review needs a plain file; this one has no name, and is beside etcd's own data
		plain, err := tmpfile.Create(restore.WorkDir(o.Node.DataDir))
		if err != nil {
			return err
		}
		defer tmpfile.Close(plain) //nolint:errcheck // a temporary file
		if err := o.Node.CheckFree(from.File.Size); err != nil {
			return fmt.Errorf("%w: %w", recover.ErrRefused, err)
		}
		if err := from.File.Copy(ctx, plain); err != nil {
			return err
		}
		o.Snapshot = fmt.Sprintf("/proc/self/fd/%d", plain.Fd())
	}
	return o.review(ctx)
}

// warnOf prints what is wrong with a backup that can still be restored.
func (o *recoverOptions) warnOf(warnings []string) {
	for _, warning := range warnings {
		if !slices.Contains(o.warned, warning) {
			o.warned = append(o.warned, warning)
			o.NoticeWrapped("warning: %s", warning)
		}
	}
}

// review warns about what this node's snapshot contains, or refuses it.
func (o *recoverOptions) review(ctx context.Context) error {
	if o.Snapshot == "" {
		return nil
	}
	review, err := o.Node.Review(ctx, o.Snapshot)
	if err != nil {
		return fmt.Errorf("%w: %w", recover.ErrRefused, err)
	}
	o.warnOf(review.Warnings)
	left, _ := o.Node.Look(ctx, nil) // unreadable data has revision 0
	for _, warning := range recovery.WarningsOnNode(left.Revision, review) {
		o.warn(warning, review)
	}
	screen := o.PlanScreen()
	viewReview(screen, review, o.HintFlags)
	return errors.Join(screen.Flush(), o.refuseOwner(review.Owner))
}

func (o *recoverOptions) refuseOwner(owner *discover.Owner) error {
	return ownersWay(recovery.CheckOwner(owner, o.OverrideOwner), cli.OverrideHint)
}

// fetch writes the state to restore into a snapshot file, and shows which changes
// the restore undoes.
func (o *recoverOptions) fetch(ctx context.Context, path string) (err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	from, err := o.source.open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	o.warnOf(from.File.Warnings)
	if err := o.Node.CheckFree(from.File.Size); err != nil {
		return fmt.Errorf("%w: %w", recover.ErrRefused, err)
	}
	file, err := durable.Create(path, true)
	if err != nil {
		return err
	}
	defer file.Discard()
	if err := from.File.Copy(ctx, file); err != nil {
		return err
	}
	if err := file.Commit(); err != nil {
		return err
	}
	o.Snapshot, o.Highest = path, from.Highest()
	if from.Plan == nil {
		return nil
	}
	screen := o.PlanScreen()
	viewMoment(screen, from.Plan, o.source.now())
	viewLoss(screen, from.Loss, from.Plan.Revision, from.Plan.Newest)
	return screen.Flush()
}

// printProof shows what works after the recovery.
func (o *recoverOptions) printProof(proof *recover.Proof) (err error) {
	if o.Format.Structured() {
		err = o.Format.Print(o.Out, render.Object{Kind: "RecoveryProof", Name: "main", Value: proof})
	} else {
		screen := o.Screen()
		viewRecovered(screen, proof)
		err = screen.Flush()
	}
	if err == nil && len(proof.Problems) > 0 {
		err = cli.ExitWith(cli.ExitFindings)
	}
	return err
}

// questionText returns the text that the user must confirm.
func (o *recoverOptions) questionText(question recovery.Question) string {
	switch question {
	case recovery.AskFinishOther:
		return "Finish the recovery that is under way? It stops Kubernetes, and replaces its data."
	case recovery.AskLostMeanwhile:
		return o.withLost("The other nodes finish the recovery that is under way if they can, or else go back to the old data.")
	case recovery.AskUndo:
		return o.withLost("Kubernetes stops, and starts again with the data from before the recovery. Everything written since then is lost.")
	case recovery.AskOwnData:
		return o.withLost("Kubernetes stops, and starts again with what this node's etcd has stored.")
	case recovery.AskSnapshot:
		return o.withLost("Kubernetes stops, and starts again as it was when the snapshot was taken. Everything written since then is lost.")
	}
	return ""
}

func (o *recoverOptions) withLost(text string) string {
	if len(o.Lost) > 0 {
		text += " The nodes of " + strings.Join(o.Lost, ", ") + " must be switched off, and stay so."
	}
	return text + " Continue?"
}

// connectOwn connects to this node's own member, with the node's certificates.
func (o *recoverOptions) connectOwn(ctx context.Context) (*clientv3.Client, func() error, error) {
	c, err := connect.OpenOne(ctx, connect.Options{NodeRoot: "/", Name: "main", Timeout: 5 * time.Second, Logger: o.Log})
	if err != nil {
		return nil, nil, err
	}
	if own := c.Members[0]; own.Err != nil {
		return nil, nil, errors.Join(own.Err, c.Close())
	}
	return c.Members[0].Client.Raw(), c.Close, nil
}

// newRecoverUndoCommand builds the command that goes back to the old data.
func newRecoverUndoCommand(s *cli.Session) *cobra.Command {
	o := &recoverOptions{Session: s}
	o.Back = true
	c := &cobra.Command{
		Use: "undo", Short: "Go back to the data from before a recovery", Args: cobra.NoArgs,
		Example: "  # Through pods; if Kubernetes is down, add --ssh with the nodes\n  kubectl etcd recover undo",
		RunE:    func(c *cobra.Command, _ []string) error { return o.run(c.Context()) },
	}
	o.addFlags(c)
	o.addRunFlags(c)
	return c
}

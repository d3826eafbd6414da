package backupcmd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const tailExample = `  # Show changes as they happen
  kubectl etcd tail --cacert ca.crt --cert client.crt --key client.key

  # Which Deployments were deleted in the last two hours?
  kubectl etcd tail --archive archive --identity archive-key.txt --from -2h --deletes --resource deployments -n shop

  # Yesterday's Events, which Kubernetes no longer has
  kubectl etcd tail --archive archive --identity archive-key.txt --from -30h --to -20h --resource events

  # Add only the changes to an archive that already has a full backup
  kubectl etcd tail --into archive --recipient age1… --cacert ca.crt --cert client.crt --key client.key`

const tailLong = `Shows changes in etcd, live or from an archive: revision, time, operation, object, and the revision just
before. Values are not shown.

To bring back a deleted object, use kubectl etcd undelete TYPE/NAME.

To go back to just before a change, pass its last column as --to-revision to kubectl etcd recover
(for kubeadm) or kubectl etcd restore.

With --into the changes are written to an archive, without a new full backup.`

// tailOptions are the options of "kubectl etcd tail".
type tailOptions struct {
	cli.Target
	cli.ArchiveFlags
	into      string
	from, to  string
	resources []string
	namespace string
	object    string
	deletes   bool
	flush     time.Duration
	scratch   string

	spec        source.Spec
	first, last source.Moment // of --from and --to
	now         func() time.Time
	lost        registry.Object // the deleted object for the hint at the end
}

// NewTailCommand builds "kubectl etcd tail".
func NewTailCommand(s *cli.Session) *cobra.Command {
	o := &tailOptions{Target: cli.NewTarget(s), now: time.Now}
	c := &cobra.Command{
		Use: "tail [CLUSTER]", Short: "Show changes in etcd, live or from an archive",
		Long: tailLong, Example: tailExample, GroupID: cli.GroupLook, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	o.AddReader(flags)
	flags.StringVar(&o.into, "into", "", "`LOCATION` of an archive to write the changes to")
	flags.StringArrayVar(&o.Recipients, "recipient", nil, "with --into: encrypt with this public `KEY`; repeat it for several (or "+cli.RecipientEnv+")")
	flags.BoolVar(&o.NoEncryption, "no-encryption", false, "with --into: store the changes unencrypted, including all Secrets")
	flags.StringVar(&o.SignKey, "sign-key", "", "with --into: sign with this private key `FILE` (or "+cli.SignKeyEnv+")")
	flags.StringVar(&o.from, "from", "", "with --archive: start at this `TIME` or revision: 2h (two hours ago), 14:03, 2026-07-25T14:30:00Z")
	flags.StringVar(&o.to, "to", "", "with --archive: end at this `TIME` or revision")
	flags.StringSliceVar(&o.resources, "resource", nil, "show only these `RESOURCES`, such as pods,certificates.cert-manager.io")
	flags.StringVarP(&o.namespace, "namespace", "n", "", "show only objects in this `NAMESPACE`")
	flags.StringVar(&o.object, "name", "", "show only objects with this `NAME`, or pattern, such as web-*")
	flags.BoolVar(&o.deletes, "deletes", false, "show only deletions")
	flags.DurationVar(&o.flush, "flush", 10*time.Second, "with --into: `TIME` between uploads")
	flags.StringVar(&o.scratch, "scratch-dir", "", "with --into: `DIR` for temporary files, which are encrypted (default the user's cache)")
	flags.BoolP("follow", "f", true, "it always does")
	flags.Lookup("follow").Hidden = true // for users of "tail -f" and "kubectl logs -f"
	o.AddFlags(flags)
	return c
}

func (o *tailOptions) complete(args []string) (err error) {
	if o.first, err = cli.MomentFlag("--from", o.from, o.now()); err != nil {
		return err
	}
	if o.last, err = cli.MomentFlag("--to", o.to, o.now()); err != nil {
		return err
	}
	etcd := o.Name
	if etcd == "" && len(args) > 0 {
		etcd = args[0]
	}
	if o.spec = o.SourceSpec(o.ArchiveFlags, etcd); o.into == "" {
		o.spec = o.spec.For(o.first, o.last)
	}
	given := o.spec.NamesArchive()
	switch {
	case o.into != "" && given:
		return cli.AgainWithout(cli.Usagef("--archive and --into can't be combined: --archive reads old changes, --into stores new ones"), "--into")
	case o.into != "" && (o.namespace != "" || o.object != "" || o.deletes || len(o.resources) > 0):
		return cli.AgainWithout(cli.Usagef("--into puts every change into the archive: leave out -n, --name, --resource and --deletes"), "--namespace", "--name", "--resource", "--deletes")
	case !given && (o.from != "" || o.to != ""):
		return cli.RunThis(cli.Usagef("--from and --to work only with --archive: add --archive LOCATION, or leave them out to see new changes"), rerun.Set("--archive", rerun.Location))
	}
	if err := o.LinesOnly("tail"); err != nil {
		return err
	}
	if _, err := path.Match(o.object, ""); err != nil {
		return cli.RunThis(cli.Usagef("--name %q is not a valid pattern", o.object), rerun.Set("--name", rerun.Pattern))
	}
	if given {
		return nil
	}
	return o.Complete(args)
}

func (o *tailOptions) run(ctx context.Context) error {
	defer o.hintUndelete()
	switch {
	case o.into != "":
		return o.capture(ctx)
	case o.spec.NamesArchive():
		return source.Changes(ctx, o.spec, o.first, o.last, func(c segment.Change) error { return o.print(c) })
	}
	return o.live(ctx)
}

// hintUndelete prints how to undo a deletion that was shown. It does so at the end, because a namespace or a CRD is
// deleted after its contents.
func (o *tailOptions) hintUndelete() {
	if o.lost.Name == "" || o.Format.Structured() {
		return
	}
	undo := cli.UndeleteCommand(o.lost)
	if o.spec.NamesArchive() {
		undo = cli.UndeleteCommand(o.lost, cli.ArchiveArgs(o.spec.Archive)...)
	}
	o.Noticef("%s", command.Textf("hint: to bring back a deleted object, run for example: %s", undo).With(o.HintFlags))
}

// capture stores changes in an archive that has a full backup.
func (o *tailOptions) capture(ctx context.Context) error {
	o.Location = o.into
	o.Take(o.Getenv)
	b := &Options{Target: o.Target, Now: o.now}
	b.ArchiveFlags, b.Follow, b.Flush, b.ScratchDir = o.ArchiveFlags, true, o.flush, o.scratch
	b.SpoolBytes, b.Keep.All = 1<<30, true
	var err error
	if b.Writer, err = o.WriterKeys(o.ArchiveFlags); err != nil {
		return err
	}
	c, err := o.ConnectOne(ctx)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // the connections are only read from
	sources, err := backupSources(c)
	if err != nil {
		return err
	}
	return b.runArchive(ctx, c, sources)
}

// live shows new changes.
func (o *tailOptions) live(ctx context.Context) error {
	c, err := o.ConnectOne(ctx)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // the connections are only read from
	sources, err := backupSources(c)
	if err != nil {
		return err
	}
	rand.Shuffle(len(sources), func(i, j int) { sources[i], sources[j] = sources[j], sources[i] })
	asked := o.now()
	head, _, err := capture.Head(ctx, sources, o.Timeout)
	if err != nil {
		return fmt.Errorf("%w: %w", cli.ErrLive, err)
	}
	o.Noticef("showing changes from revision %d on, until Ctrl-C", head+1)
	o.Endless = true
	return capture.Follow(ctx, capture.Point{Revision: head, Time: asked}, capture.Options{
		Sources: sources, Timeout: o.Timeout, Logger: o.Log,
		OnEvent: func(e capture.Event) {
			if e.Lost != nil {
				o.Noticef("connection lost (%v); trying another member", e.Lost)
			}
		},
	}, o.print)
}

package cmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"time"

	"github.com/spf13/cobra"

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
	target
	archiveFlags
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

// newTailCommand builds "kubectl etcd tail".
func newTailCommand(s *session) *cobra.Command {
	o := &tailOptions{target: newTarget(s), now: time.Now}
	c := &cobra.Command{
		Use: "tail [CLUSTER]", Short: "Show changes in etcd, live or from an archive",
		Long: tailLong, Example: tailExample, GroupID: groupLook, Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.complete(args); err != nil {
				return err
			}
			return o.run(c.Context())
		},
	}
	flags := c.Flags()
	o.addReader(flags)
	flags.StringVar(&o.into, "into", "", "`LOCATION` of an archive to write the changes to")
	flags.StringArrayVar(&o.recipients, "recipient", nil, "with --into: encrypt with this public `KEY`; repeat it for several (or "+recipientEnv+")")
	flags.BoolVar(&o.noEncryption, "no-encryption", false, "with --into: store the changes unencrypted, including all Secrets")
	flags.StringVar(&o.signKey, "sign-key", "", "with --into: sign with this private key `FILE` (or "+signKeyEnv+")")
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
	o.addFlags(flags)
	return c
}

func (o *tailOptions) complete(args []string) (err error) {
	if o.first, err = momentFlag("--from", o.from, o.now()); err != nil {
		return err
	}
	if o.last, err = momentFlag("--to", o.to, o.now()); err != nil {
		return err
	}
	etcd := o.name
	if etcd == "" && len(args) > 0 {
		etcd = args[0]
	}
	if o.spec = o.sourceSpec(o.archiveFlags, etcd); o.into == "" {
		o.spec = o.spec.For(o.first, o.last)
	}
	given := o.spec.NamesArchive()
	switch {
	case o.into != "" && given:
		return againWithout(usagef("--archive and --into can't be combined: --archive reads old changes, --into stores new ones"), "--into")
	case o.into != "" && (o.namespace != "" || o.object != "" || o.deletes || len(o.resources) > 0):
		return againWithout(usagef("--into puts every change into the archive: leave out -n, --name, --resource and --deletes"), "--namespace", "--name", "--resource", "--deletes")
	case !given && (o.from != "" || o.to != ""):
		return runThis(usagef("--from and --to work only with --archive: add --archive LOCATION, or leave them out to see new changes"), rerun.Set("--archive", rerun.Location))
	}
	if err := o.linesOnly("tail"); err != nil {
		return err
	}
	if _, err := path.Match(o.object, ""); err != nil {
		return runThis(usagef("--name %q is not a valid pattern", o.object), rerun.Set("--name", rerun.Pattern))
	}
	if given {
		return nil
	}
	return o.target.complete(args)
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
	if o.lost.Name == "" || o.format.Structured() {
		return
	}
	undo := undeleteCommand(o.lost)
	if o.spec.NamesArchive() {
		undo = undeleteCommand(o.lost, archiveArgs(o.spec.Archive)...)
	}
	o.notice("%s", command.Textf("hint: to bring back a deleted object, run for example: %s", undo).With(o.hintFlags))
}

// capture stores changes in an archive that has a full backup.
func (o *tailOptions) capture(ctx context.Context) error {
	o.location = o.into
	o.take(o.getenv)
	b := &backupOptions{target: o.target, now: o.now}
	b.archiveFlags, b.follow, b.flush, b.scratchDir = o.archiveFlags, true, o.flush, o.scratch
	b.spoolBytes, b.keep.all = 1<<30, true
	var err error
	if b.writer, err = o.writerKeys(o.archiveFlags); err != nil {
		return err
	}
	c, err := o.connectOne(ctx)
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

var errLive = errors.New("read through etcd")

// live shows new changes.
func (o *tailOptions) live(ctx context.Context) error {
	c, err := o.connectOne(ctx)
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
	head, _, err := capture.Head(ctx, sources, o.timeout)
	if err != nil {
		return fmt.Errorf("%w: %w", errLive, err)
	}
	o.notice("showing changes from revision %d on, until Ctrl-C", head+1)
	o.endless = true
	return capture.Follow(ctx, capture.Point{Revision: head, Time: asked}, capture.Options{
		Sources: sources, Timeout: o.timeout, Logger: o.log,
		OnEvent: func(e capture.Event) {
			if e.Lost != nil {
				o.notice("connection lost (%v); trying another member", e.Lost)
			}
		},
	}, o.print)
}

package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/capture"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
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

	now  func() time.Time
	lost registry.Object // the deleted object for the hint at the end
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

func (o *tailOptions) complete(args []string) error {
	given := o.location != ""
	switch {
	case o.into != "" && given:
		return againWithout(usagef("--archive and --into can't be combined: --archive reads old changes, --into stores new ones"), "--into")
	case o.into != "" && (o.namespace != "" || o.object != "" || o.deletes || len(o.resources) > 0):
		return againWithout(usagef("--into puts every change into the archive: leave out -n, --name, --resource and --deletes"), "--namespace", "--name", "--resource", "--deletes")
	case !given && (o.from != "" || o.to != ""):
		return again(usagef("--from and --to work only with --archive: add --archive LOCATION, or leave them out to see new changes"), "--archive", "s3://BUCKET/PREFIX")
	}
	if err := o.linesOnly("tail"); err != nil {
		return err
	}
	if _, err := path.Match(o.object, ""); err != nil {
		return again(usagef("--name %q is not a valid pattern", o.object), "--name", "web-*")
	}
	o.take(o.getenv)
	if o.into != "" {
		o.location = o.into
	} else if !given {
		o.location = "" // a live tail ignores the archive in the environment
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
	case o.location != "":
		return o.read(ctx)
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
	if o.location != "" {
		undo = undeleteCommand(o.lost, o.readAgain()...)
	}
	o.notice("%s", command.Textf("hint: to bring back a deleted object, run for example: %s", undo).With(o.hintFlags))
}

// capture stores changes in an archive that has a full backup.
func (o *tailOptions) capture(ctx context.Context) error {
	b := &backupOptions{target: o.target, now: o.now}
	b.archiveFlags, b.follow, b.flush, b.scratchDir = o.archiveFlags, true, o.flush, o.scratch
	b.spoolBytes, b.keep.all = 1<<30, true
	var err error
	if b.writer, err = o.writerKeys(o.session); err != nil {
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

// read shows the changes in an archive.
func (o *tailOptions) read(ctx context.Context) (err error) {
	a, c, closeArchive, err := o.openTimeline(ctx, o.session, o.name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeArchive()) }()
	within, err := o.within()
	if err != nil {
		return err
	}
	reading := restore.ReadSegments(ctx, a, c.Timeline.ID, within.choose(c.Cover(), o.now()))
	defer func() { err = errors.Join(err, reading.Close()) }()
	for {
		record, err := reading.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if change, ok := record.(segment.Change); ok && within.has(change) {
			if err := o.print(change); err != nil {
				return err
			}
		}
	}
}

// bounds limit what is shown; zero values mean no limit.
type bounds struct {
	from, to           time.Time
	fromRevision, last segment.Revision

	begins, ends segment.Revision // from applies only to changes up to begins, and to only to changes from ends on
}

func (o *tailOptions) within() (b bounds, err error) {
	if b.from, b.fromRevision, err = o.bound(o.from); err != nil {
		return b, again(mistake{err}, "--from", "2h")
	}
	if b.to, b.last, err = o.bound(o.to); err != nil {
		return b, again(mistake{err}, "--to", "1h")
	}
	return b, nil
}

// bound parses a revision or a time.
func (o *tailOptions) bound(text string) (time.Time, segment.Revision, error) {
	if text == "" {
		return time.Time{}, 0, nil
	}
	var revision int64
	if n, err := fmt.Sscanf(text+"\n", "%d\n", &revision); err == nil && n == 1 && revision > 0 {
		return time.Time{}, segment.Revision(revision), nil
	}
	at, err := parseMoment(text, o.now())
	if err != nil {
		return at, 0, fmt.Errorf("%q is neither a revision nor a time, such as 2026-07-25T14:30:00Z or 2h", text)
	}
	return at, 0, nil
}

// choose returns the segments that may have changes within the bounds. Their times are only labels, and a
// clock may have been wrong for a while: no segment is skipped because of a time that contradicts the times
// before or after it.
func (b *bounds) choose(segments []store.Segment, now time.Time) []store.Segment {
	first, last := 0, len(segments)
	newest := time.Time{}
	for i, s := range segments {
		if s.Time.After(newest) && !store.Ahead(s.Time, now) {
			if newest = s.Time; s.Time.Add(time.Millisecond).Before(b.from) { // the time in a name is rounded down
				first = i + 1
			}
		}
	}
	oldest := now.AddDate(1000, 0, 0)
	for i, s := range slices.Backward(segments) {
		if s.Time.Before(oldest) {
			if oldest = s.Time; !b.to.IsZero() && s.Time.After(b.to) { // the segment may have begun earlier
				last = i + 1
			}
		}
	}
	if first >= last {
		return nil
	}
	segments = segments[first:last]
	if b.begins = segments[0].Last; segments[0].Time.Before(b.from) {
		b.from = time.Time{}
	}
	if b.ends = segments[len(segments)-1].First; store.Ahead(segments[len(segments)-1].Time, now) {
		b.to = time.Time{}
	}
	return slices.DeleteFunc(slices.Clone(segments), func(s store.Segment) bool { return s.Last < b.fromRevision || b.last > 0 && s.First > b.last })
}

// has reports whether a change of a chosen segment is within the bounds.
func (b *bounds) has(c segment.Change) bool {
	return c.Revision >= b.fromRevision && (b.last == 0 || c.Revision <= b.last) &&
		(c.Revision > b.begins || !c.Upper.Before(b.from)) && (c.Revision < b.ends || b.to.IsZero() || !c.Lower.After(b.to))
}

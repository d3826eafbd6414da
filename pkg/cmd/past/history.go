package past

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

const historyExample = `  # What was done in a namespace in the last minutes?
  kubectl etcd history -n shop

  # What changed in a Deployment in the last minutes?
  kubectl etcd history deployment/web -n shop

  # Include changes of its status
  kubectl etcd history deployment/web -n shop --status

  # Look further back, with an archive
  kubectl etcd history deployment/web -n shop --archive archive --identity archive-key.txt --since 1d`

const historyLong = `Without a name, lists the last actions: when, by which client, and what they created, changed and deleted. What
controllers did in response is left out. kubectl etcd undo takes one back by its ID.

With a name, shows when that object changed, which fields, by which client, and the command that undoes the change.
etcd itself remembers the last 5 to 10 minutes; with --identity, the agent's archive is read too.

The client is the name that it reports, such as kubectl-edit. Users are only in the API server's audit
log. Values of Secrets are not shown.

` + withoutEtcd

// historyOptions are the options of "kubectl etcd history".
type historyOptions struct {
	objectOptions
	status       bool
	since, until string
	last         source.Moment // of --until
}

// NewHistoryCommand builds "kubectl etcd history".
func NewHistoryCommand(s *cli.Session) *cobra.Command {
	o := &historyOptions{objectOptions: newObjectOptions(s)}
	c := &cobra.Command{
		Use: "history [TYPE/NAME]", Short: "List the last actions, or the changes of one object",
		Long: historyLong, Example: historyExample, Args: cobra.RangeArgs(0, 2),
		RunE: func(c *cobra.Command, args []string) (err error) {
			run := o.run
			if len(args) == 0 {
				run, o.needs, err = o.listActions, o.actionsQuestion, o.completeType("")
			} else {
				err = o.complete(args)
			}
			if err != nil {
				return err
			}
			if o.moment, err = o.EarlierFlag("--since", o.since, o.now()); err != nil {
				return err
			}
			if o.last, err = o.EarlierFlag("--until", o.until, o.now()); err != nil {
				return err
			}
			o.ReadsKeys = !o.spec.NamesBackup() || len(args) == 0
			return o.withTarget(c.Context(), run)
		},
	}
	flags := c.Flags()
	flags.BoolVar(&o.status, "status", false, "include changes of only the status")
	flags.StringVar(&o.since, "since", "", "start at this `TIME` or revision: 1d, 14:03, 2026-07-25T14:30:00Z (default the oldest change)")
	flags.StringVar(&o.until, "until", "", "end at this `TIME` or revision (default the newest change)")
	o.addObject(flags, "snapshot `FILE` to read the changes from; it contains the minutes before it")
	flags.Lookup("namespace").Usage = "`NAMESPACE` of the object (default from the context), or of the actions (default all)"
	declareObject(s, c, "namespace since until", cli.Mode{Name: "for one object", Uses: "status", On: func(l cli.Line) bool { return len(l.Args) > 0 }})
	return c
}

// objectHistory is the command's result.
type objectHistory struct {
	Object  string         `json:"object"`
	From    int64          `json:"from"` // the oldest revision that was read
	To      int64          `json:"to"`
	Begin   time.Time      `json:"begin,omitzero"` // the time of From
	End     time.Time      `json:"end,omitzero"`
	Changes []objectChange `json:"changes"`
	// ChangedBefore is the revision of a change before From. It is set only if there are no Changes.
	ChangedBefore int64 `json:"changedBefore,omitempty"`
	// Breaks are the restores and the gaps of an archive between the changes.
	Breaks []source.Crossing `json:"breaks,omitempty"`

	// withArchive and withKeys are the command lines that show more. Each is empty if it would not.
	withArchive, withKeys string
}

func (o *historyOptions) run(ctx context.Context, cluster *connect.Cluster, target planner.Target) error {
	o.spec.Prefix = target.Prefix()
	if o.spec.NamesBackup() {
		o.spec.Etcd = nil // the API server, if etcd is hidden
	} else if cluster != nil {
		live, err := readerOf(ctx, &o.Target, cluster)
		if err != nil {
			return err
		}
		o.AddEtcd(&o.spec, cluster, past.Decrypt(o.spare(live, true), o.keys))
	}
	edits, err := source.History(ctx, o.spec, target.Key(), o.moment, o.last, func(edit past.Edit) bool { return o.status || !edit.StatusOnly })
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return cli.BadOrder(err)
	}
	if errors.Is(err, past.ErrForgotten) && o.since+o.until != "" && !o.spec.NamesArchive() {
		return command.WithHints(err, command.Textf("to see the changes that are left: %s", rerun.Without("--since", "--until")),
			command.Textf("an archive reaches further back: %s", rerun.Set("--archive", rerun.Location).Without("--from-file")))
	}
	if err == nil {
		err = o.dateByLease(ctx, edits.List)
	}
	if err != nil {
		return err
	}
	found := objectHistory{Object: target.Describe(), From: edits.From, To: edits.To, Changes: o.withUndo(target, edits), Breaks: edits.Breaks}
	found.Begin, found.End, found.ChangedBefore = edits.Begin, edits.End, edits.ChangedBefore
	if edits.Further && cluster != nil && len(o.spec.Archive.Identities) == 0 {
		found.withArchive = rerun.Set("--identity", rerun.File).With(o.HintFlags)
	}
	if slices.ContainsFunc(edits.List, func(edit source.Edit) bool { return edit.Encrypted }) && o.keys == nil {
		found.withKeys = rerun.Set("--encryption-config", rerun.File).With(o.HintFlags)
	}
	return o.Print(render.Object{Kind: "ObjectHistory", Name: target.Name, Value: found}, func(s *render.Screen) { viewHistory(s, found) })
}

// dateByLease says when those changes in the running etcd happened that have no time of their own, such as deletions.
func (o *historyOptions) dateByLease(ctx context.Context, edits []source.Edit) error {
	var undated []*source.Edit
	var revisions []int64
	for i, edit := range edits {
		if edit.At.IsZero() && edit.Timeline == "" {
			undated, revisions = append(undated, &edits[i]), append(revisions, edit.Revision)
		}
	}
	if o.spec.Etcd == nil || len(undated) == 0 {
		return nil
	}
	times, err := past.TimesOf(ctx, o.spec.Etcd.Source, o.spec.Prefix, revisions...)
	for i, at := range times {
		undated[i].After = at
	}
	return err
}

package past

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

const historyExample = `  # What changed in a Deployment in the last minutes?
  kubectl etcd history deployment/web -n shop

  # Include changes of its status
  kubectl etcd history deployment/web -n shop --status

  # Look further back, with an archive
  kubectl etcd history deployment/web -n shop --archive archive --identity archive-key.txt --since 1d`

const historyLong = `Shows when an object changed, which fields, and by which client. etcd itself remembers the last 5 to 10
minutes; with --identity, the agent's archive is read too.

The client is the name that it reports, such as kubectl-edit. Users are only in the API server's audit
log. Values of Secrets are not shown.`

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
		Use: "history TYPE/NAME", Short: "Show when an object changed, what, and by which client",
		Long: historyLong, Example: historyExample, Args: cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if err := o.complete(args); err != nil {
				return err
			}
			if o.moment, err = o.EarlierFlag("--since", o.since, o.now()); err != nil {
				return err
			}
			if o.last, err = o.EarlierFlag("--until", o.until, o.now()); err != nil {
				return err
			}
			return o.withTarget(c.Context(), o.run)
		},
	}
	flags := c.Flags()
	flags.BoolVar(&o.status, "status", false, "include changes of only the status")
	flags.StringVar(&o.since, "since", "", "start at this `TIME` or revision: 1d, 14:03, 2026-07-25T14:30:00Z (default the oldest change)")
	flags.StringVar(&o.until, "until", "", "end at this `TIME` or revision (default the newest change)")
	o.addObject(flags, "snapshot `FILE` to read the changes from; it contains the minutes before it")
	declareObject(s, c, "namespace since status until")
	return c
}

// objectHistory is the command's result.
type objectHistory struct {
	Object  string        `json:"object"`
	From    int64         `json:"from"` // the oldest revision that was read
	To      int64         `json:"to"`
	Begin   time.Time     `json:"begin,omitzero"` // the time of From
	End     time.Time     `json:"end,omitzero"`
	Changes []source.Edit `json:"changes"`
	// ChangedBefore is the revision of a change before From. It is set only if there are no Changes.
	ChangedBefore int64 `json:"changedBefore,omitempty"`
	// Breaks are the restores and the gaps of an archive between the changes.
	Breaks []source.Crossing `json:"breaks,omitempty"`
}

func (o *historyOptions) run(ctx context.Context, cluster *connect.Cluster, target undelete.Target) error {
	if o.spec.Prefix = target.Prefix(); !o.spec.NamesBackup() {
		live, err := readerOf(ctx, &o.Target, cluster)
		if err != nil {
			return err
		}
		o.AddEtcd(&o.spec, cluster, past.Decrypt(live, o.keys))
	}
	edits, err := source.History(ctx, o.spec, target.Key(), o.moment, o.last, func(edit past.Edit) bool { return o.status || !edit.StatusOnly })
	if _, ok := errors.AsType[*source.OrderError](err); ok {
		return cli.BadOrder(err)
	}
	if errors.Is(err, past.ErrForgotten) && o.since+o.until != "" && !o.spec.NamesArchive() {
		return command.WithHints(err, command.Textf("to see the changes that are left: %s", rerun.Without("--since", "--until")),
			command.Textf("an archive reaches further back: %s", rerun.Set("--archive", rerun.Location).Without("--from-file")))
	}
	if err != nil {
		return err
	}
	found := objectHistory{Object: target.Describe(), From: edits.From, To: edits.To, Changes: append([]source.Edit{}, edits.List...), Breaks: edits.Breaks}
	found.Begin, found.End, found.ChangedBefore = edits.Begin, edits.End, edits.ChangedBefore
	return o.Print(render.Object{Kind: "ObjectHistory", Name: target.Name, Value: found}, func(s *render.Screen) {
		viewHistory(s, found)
		if edits.Further && len(o.spec.Archive.Identities) == 0 {
			o.Noticef("note: this is only what etcd remembers; to read the agent's archive too, pass its key: %s",
				rerun.Set("--identity", rerun.File).With(o.HintFlags))
		}
		if slices.ContainsFunc(found.Changes, func(edit source.Edit) bool { return edit.Encrypted }) && o.keys == nil {
			o.Noticef("note: to see which fields changed, copy the file that kube-apiserver has in --encryption-provider-config, and pass it: %s", rerun.Set("--encryption-config", rerun.File).With(o.HintFlags))
		}
	})
}

func viewHistory(s *render.Screen, found objectHistory) {
	if len(found.Changes) == 0 && !slices.ContainsFunc(found.Breaks, func(b source.Crossing) bool { return b.Effect != "none" }) {
		viewBreaks(s, found.Breaks, 0)
		read := fmt.Sprintf("between revisions %d and %d", found.From, found.To)
		if !found.Begin.IsZero() && !found.End.IsZero() {
			read += fmt.Sprintf(", from %s to %s", render.Time(found.Begin), render.Time(found.End))
		}
		if found.ChangedBefore > 0 {
			earlier := fmt.Sprintf("%s was changed at revision %d", found.Object, found.ChangedBefore)
			s.Text(0, earlier+", but only the time after that was read: "+read, render.Plain)
			return
		}
		s.Text(0, fmt.Sprintf("no change of %s %s", found.Object, read), render.Plain)
		return
	}
	for i, edit := range found.Changes {
		viewBreaks(s, found.Breaks, i)
		when := fmt.Sprintf("%-20s", "time not recorded")
		if !edit.At.IsZero() {
			when = render.Time(edit.At)
		}
		line := fmt.Sprintf("  revision %d  %s", edit.Revision, edit.Action)
		if edit.By != "" {
			line += " by " + edit.By
		}
		if edit.Encrypted {
			line += " (its value is encrypted)"
		}
		if edit.Unreadable {
			line += " (its value can't be read)"
		}
		s.Line(render.Cell{Text: when, Tone: render.Dim}, render.Cell{Text: line})
		viewFields(s, edit.Fields)
	}
	viewBreaks(s, found.Breaks, len(found.Changes))
}

func viewFields(s *render.Screen, fields []past.Field) {
	for _, field := range fields {
		s.Text(4, fmt.Sprintf("%s  %s → %s", field.Path, shortValue(field.Old), shortValue(field.New)), render.Plain)
	}
}

// viewBreaks shows the restores and gaps just before a change.
func viewBreaks(s *render.Screen, breaks []source.Crossing, next int) {
	for _, b := range breaks {
		if b.Next != next {
			continue
		}
		what := fmt.Sprintf("  not backed up: revisions %d to %d", b.Before+1, b.After)
		effects := map[string]string{"changed": "the object changed meanwhile", "removed": "the object was deleted meanwhile", "added": "the object was created meanwhile"}
		if b.Restored {
			what = "  the cluster was restored"
			effects = map[string]string{"changed": "this changed the object", "removed": "this removed the object", "added": "this brought the object back", "": "its effect on the object is not known"}
		}
		s.Line(render.Cell{Text: render.Time(b.At), Tone: render.Dim}, render.Cell{Text: what, Tone: render.Warn})
		if effect := effects[b.Effect]; effect != "" && len(b.Fields) == 0 {
			s.Text(4, effect, render.Plain)
		}
		viewFields(s, b.Fields)
	}
}

// shortValue returns a field's value as one short line.
func shortValue(value any) string {
	if value == nil {
		return "none"
	}
	switch value.(type) {
	case map[string]any, []any:
		text, _ := json.Marshal(value) // it was decoded from JSON
		value = string(text)
	}
	const most = 80
	text := strings.ReplaceAll(fmt.Sprint(value), "\n", "⏎")
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most]) + "…"
	}
	return text
}

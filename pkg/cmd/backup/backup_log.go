package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

func timelineText(n *backup.TimelineNotice) string {
	t := n.Timeline
	if !n.Opened {
		return fmt.Sprintf("goes on in timeline %s", t.ID)
	}
	text := fmt.Sprintf("opened timeline %s (%s)", t.ID, t.Reason)
	if t.Reason != store.First {
		text += ": " + t.Detail
	}
	return text
}

// isBreak reports whether the archive's history doesn't go on where it had ended.
func isBreak(n *backup.TimelineNotice) bool { return n.Opened && n.Timeline.Reason != store.First }

func inheritedText(n *backup.SegmentNotice) string {
	return fmt.Sprintf("stored %s up to revision %d, which an earlier writer had left", etcd.Count(n.Summary.Events, "event"), n.Summary.Last)
}

// followInto backs up all changes until it is stopped, and logs a line for every event. starting, unless it is nil, gets the writer.
func (o *Options) followInto(ctx context.Context, c *connect.Cluster, options backup.ArchiveOptions, starting func(*daemon.Single)) (err error) {
	log := &FollowLog{Out: render.Raw(o.Out), JSON: o.Format.Structured(), Every: o.Every}
	caller, err := o.NewCaller(log)
	if err != nil {
		return err
	}
	watch, err := startMetrics(o.Metrics, options.Archive.ID().String())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, watch.close()) }()
	o.Endless = true
	o.announce(log, options.Archive)
	var note sync.WaitGroup // the backup must not wait for it
	looking, stop := context.WithCancel(ctx)
	note.Go(func() { o.filesNotIn(looking, c, options.Archive, o.from).log(log, o.Now()) })
	single := &daemon.Single{Options: o.Observed(options, log, watch), Heartbeat: caller}
	watch.JudgeBy(single.Verdict)
	if starting != nil {
		starting(single)
	}
	err = single.Follow(ctx)
	stop()
	note.Wait()
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		if err.Error() != context.Canceled.Error() { // there is another error, too
			log.Line(o.Now(), "error", err.Error(), nil)
		}
		log.Line(o.Now(), "stopped", "", map[string]any{})
		return context.Canceled
	}
	return err
}

// announce says where the backup goes, and makes the log brief if a person watches it.
func (o *Options) announce(log *FollowLog, a *store.Archive) {
	screen := o.Screen()
	if log.JSON || !screen.TTY || screen.Wide {
		o.Noticef("backing up to archive %s", command.Quote(a.Location()))
		return
	}
	log.terminal = o.Session
	screen.Header(a.Location(), "backing up until Ctrl-C")
	if !o.Writer.Encrypts() {
		screen.Note(unencrypted, render.Plain)
	}
	_ = screen.Flush() // the backup goes on without its log
	o.Stepf("waiting for the first backup to be stored")
}

// Observed returns the options with the log, the metrics, and the pruning after each base.
func (o *Options) Observed(options backup.ArchiveOptions, log *FollowLog, watch *Metrics) backup.ArchiveOptions {
	var keepAll atomic.Bool
	options.OnNotice = func(n backup.Notice) {
		if n.Base != nil {
			keepAll.Store(n.KeepAll)
		}
		if n.Review != nil {
			log.reviewed(n.Time, *n.Review, o.HintFlags)
		}
		watch.see(n)
		log.see(n)
	}
	if !o.Keep.All {
		options.AfterBase = func(ctx context.Context) error {
			if keepAll.Load() {
				return nil
			}
			return o.Keep.apply(ctx, options.Archive.Own(), o.Now(), log.pruned)
		}
	}
	return options
}

// FollowLog writes a line for every event.
type FollowLog struct {
	Out   io.Writer
	JSON  bool
	Every time.Duration

	terminal *cli.Session // if not nil, a person watches, and gets a brief form
	mu       sync.Mutex   // for the output
	found    string       // the last finding about the archive
}

// reviewed logs the worst finding about the archive, whenever that is another one.
func (l *FollowLog) reviewed(at time.Time, review backup.Review, flags command.Flags) {
	var worst verdict.Finding
	if v := review.Verdict(); v.Fails() {
		worst = v.Findings[0]
	}
	switch {
	case worst.Text == l.found:
	case worst.Text == "":
		l.Line(at, "archive", "it is in order again", nil)
	case worst.Fix.IsZero():
		l.warn(at, warning.Advisory(warning.Endless, "the archive is not in order: %s", worst.Text))
	default:
		l.warn(at, warning.Advisory(warning.Endless, "the archive is not in order: %s; %s", worst.Text, worst.Fix).With(flags))
	}
	l.found = worst.Text
}

func (l *FollowLog) see(n backup.Notice) {
	if l.terminal != nil && l.showBriefly(n) {
		return
	}
	switch {
	case n.Segment != nil:
		s := n.Segment.Summary
		span := fmt.Sprintf("revisions %d to %d", s.First, s.Last)
		if s.First == s.Last {
			span = fmt.Sprintf("revision %d", s.First)
		}
		text := fmt.Sprintf("%s, %s, %s, captured up to %s", span, etcd.Count(s.Events, "event"), render.Bytes(n.Segment.Bytes), render.Time(s.LastTime))
		if n.Segment.Waiting > 0 {
			text += fmt.Sprintf(", %d more wait", n.Segment.Waiting)
		}
		l.Line(n.Time, "segment", text, map[string]any{"first": s.First, "last": s.Last, "events": s.Events, "bytes": n.Segment.Bytes, "waiting": n.Segment.Waiting, "until": s.LastTime})
	case n.Inherited != nil:
		s := n.Inherited.Summary
		l.Line(n.Time, "segment", inheritedText(n.Inherited), map[string]any{
			"first": s.First, "last": s.Last, "events": s.Events, "bytes": n.Inherited.Bytes, "waiting": n.Inherited.Waiting, "until": s.LastTime,
		})
	case n.Base != nil:
		i := n.Base.Info
		l.Line(n.Time, "base", fmt.Sprintf("revision %d, %s, %s stored as %s, from %s in %s; the next in %s",
			i.Last, etcd.Count(i.Keys, "key"), render.Bytes(i.Size), render.Bytes(i.StoredSize), i.Member, render.Duration(i.Finished.Sub(i.Started)), l.Every),
			map[string]any{"last": i.Last, "floor": i.Floor, "size": i.Size, "storedSize": i.StoredSize, "member": i.Member})
		for _, w := range n.Base.Warnings {
			l.warn(n.Time, w)
		}
	case n.Idle != nil:
		l.Line(n.Time, "idle", fmt.Sprintf("nothing after revision %d up to %s", n.Idle.Revision, render.Time(n.Idle.Time)), map[string]any{"last": n.Idle.Revision, "until": n.Idle.Time})
	case n.Timeline != nil:
		l.Line(n.Time, "timeline", timelineText(n.Timeline), map[string]any{"timeline": n.Timeline.Timeline.ID, "opened": n.Timeline.Opened})
	case !n.Warning.IsZero():
		l.warn(n.Time, n.Warning)
	case n.Err != nil:
		l.Line(n.Time, "error", n.Err.Error(), nil)
	case n.Capture != nil:
		l.capture(n)
	}
}

func (l *FollowLog) capture(n backup.Notice) {
	e := n.Capture
	switch {
	case e.Disagree:
		l.Line(n.Time, "critical", e.Warning.String(), nil)
	case !e.Warning.IsZero():
		l.warn(n.Time, e.Warning)
	case e.Lost != nil:
		l.Line(n.Time, "lost", e.Lost.Error(), nil)
	case e.Missed > 0:
		l.Line(n.Time, "follow", fmt.Sprintf("through %s, which is at revision %d; to spare its memory, a snapshot gives the last %s",
			e.Connected, e.Head, etcd.Count(e.Missed, "revision")), map[string]any{"member": e.Connected, "head": e.Head, "missed": e.Missed})
	case e.Connected != "":
		l.Line(n.Time, "follow", fmt.Sprintf("through %s, which is at revision %d", e.Connected, e.Head), map[string]any{"member": e.Connected, "head": e.Head})
	case !e.Attested.IsZero():
		l.Line(n.Time, "attested", fmt.Sprintf("revision %d: %d of %d members have the hash %d", e.Attested.Revision, e.Agree, e.Voters, e.Attested.Hash),
			map[string]any{"revision": e.Attested.Revision, "agree": e.Agree, "voters": e.Voters, "hash": e.Attested.Hash})
	}
}

func (l *FollowLog) pruned(p *store.Pruning) {
	if p.Timeline == "" {
		l.Line(time.Now(), "archive", p.Note, nil)
	}
	for _, line := range p.LeftAlone() {
		l.warn(time.Now(), warning.Advisory(warning.State, "not pruned and not counted: %s", line))
	}
	for _, w := range p.Warnings {
		l.warn(time.Now(), w)
	}
	if p.Empty() {
		return
	}
	l.Line(time.Now(), "pruned", fmt.Sprintf("%s, %s", etcd.Count(len(p.Names), "object"), render.Bytes(p.Bytes)), map[string]any{"objects": len(p.Names), "bytes": p.Bytes})
}

// Line prints one event, as text or as JSON with fields.
func (l *FollowLog) Line(at time.Time, what, text string, fields map[string]any) {
	if l.terminal != nil {
		l.show(func(s *render.Screen) { viewEvent(s, at, what, text) })
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.JSON {
		_, _ = fmt.Fprintln(l.Out, strings.TrimRight(fmt.Sprintf("%s  %-9s %s", render.Time(at), what, render.Message(text)), " "))
		return
	}
	entry := map[string]any{"time": at.UTC().Format(time.RFC3339Nano), "event": what, "text": text}
	maps.Copy(entry, fields)
	b, err := json.Marshal(entry)
	if err == nil {
		_, _ = l.Out.Write(append(b, '\n'))
	}
}

func (l *FollowLog) warn(at time.Time, w warning.Warning) { l.Line(at, "warning", w.String(), nil) }

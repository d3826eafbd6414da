package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

const (
	// maxWithheld is how many times in a row a watch may end with missing revisions before ErrEventsWithheld is
	// returned. Older servers may send a progress notification before its events (fixed in etcd 3.5.7).
	maxWithheld = 3

	minPause, maxPause = 100 * time.Millisecond, 5 * time.Second
)

// Capture passes every record after a point to take, in the order of a segment: changes without a
// gap, and each lease before the first change that names it. It moves to another member when a
// connection fails. It returns when ctx ends, when take fails, or with ErrFork, ErrCompacted (as
// *CompactedError), ErrFarBehind or ErrEventsWithheld.
func Capture(ctx context.Context, at Point, options CaptureOptions, take func(segment.Record) error) error {
	options = options.withDefaults()
	if options.Growth == nil {
		options.Growth = &Growth{}
		defer options.Growth.Track(ctx, func() []etcd.Source { return options.Sources }, options.Every)()
	}
	f := &follower{CaptureOptions: options, at: at, take: take, notes: newNotes(options)}
	if at.Time.IsZero() {
		at.Time = longAgo
	}
	f.group.clock = clock{now: at.Time.Round(0), known: []seen{{at.Revision, at.Time.Round(0)}}}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return f.run(ctx) })
	group.Go(func() error { return f.notes.watch(ctx) })
	return group.Wait()
}

type follower struct {
	CaptureOptions
	at     Point
	group  grouper
	take   func(segment.Record) error
	notes  *notes
	hidden int
	begins segment.Revision // the first revision of the last response
	doubt  bool             // whether events of that revision may be missing
	next   int              // index in Sources of the next member to try

	compared bool // whether this watch has shown the last captured change, or need not
	failed   int  // snapshots in a row

	way       delivery
	switching bool // the next watch only changes the way, which is no news
	patient   bool // the last watch was silent, perhaps because a response took long
	// large is the last revision that may be too large for the usual way. A watch begins with the last captured revision.
	large segment.Revision
}

// takeError is an error of the caller's take function.
type takeError struct{ error }

func (e *takeError) Unwrap() error { return e.error }

func (f *follower) run(ctx context.Context) error {
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		before := f.at.Revision
		err := f.followOne(ctx)
		var taken *takeError
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &taken):
			return taken.error
		case final(err):
			return err
		case f.switchWay(ctx, err):
			continue
		}
		f.switching, f.patient = false, f.patient || errors.Is(err, errSilent)
		f.OnEvent(CaptureEvent{Lost: err})
		if f.at.Revision > before {
			pause = minPause
		}
		if err := deadline.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// switchWay reports whether a watch has ended only to go on in another way, through the same member.
func (f *follower) switchWay(ctx context.Context, end error) bool {
	switch {
	case errors.Is(end, errCaughtUp):
		f.way = delivery{}
	case errors.Is(end, errFellBehind):
	case errors.Is(end, errTooLarge) && !f.way.fragments:
		f.large = f.at.Revision
		f.way = f.way.larger(ctx, f.Sources[(f.next-1)%len(f.Sources)].Client, f.at.Revision, f.Timeout)
	default:
		return false
	}
	f.Logger.Debug("watching again", "cause", end, "fragments", f.way.fragments, "limit", f.way.limit())
	f.next--
	f.switching = true
	return true
}

// final reports whether another member would return the same error.
func final(err error) bool {
	return errors.Is(err, ErrFork) || errors.Is(err, ErrCompacted) || errors.Is(err, ErrFarBehind) || errors.Is(err, ErrEventsWithheld)
}

// followOne follows one member until the connection fails.
func (f *follower) followOne(ctx context.Context) error {
	i := f.next % len(f.Sources)
	source := f.Sources[i]
	f.next++
	if err := checkMember(ctx, f.Sources, i, f.Timeout); err != nil {
		return fmt.Errorf("%s: %w", source.Name, err)
	}
	if f.isOutvoted(ctx, i) {
		return fmt.Errorf("%s: %w", source.Name, etcd.ErrOutvoted)
	}
	feed, err := f.connect(ctx, source)
	if err == nil {
		defer feed.close()
		err = f.listen(ctx, feed)
	}
	return fmt.Errorf("%s: %w", source.Name, err)
}

// listen handles the letters of a watch until it fails.
func (f *follower) listen(ctx context.Context, feed *feed) error {
	var unanswered time.Duration // counted in requests for progress, so that a slow take doesn't make etcd seem silent
	for {
		l, err := feed.inbox.next(ctx)
		if err != nil {
			return fmt.Errorf("watch: %w", err)
		}
		if l.asked {
			f.group.clock.ask(l.at)
			unanswered += f.Every
			if unanswered > 3*f.Every+f.Timeout && !f.mayBeSending(ctx, feed, unanswered) {
				return fmt.Errorf("%w since %s", errSilent, unanswered.Round(time.Second))
			}
			continue
		}
		unanswered = 0
		for response, err := range pieces(l.message) {
			if err != nil {
				return fmt.Errorf("watch: %w", err)
			}
			if err := f.answer(ctx, feed, response, l.at); err != nil {
				return err
			}
		}
	}
}

// mayBeSending reports whether a silent member may be at work on a large response. A new watch would begin that work anew.
func (f *follower) mayBeSending(ctx context.Context, feed *feed, silent time.Duration) bool {
	if usual := f.way.isUsual() && !feed.live; usual && !f.patient || silent > longestSilence {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, f.Timeout)
	defer cancel()
	_, _, err := readHead(ctx, feed.source.Client)
	return err == nil
}

func (f *follower) answer(ctx context.Context, feed *feed, r *pb.WatchResponse, at time.Time) error {
	switch {
	case r.Canceled && r.CompactRevision != 0:
		return &compactedError{segment.Revision(r.CompactRevision)}
	case r.Canceled:
		return fmt.Errorf("etcd ended the watch: %s", r.CancelReason)
	case r.Created:
		f.announce(feed)
		return nil
	}
	progress := len(r.Events) == 0 && !r.Fragment
	f.begin(feed, r)
	err := f.group.take(r, at, func(c segment.Change) error {
		switch {
		case !f.compared:
			f.compared = true
			return f.compare(ctx, feed, c)
		case c.Revision == f.at.Revision && f.at.Change.IsZero():
			return nil // the watch starts one revision early; this one is already captured
		case c.Revision <= f.at.Revision && feed.live:
			return nil // the snapshot had it too
		}
		if c.Revision == f.begins && f.doubt {
			if err := f.refuseCompacted(ctx, feed, c.Revision); err != nil {
				return err
			}
		}
		return f.change(ctx, feed, c)
	})
	if err != nil || !progress {
		return err
	}
	return f.progress(ctx, feed, segment.Revision(r.Header.GetRevision()))
}

// announce reports a new watch, unless it only replaces the last one.
func (f *follower) announce(feed *feed) {
	switch {
	case feed.live:
		f.OnEvent(CaptureEvent{Connected: feed.source.Name, Head: feed.head, Missed: int64(feed.head - f.at.Revision)})
	case !f.switching:
		f.OnEvent(CaptureEvent{Connected: feed.source.Name, Head: feed.head})
	}
}

// begin notes the first revision of a response, and whether etcd may have sent only a part of its
// events.
//
// A watch that is even one revision behind etcd's latest is answered from the database, where the first revision may be
// the compaction revision (server/storage/mvcc/watchable_store.go, syncWatchers). A compaction keeps one event per key,
// a delete if there is one (key_index.go, doCompact), and no revision puts a key twice (api/v3rpc/key.go,
// checkIntervals). So if events were lost, the rest contains a delete.
func (f *follower) begin(feed *feed, r *pb.WatchResponse) {
	if len(r.Events) == 0 {
		return
	}
	if f.group.open.Revision == 0 {
		f.begins, f.doubt = segment.Revision(r.Events[0].GetKv().GetModRevision()), !feed.keepsDeletes
	}
	for _, event := range r.Events {
		if segment.Revision(event.GetKv().GetModRevision()) != f.begins {
			return
		}
		f.doubt = f.doubt || event.GetType() == mvccpb.Event_DELETE
	}
}

// refuseCompacted returns a CompactedError if etcd may have been compacted at a revision before it
// was sent.
func (f *follower) refuseCompacted(ctx context.Context, feed *feed, revision segment.Revision) error {
	compacted, err := feed.compacted(ctx, revision, f.Timeout)
	switch {
	case err != nil:
		return fmt.Errorf("ask whether revision %d is compacted: %w", revision, err)
	case compacted:
		return &compactedError{revision}
	}
	return nil
}

// compare checks that the first change of a new watch is the last captured one.
func (f *follower) compare(ctx context.Context, feed *feed, c segment.Change) error {
	if c.Revision == f.at.Revision && c.DigestWithoutValues() == f.at.Change {
		return nil
	}
	if err := f.refuseCompacted(ctx, feed, f.at.Revision); err != nil {
		return err // after a compaction a difference doesn't prove another history
	}
	if c.Revision != f.at.Revision {
		return f.missing(c.Revision - 1)
	}
	return fmt.Errorf("%w: the events of revision %d are different", ErrFork, c.Revision)
}

// missing returns an error for a revision whose events did not come. A new watch at the last
// captured revision may still find them.
func (f *follower) missing(head segment.Revision) error {
	f.hidden++
	err := fmt.Errorf("etcd is at revision %d, and the events after %d did not come", head, f.at.Revision)
	if f.hidden >= maxWithheld {
		return fmt.Errorf("%w: %w", ErrEventsWithheld, err)
	}
	return err
}

func (f *follower) change(ctx context.Context, feed *feed, c segment.Change) error {
	if c.Revision != f.at.Revision+1 {
		return f.missing(c.Revision - 1)
	}
	if err := c.Validate(); err != nil {
		return err
	}
	if err := f.pass(f.notes.before(ctx, feed.source, c)); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil { // its leases may not have been read, so leave the change to the next capture
		return err
	}
	if err := f.pass([]segment.Record{c}); err != nil {
		return err
	}
	f.at.Revision, f.at.Change, f.hidden = c.Revision, c.DigestWithoutValues(), 0
	if sizeOf(c) > usualResponse {
		f.large = c.Revision
	}
	return nil
}

// progress handles a notification that etcd has sent everything up to head.
func (f *follower) progress(ctx context.Context, feed *feed, head segment.Revision) error {
	f.group.clock.answered(head)
	switch {
	case !f.compared: // the first change has not come yet, or was compacted
		return f.refuseCompacted(ctx, feed, f.at.Revision)
	case head > f.at.Revision:
		return f.missing(head)
	case head < f.at.Revision:
		return nil // the notification is older than the last change
	}
	if waited := f.Now().Sub(f.group.clock.now); waited <= jitter { // the notes are about the present
		if err := f.pass(f.notes.now(ctx, feed.source)); err != nil {
			return err
		}
	}
	if err := f.pass([]segment.Record{segment.Progress{Revision: head, Time: f.group.clock.now}}); err != nil {
		return err
	}
	f.patient = false
	if !f.way.isUsual() && f.at.Revision > f.large {
		return errCaughtUp
	}
	return nil
}

func (f *follower) pass(records []segment.Record) error {
	for _, r := range records {
		if err := f.take(r); err != nil {
			return &takeError{err}
		}
	}
	return nil
}

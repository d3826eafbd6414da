package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ErrBaseNeeded means that the changes can't continue from the end of the archive, and
// ArchiveOptions allows no new base.
var ErrBaseNeeded = hint.New("a full backup is needed first", hint.Plain.Say("take a full backup: %s", hint.TakeBase))

// IdleEvery is how often the archive gets a note that nothing has changed.
const IdleEvery = time.Minute

// TakeBase adds one base to an archive, and reviews that. If there is an AfterBase, it then reports the base and calls that, as Follow
// does.
func TakeBase(ctx context.Context, options ArchiveOptions) (*BaseNotice, error) {
	s := newSession(options)
	s.uploadWaiting(ctx)
	if err := s.locate(ctx); err != nil {
		return nil, err
	}
	if s.tip.point.Revision > 0 {
		s.state = single // without a watch, only the base can show whether the history is the same
	}
	notice, err := s.takeBase(ctx)
	if err != nil {
		return nil, err
	}
	s.timeline = notice.Timeline
	s.review(ctx)
	if options.AfterBase != nil {
		s.afterBase(ctx, notice)
	}
	return notice, nil
}

// Follow writes bases and every change to an archive until ctx ends, and then uploads what it has
// captured. It continues where the archive ends if the cluster still has the same history there;
// otherwise it opens a new timeline. What the store doesn't take stays in ScratchDir for the next writer.
//
// Errors are ErrSpoolFull, ErrBaseNeeded, store.ErrOtherCluster, ErrEventsWithheld, and any error
// before the first change.
func Follow(ctx context.Context, options ArchiveOptions) error {
	options.Snapshot.background = true
	s := newSession(options)
	s.follows = true
	if s.options.Growth == nil && s.options.Recorder == nil {
		s.options.Growth = &Growth{}
		defer s.options.Growth.Track(ctx, func() []etcd.Source { return options.Sources }, s.options.Flush)()
	}
	for first := true; ; first = false {
		if err := s.locateAgain(ctx, first); err != nil {
			s.disinherit()
			s.uploadWaiting(ctx) // if etcd has lost its data, these are the newest changes that are left
			return err
		}
		err := s.follow(ctx)
		if !s.canRestart(err) {
			return err
		}
		s.reason, s.restarts = err, s.restarts+1
		s.options.OnNotice(Notice{Time: s.options.Now(), Warning: warning.Advisory(warning.Endless, "%s", err.Error())})
	}
}

// locateAgain calls locate. Unless it is the first time, it retries while the store or etcd doesn't
// answer, and while etcd has no Kubernetes cluster.
func (s *session) locateAgain(ctx context.Context, first bool) error {
	for {
		err := s.inherit(ctx)
		if err == nil {
			err = s.locate(ctx)
		}
		if err == nil || first || ctx.Err() != nil || errors.Is(err, ErrBaseNeeded) || errors.Is(err, store.ErrOtherCluster) && !s.identity.none {
			return err
		}
		s.notify(Notice{Err: err})
		if err := deadline.Sleep(ctx, maxRetry); err != nil {
			return err
		}
	}
}

// state says whether the session knows which timeline its changes belong to.
type state int

const (
	decided   state = iota // they belong to the session's timeline
	undecided              // only the next base can show whether they do
	single                 // like undecided, but only one base is taken and no changes
)

// session is one run of a writer on an archive.
type session struct {
	options  ArchiveOptions
	origin   origin
	follows  bool // it captures changes too
	writer   segment.WriterID
	identity identity
	began    time.Time   // of the last locate
	reason   error       // why the last capture could not continue
	disagree atomic.Bool // members were seen with different data, so each base needs a member that another confirms

	started  time.Time
	restarts int // of the capture

	tip      *tip
	point    Point // where the changes continue
	timeline store.TimelineID
	document store.Timeline // of timeline
	state    state
	parent   *tip // of a new timeline, if another writer may still continue it
	company  atomic.Pointer[company]
	up       *uploader

	guest    bool // as in store.Settings
	reviewed Review
	// inventory is its state at that review, and checks counts the looks at it.
	inventory string
	checks    int
	// footing is the base that the newest changes need, and oldest the first in the archive. They are nil if there is none.
	footing, oldest *placedBase

	inherited []*waitingFile // between locate and follow

	failedTypes []string // those that a recording's last base lacks
}

func newSession(options ArchiveOptions) *session {
	options = options.withDefaults()
	durable.SweepTemp(options.ScratchDir, options.Now())
	options.OnNotice = oneAtATime(options.OnNotice)
	s := &session{options: options, writer: segment.WriterID(options.Random()), started: options.Now().Truncate(time.Millisecond)}
	s.origin = originOf(s)
	return s
}

// oneAtATime returns a function that several goroutines may call.
func oneAtATime(notify func(Notice)) func(Notice) {
	var mu sync.Mutex
	return func(n Notice) {
		mu.Lock()
		defer mu.Unlock()
		notify(n)
	}
}

// canRestart reports whether the capture can start again after err, with a new base.
func (s *session) canRestart(err error) bool {
	for _, one := range []error{ErrFork, ErrCompacted, ErrFarBehind, segment.ErrTooLarge, errSuperseded} {
		if errors.Is(err, one) {
			return s.options.Every > 0
		}
	}
	return errors.Is(err, ErrSpoolFull) && s.options.WaitWhenFull && s.options.Every > 0
}

// follow captures changes until the capture fails or ctx ends, and uploads the rest.
func (s *session) follow(ctx context.Context) error {
	if last := s.tip.point.Time; store.Ahead(last, s.options.Now()) {
		s.notify(Notice{Warning: warning.Advisory(warning.State,
			"the newest time in the archive, %s, is in the future: this machine's clock is wrong, or the last writer's was",
			last.UTC().Format(time.RFC3339))})
	}
	start := &StartNotice{Timeline: s.timeline, Revision: s.tip.stored.Revision, Until: s.tip.stored.Time, LastBase: s.tip.lastBase}
	s.footing = nil
	if s.review(ctx) && s.options.Every > 0 { // what the tip promises was overwritten
		s.reportGone()
		s.tip.lastBase, start = time.Time{}, &StartNotice{Timeline: s.timeline}
	}
	s.notify(Notice{Start: start})
	spool := &spool{dir: s.options.ScratchDir, max: s.options.SpoolMax, folder: waitingIn(s.options.ScratchDir, s.options.Archive), warn: s.warn}
	if s.up != nil && s.up.writer != s.writer { // the last segment may exist under both IDs: see uploader.put
		s.writer = segment.WriterID(s.options.Random())
	}
	s.up = newUploader()
	s.up.archive, s.up.identity, s.up.writer = s.options.Archive, s.identity.Identity, s.writer
	s.up.notify = s.notify
	s.up.inherit(s.inherited, spool)
	s.inherited = nil
	defer s.up.leave()
	rec := &recorder{flush: s.options.Flush, spool: spool, seal: s.options.Archive.SealBody, now: s.options.Now, done: s.up.add}
	if s.state == decided {
		s.up.decide(s.timeline, s.tip.before)
	}
	err := s.work(ctx, rec)
	defer s.up.endIndex(ctx)
	return s.finish(ctx, rec, err)
}

func (s *session) notify(n Notice) {
	n.Time, n.OtherWriter = s.options.Now(), s.knownCompany().other
	s.options.OnNotice(n)
}

func (s *session) work(ctx context.Context, rec *recorder) error {
	if rec.spool.almostFull() { // the first change would end the capture
		if err := s.up.drain(ctx); err != nil {
			return err
		}
	}
	take := s.identity.guard(rec.take)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.origin.capture(ctx, take) })
	group.Go(func() error { return s.flush(ctx, rec) })
	group.Go(func() error { return s.up.run(ctx) })
	group.Go(func() error { return s.inheritLater(ctx) })
	if s.options.Every > 0 {
		group.Go(func() error { return s.bases(ctx) })
	}
	return group.Wait()
}

func (s *session) captureOptions(ctx context.Context, every time.Duration, onEvent func(CaptureEvent)) CaptureOptions {
	return CaptureOptions{
		Sources: s.options.Sources, Every: every, Timeout: deadline.Scale(ctx, callTimeout), Growth: s.options.Growth, OnEvent: onEvent,
		Scratch: func() (string, error) { return cmp.Or(s.options.ScratchDir, os.TempDir()), nil },
	}
}

func (s *session) captureEvent(e CaptureEvent) {
	if e.Disagree {
		s.disagree.Store(true)
	}
	s.notify(Notice{Capture: &e})
}

// flush completes segments that are due, and notes when nothing has changed.
func (s *session) flush(ctx context.Context, rec *recorder) error {
	var noted time.Time
	for deadline.Sleep(ctx, max(s.options.Flush/40, 10*time.Millisecond)) == nil {
		if err := rec.due(false); err != nil {
			return err
		}
		idle, ok := rec.idle()
		since := idle.Time.Sub(noted)
		if recent := 0 <= since && since < IdleEvery; !ok || s.up.busy() || recent {
			continue
		}
		noted = idle.Time
		if err := s.noteIdle(ctx, idle); err != nil {
			s.notify(Notice{Err: err})
		}
	}
	return ctx.Err()
}

func (s *session) noteIdle(ctx context.Context, idle segment.Progress) error {
	ctx, cancel := context.WithTimeout(ctx, putTimeout)
	defer cancel()
	m := store.Mark{Revision: idle.Revision, Time: idle.Time.UTC().Truncate(time.Millisecond), Writer: s.writer}
	if err := s.options.Archive.PutIdle(ctx, s.up.decided(), m); err != nil {
		return err
	}
	s.notify(Notice{Idle: &idle})
	return nil
}

// finish uploads what was captured. If the caller ended the capture, it does so within LastPut.
func (s *session) finish(ctx context.Context, rec *recorder, err error) error {
	restarts := s.canRestart(err) && ctx.Err() == nil
	if sealErr := rec.due(true); sealErr != nil {
		err = errors.Join(err, sealErr) // segments completed before are still uploaded
	}
	if !restarts {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), s.options.LastPut)
		defer cancel()
	}
	if idle, ok := rec.idle(); ok && !s.up.busy() {
		return errors.Join(err, s.noteIdle(ctx, idle))
	}
	if putErr := s.up.drain(ctx); putErr != nil {
		fate := "the changes are lost once etcd has compacted them"
		if s.up.keepsAll() {
			fate = "the changes wait in " + rec.spool.folder.String() + " for the next writer"
		}
		return errors.Join(err, fmt.Errorf("put the last %s: %w; %s", etcd.Count(s.up.waiting(), "segment"), putErr, fate))
	}
	if s.up.waiting() > 0 {
		return errors.Join(err, errors.New("the captured changes were not uploaded: no base has confirmed their timeline"))
	}
	return err
}

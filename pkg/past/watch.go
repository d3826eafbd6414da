package past

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ErrSilent means that several watches of a running etcd brought neither the missing changes nor their end.
var ErrSilent = errors.New("etcd does not finish sending its history")

// A watch of the past ends when etcd reports progress, which it does on request. etcd 3.5.8 to 3.5.12 postpone a
// request that arrives before the watch has caught up until its next event, and ignore all further requests
// (deferredProgress in server/etcdserver/api/v3rpc/watch.go). That event may never come. So the first request waits,
// and a watch that stays silent is replaced by one that waits longer.
const (
	catchUp  = 200 * time.Millisecond // etcd serves watches of the past every 100 ms (syncWatchersLoop)
	askEvery = 50 * time.Millisecond

	firstSilence   = 5 * time.Second
	longestSilence = 80 * time.Second
	longer         = 4 // the factor from one watch to the next
)

// watcher is a running etcd.
type watcher interface {
	Source
	// watch passes the answers of one watch to each, until each returns false or ctx ends.
	watch(ctx context.Context, request watchRequest, each func(watchAnswer) bool) error
}

type watchRequest struct {
	key      string // if it ends with a slash, all keys that begin with it
	from     int64
	askAfter time.Duration // time until the first request for progress
}

// watchAnswer has changes, or a compaction. Without either, it reports progress.
type watchAnswer struct {
	changes   []Change
	compacted int64 // the oldest revision that is left, if the watch needs an older one
	revision  int64 // etcd's newest
}

func isPrefix(key string) bool { return strings.HasSuffix(key, "/") }

// watchPatiently passes answers to each until it returns false. If a watch stays silent, another continues after the
// last change. The caller's askAfter is the time that a request takes to reach etcd.
func watchPatiently(ctx context.Context, w watcher, request watchRequest, each func(watchAnswer) bool) error {
	request.askAfter += catchUp
	for silence := firstSilence; ; silence *= longer {
		watching, cancel := context.WithCancelCause(ctx)
		limit := time.AfterFunc(request.askAfter+silence, func() { cancel(ErrSilent) })
		err := w.watch(watching, request, func(answer watchAnswer) bool {
			if len(answer.changes) > 0 {
				request.from = answer.changes[len(answer.changes)-1].ModRevision + 1 // etcd never splits a revision
				limit.Stop()                                                         // a slow caller is no silence
				defer limit.Reset(request.askAfter + silence)
			}
			return each(answer)
		})
		limit.Stop()
		cancel(nil)
		switch {
		case err == nil || !errors.Is(context.Cause(watching), ErrSilent):
			return err
		case isProxy(ctx, w):
			return fmt.Errorf("watch %s: %w", request.key, etcd.ErrProxy)
		case silence >= longestSilence:
			return fmt.Errorf("watch %s from revision %d: %w: nothing came for %s", request.key, request.from, ErrSilent, silence)
		}
		request.askAfter = silence / 2
	}
}

// isProxy reports whether w is etcd's gRPC proxy, which never answers a request for progress.
func isProxy(ctx context.Context, w watcher) bool {
	live, ok := w.(Live)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, firstSilence))
	defer cancel()
	_, err := live.Members(ctx)
	return errors.Is(err, etcd.ErrProxy)
}

// watchChanges implements [Source.Changes] for a running etcd.
func watchChanges(ctx context.Context, w watcher, key string, from, to int64) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		if from > to {
			return
		}
		ended, err := newEnd(ctx, w, key, from, to)
		if err != nil {
			yield(Change{}, err)
			return
		}
		var compacted int64
		err = watchPatiently(ctx, w, watchRequest{key: key, from: from, askAfter: ended.roundTrip}, func(answer watchAnswer) bool {
			if compacted = answer.compacted; compacted > 0 {
				return false
			}
			for _, change := range answer.changes {
				if change.ModRevision > to || !yield(change, nil) {
					return false
				}
				ended.see(change)
			}
			return ended.seen.ModRevision < to && !ended.reached(len(answer.changes) == 0 && answer.revision >= to)
		})
		if compacted > 0 {
			err = fmt.Errorf("%w: it was compacted at %d", ErrForgotten, compacted)
		}
		if err != nil {
			yield(Change{}, err)
		}
	}
}

// end recognizes the last event of a watch. Before 3.5.8 etcd may announce progress before it has sent all events (etcd
// issue 15220): it sends old ones every 100 ms. So a key that is absent both before and after may still have existed in
// between.
type end struct {
	many        bool      // several keys are watched
	first, last *KeyValue // the single watched key before and after; nil if it didn't exist
	seen        Change
	at          time.Time     // time of the last event, or of the start of the watch
	roundTrip   time.Duration // of one request
}

func newEnd(ctx context.Context, s Source, key string, from, to int64) (*end, error) {
	began := time.Now()
	first, err := Get(ctx, s, key, from)
	e := &end{many: isPrefix(key), first: first, roundTrip: time.Since(began)}
	if err == nil && !e.many {
		e.last, err = Get(ctx, s, key, to)
	}
	e.at = time.Now()
	return e, err
}

func (e *end) see(change Change) { e.seen, e.at = change, time.Now() }

// reached reports whether all changes have arrived. progress is whether etcd has just said so.
func (e *end) reached(progress bool) bool {
	quiet := time.Since(e.at) > time.Second
	switch {
	case e.many:
		return progress && quiet
	case e.last == nil:
		return progress && (e.seen.Deleted || e.seen.Key == "" && e.first == nil && quiet)
	case e.first != nil && e.first.ModRevision == e.last.ModRevision:
		return progress
	}
	return e.seen.ModRevision == e.last.ModRevision
}

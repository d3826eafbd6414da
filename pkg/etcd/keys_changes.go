package etcd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// ErrSilent means that several watches of a running etcd brought neither the missing changes nor their end.
var ErrSilent = hint.New("etcd does not finish sending its history",
	hint.Plain.Say("a snapshot keeps what etcd is about to forget, and --from-file reads it; take one now: %s", command.New(command.Cluster, "backup")))

// A watch of the past ends when etcd reports progress, which it does on request. etcd 3.5.8 to 3.5.12 postpone a
// request that arrives before the watch has caught up until its next event, and ignore all further requests
// (deferredProgress in server/etcdserver/api/v3rpc/watch.go). That event may never come. So the first request waits,
// and a watch that stays silent is replaced by one that waits longer.
const (
	catchUp  = 200 * time.Millisecond // etcd serves watches of the past every 100 ms (syncWatchersLoop)
	askEvery = 50 * time.Millisecond
	// quietTime is how long a watch must have had no event before progress is believed, see watchEnd.
	quietTime = time.Second

	firstSilence   = 5 * time.Second
	longestSilence = 80 * time.Second
	longer         = 4 // the factor from one watch to the next
)

type watchRequest struct {
	key      string // if it is empty or ends with a slash, all keys that begin with it
	from     int64
	askAfter time.Duration // time until the first request for progress; 0 for none
}

// watchAnswer has changes, or a compaction. Without either, it reports progress.
type watchAnswer struct {
	changes   []Event
	compacted int64 // the oldest revision that is left, if the watch needs an older one
	revision  int64 // etcd's newest
}

func isPrefix(key string) bool { return key == "" || strings.HasSuffix(key, "/") }

// watchPatiently passes answers to each until it returns false. If a watch stays silent, another continues after the
// last change. The caller's askAfter is the time that a request takes to reach etcd.
func watchPatiently(ctx context.Context, keys Keys, request watchRequest, each func(watchAnswer) bool) error {
	request.askAfter += catchUp
	for silence := firstSilence; ; silence *= longer {
		watching, cancel := context.WithCancelCause(ctx)
		limit := time.AfterFunc(request.askAfter+silence, func() { cancel(ErrSilent) })
		err := keys.watch(watching, request, func(answer watchAnswer) bool {
			if len(answer.changes) > 0 {
				request.from = answer.changes[len(answer.changes)-1].ModRevision + 1 // an answer has whole revisions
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
		case isProxy(ctx, keys):
			return fmt.Errorf("watch %s: %w", request.key, ErrProxy)
		case silence >= longestSilence:
			return fmt.Errorf("watch %s from revision %d: %w: nothing came for %s", request.key, request.from, ErrSilent, silence)
		}
		request.askAfter = silence / 2
	}
}

// isProxy reports whether keys is etcd's gRPC proxy, which never answers a request for progress.
func isProxy(ctx context.Context, keys Keys) bool {
	client, ok := keys.(*Client)
	if !ok {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, firstSilence))
	defer cancel()
	_, err := client.Members(ctx)
	return errors.Is(err, ErrProxy)
}

// AllChanges implements [Keys]. It needs no sign of progress, because every revision changes a key.
func (b *budget) AllChanges(ctx context.Context, first, last int64, each func(Event)) (err error) {
	watchErr := b.member.watch(ctx, watchRequest{from: first}, func(answer watchAnswer) bool {
		if answer.compacted > 0 {
			err = CompactedError{answer.compacted}
			return false
		}
		reached := int64(0)
		for _, change := range answer.changes {
			reached = change.ModRevision
			if reached <= last {
				each(change)
			}
		}
		return reached < last
	})
	return errors.Join(err, watchErr)
}

// ReadChanges yields the changes of a key between two revisions, including both. If the key ends with a slash, it yields
// the changes of all keys that begin with it. If some were compacted, the error matches rpctypes.ErrCompacted.
func ReadChanges(ctx context.Context, keys Keys, key string, from, to int64) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		if from > to {
			return
		}
		ended, err := newWatchEnd(ctx, keys, key, from, to)
		if err != nil {
			yield(Event{}, err)
			return
		}
		var compacted int64
		err = watchPatiently(ctx, keys, watchRequest{key: key, from: from, askAfter: ended.roundTrip}, func(answer watchAnswer) bool {
			compacted = answer.compacted
			if compacted > 0 {
				return false
			}
			for _, change := range answer.changes {
				if change.ModRevision > to || !yield(change, nil) {
					return false
				}
				ended.see(change)
			}
			progress := len(answer.changes) == 0 && answer.revision >= to
			return ended.seen.ModRevision < to && !ended.reached(progress)
		})
		if compacted > 0 {
			err = CompactedError{compacted}
		}
		if err != nil {
			yield(Event{}, err)
		}
	}
}

// watchEnd recognizes the last event of a watch. Before 3.5.8 etcd may announce progress before it has sent all events (etcd
// issue 15220): it sends old ones every 100 ms. So a key that is absent both before and after may still have existed in
// between.
type watchEnd struct {
	many        bool    // several keys are watched
	first, last *Record // the single watched key before and after; nil if it didn't exist
	seen        Event
	at          time.Time     // time of the last event, or of the start of the watch
	roundTrip   time.Duration // of one request
}

func newWatchEnd(ctx context.Context, keys Keys, key string, from, to int64) (*watchEnd, error) {
	began := time.Now()
	first, err := recordAt(ctx, keys, key, from)
	e := &watchEnd{many: isPrefix(key), first: first, roundTrip: time.Since(began)}
	if err == nil && !e.many {
		e.last, err = recordAt(ctx, keys, key, to)
	}
	e.at = time.Now()
	return e, err
}

// recordAt returns a key as it was at a revision, or nil if it did not exist.
func recordAt(ctx context.Context, keys Keys, key string, revision int64) (*Record, error) {
	batch, err := keys.Get(ctx, Range{From: key, Revision: revision})
	if err != nil {
		return nil, fmt.Errorf("read etcd at revision %d: %w", revision, err)
	}
	if len(batch.Records) == 0 {
		return nil, nil
	}
	return &batch.Records[0], nil
}

func (e *watchEnd) see(change Event) { e.seen, e.at = change, time.Now() }

// reached reports whether all changes have arrived. progress is whether etcd has just said so.
func (e *watchEnd) reached(progress bool) bool {
	quiet := time.Since(e.at) > quietTime
	switch {
	case e.many:
		return progress && quiet
	case e.last == nil:
		neverSeen := e.seen.Key == "" && e.first == nil && quiet
		return progress && (e.seen.Deleted || neverSeen)
	case e.first != nil && e.first.ModRevision == e.last.ModRevision:
		return progress
	}
	return e.seen.ModRevision == e.last.ModRevision
}

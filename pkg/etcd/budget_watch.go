package etcd

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// ErrLargeHistory means that the changes since a revision are not known to fit in the [Budget].
var ErrLargeHistory = errors.New("sending etcd's history could make the member run out of memory")

// ErrFewWrites means that a key has existed all the time, and its few versions are to be read one by one. A watch of only that key
// can't be bounded: while another watcher is behind, the member holds the changes of that one's keys too, from the same revision on.
var ErrFewWrites = errors.New("the key's versions are few, and a watch could make the member run out of memory")

// errMeasured ends the watch that runs beside a measurement.
var errMeasured = errors.New("the history is measured")

// A member serves a watch of the past every 100 ms, so measuring a revision takes as long as revisionBytes of a snapshot.
const (
	revisionBytes     = 256 << 10
	leastMeasured     = 20 * valuesAtOnce // revisions
	patientlyMeasured = 64 * valuesAtOnce // without a snapshot; through etcdctl, that takes half a minute
	mostMeasured      = 250 * valuesAtOnce
	hopeless          = 2 * Budget       // bytes that a history is expected to have
	checkLimit        = 10 * time.Second // for each request
)

// CheckWatch implements [Keys].
func (b *budget) CheckWatch(ctx context.Context, key string, from int64) error {
	return b.checkWatch(ctx, key, from, leastMeasured)
}

// MeasureWatch implements [Keys].
func (b *budget) MeasureWatch(ctx context.Context, key string, from int64) error {
	return b.checkWatch(ctx, key, from, patientlyMeasured)
}

// checkWatch measures a history of up to a number of revisions, or more if a snapshot would take longer.
func (b *budget) checkWatch(ctx context.Context, key string, from, revisions int64) error {
	if b.lifted.Load() {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, checkLimit))
	defer cancel()
	status, err := b.member.status(bounded)
	if err == nil && status.Revision-from < status.Room(0) {
		return nil
	}
	first := Range{From: cmp.Or(key, compactKey), Revision: from, KeysOnly: true, Serializable: true}
	then, err := b.member.get(bounded, first)
	if errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, rpctypes.ErrFutureRev) { // the member has nothing to send
		return nil
	}
	if err != nil {
		return err
	}
	first.Revision = 0
	now, err := b.member.get(bounded, first) // it names the newest revision also to a user who gets no status
	switch {
	case err != nil:
		return err
	case !isPrefix(key) && countWrites(then.Records, now.Records) <= valuesAtOnce:
		return ErrFewWrites
	case now.head-from > min(max(status.DBSize/revisionBytes, revisions), mostMeasured):
		return ErrLargeHistory
	}
	return b.measureHistory(ctx, from, now.head)
}

// countWrites returns at least how often a key was written between two answers. That is known if it has existed all the time.
func countWrites(then, now []Record) int64 {
	if len(then)+len(now) < 2 || then[0].CreateRevision != now[0].CreateRevision {
		return math.MaxInt64
	}
	return now[0].version - then[0].version + 1
}

// stretch is the revisions first to last, with the size of their changes.
type stretch struct{ first, last, bytes int64 }

// measuredHistory is what was measured last. A command often watches the same revisions again.
type measuredHistory struct {
	sync.Mutex
	stretch
}

// measureHistory goes back from head in steps. Each adds only as many revisions as fit beside those that are measured.
func (b *budget) measureHistory(ctx context.Context, from, head int64) error {
	earlier := &b.measured
	earlier.Lock()
	defer earlier.Unlock()
	later, stop := CountLater(ctx, b.AllChanges, head)
	defer stop()
	known := stretch{first: head + 1, last: head}
	for {
		room := Status{}.Room(2 * (known.bytes + later())) // the member still has the garbage of the last step
		switch {
		case room == 0:
			return ErrLargeHistory
		case known.first-from <= room:
			earlier.stretch = known
			return nil
		case known.bytes*(head-from) > hopeless*(head+1-known.first): // if the rest is like these
			return ErrLargeHistory
		case known.first == earlier.last+1 && earlier.first < known.first:
			known.first, known.bytes = earlier.first, known.bytes+earlier.bytes
			continue
		}
		first := known.first - room
		if earlier.last+1 < known.first {
			first = max(first, earlier.last+1)
		}
		bytes, err := b.measure(ctx, first, known.first-1)
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil
		}
		if err != nil {
			return err
		}
		known.first, known.bytes = first, known.bytes+bytes
	}
}

// CountLater counts the bytes that are written after a revision, until stop is called. A member decodes those again for every
// watch of earlier revisions. allChanges is that of [Keys].
func CountLater(ctx context.Context, allChanges func(context.Context, int64, int64, func(Event)) error, revision int64) (bytes func() int64, stop func()) {
	var later atomic.Int64
	var watching sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	watching.Go(func() {
		_ = allChanges(ctx, revision+1, math.MaxInt64, func(e Event) { later.Add(e.size()) }) // the caller's watches fail as well
	})
	return later.Load, func() {
		cancel(errMeasured)
		watching.Wait()
	}
}

// measure returns the size of the changes of the revisions first to last.
func (b *budget) measure(ctx context.Context, first, last int64) (bytes int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, checkLimit))
	defer cancel()
	err = b.AllChanges(ctx, first, last, func(e Event) { bytes += e.size() })
	return bytes, err
}

func (e Event) size() int64 { return int64(len(e.Key) + len(e.Value)) }

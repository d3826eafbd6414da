package etcd

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// ErrLargeHistory means that the changes since a revision are not known to fit in the [Budget].
var ErrLargeHistory = errors.New("sending its history could make the member run out of memory")

// A member serves a watch of the past every 100 ms, so measuring a revision takes as long as revisionBytes of a snapshot.
const (
	revisionBytes = 256 << 10
	leastMeasured = 20 * valuesAtOnce // revisions
	mostMeasured  = 250 * valuesAtOnce
	hopeless      = 2 * Budget       // bytes that a history is expected to have
	checkLimit    = 10 * time.Second // for each request
)

// CheckWatch returns nil if a watch from a revision on keeps to the [Budget], and otherwise [ErrLargeHistory] or why the
// member can't be asked. key is that of [ReadChanges], or empty for all. It measures a history if that is faster than a snapshot.
func (c *Client) CheckWatch(ctx context.Context, key string, from int64) error {
	bounded, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, checkLimit))
	defer cancel()
	status, err := c.status(bounded)
	if err == nil && status.Revision-from < status.Room(0) {
		return nil
	}
	// This also serves a user who gets no status.
	answer, err := c.raw.Get(bounded, "\x00", clientv3.WithCountOnly(), clientv3.WithSerializable(), clientv3.WithRev(from))
	switch {
	case errors.Is(err, rpctypes.ErrCompacted), errors.Is(err, rpctypes.ErrFutureRev): // the member has nothing to send
		return nil
	case err != nil:
		return err
	case key != "" && !isPrefix(key) && c.countWrites(bounded, key, from) <= valuesAtOnce:
		return nil
	case answer.Header.Revision-from > min(max(status.DBSize/revisionBytes, leastMeasured), mostMeasured):
		return ErrLargeHistory
	}
	return c.measureHistory(ctx, from, answer.Header.Revision)
}

// countWrites returns at least how often a key was written from a revision on. That is known if it has existed all the time.
func (c *Client) countWrites(ctx context.Context, key string, from int64) int64 {
	get := func(revision int64) clientv3.Op {
		return clientv3.OpGet(key, clientv3.WithRev(revision), clientv3.WithKeysOnly(), clientv3.WithSerializable())
	}
	answer, err := c.raw.Txn(ctx).Then(get(from), get(0)).Commit()
	if err != nil {
		return math.MaxInt64
	}
	then, now := answer.Responses[0].GetResponseRange().GetKvs(), answer.Responses[1].GetResponseRange().GetKvs()
	if len(then)+len(now) < 2 || then[0].CreateRevision != now[0].CreateRevision {
		return math.MaxInt64
	}
	return now[0].Version - then[0].Version + 1
}

// stretch is the revisions first to last, with the size of their changes.
type stretch struct{ first, last, bytes int64 }

// measuredHistory is what was measured last. A command often watches the same revisions again.
type measuredHistory struct {
	sync.Mutex
	stretch
}

// measureHistory goes back from head in steps. Each adds only as many revisions as fit beside those that are measured.
func (c *Client) measureHistory(ctx context.Context, from, head int64) error {
	earlier := &c.budget.measured
	earlier.Lock()
	defer earlier.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var later atomic.Int64 // the bytes that are written meanwhile
	go func() {
		_ = c.AllChanges(ctx, head+1, math.MaxInt64, func(e Event) { later.Add(e.size()) }) // the steps fail as well
	}()
	known := stretch{first: head + 1, last: head}
	for {
		room := Status{}.Room(2 * (known.bytes + later.Load())) // the member still has the garbage of the last step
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
		bytes, err := c.measure(ctx, first, known.first-1)
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil
		}
		if err != nil {
			return err
		}
		known.first, known.bytes = first, known.bytes+bytes
	}
}

// measure returns the size of the changes of the revisions first to last.
func (c *Client) measure(ctx context.Context, first, last int64) (bytes int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, checkLimit))
	defer cancel()
	err = c.AllChanges(ctx, first, last, func(e Event) { bytes += e.size() })
	return bytes, err
}

func (e Event) size() int64 { return int64(len(e.Key) + len(e.Value)) }

package backup

import (
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// grouper combines the events of a watch into changes, one per revision. A response that is not a
// fragment ends with a complete revision (server/storage/mvcc: watchable_store.go notifies by
// transaction, and watcher batches end between revisions), or with what a compaction left of it
// (follower.begin).
type grouper struct {
	clock clock
	open  segment.Change // the change whose events are still coming; Revision is 0 if there is none
}

// jitter is how much older than the previous answer an answer may be because it was read late. If
// it is older still, the clock was set back.
const jitter = 10 * time.Second

// clock knows between which times a revision was committed, by the writer's clock. Times are only
// labels: if the clock is set back, so are they.
type clock struct {
	now   time.Time
	known []seen
	asked []time.Time // when progress was requested and not answered yet, oldest first
}

// seen is a time at which head was etcd's latest revision.
type seen struct {
	head segment.Revision
	at   time.Time
}

// tick notes the time of an answer and returns it. Times never decrease, unless the clock was set
// back; then earlier times lose their meaning.
func (c *clock) tick(at time.Time) time.Time {
	switch {
	case at.After(c.now):
		c.now = at.Round(0)
	case c.now.Sub(at) > jitter:
		c.now = at.Round(0)
		for i := range c.known {
			c.known[i].at = longAgo
		}
		for i := range c.asked {
			c.asked[i] = longAgo
		}
	}
	return c.now
}

// longAgo is a lower bound that is always true.
var longAgo = time.Unix(1, 0)

// ask notes when etcd is asked for its latest revision.
func (c *clock) ask(at time.Time) { c.asked = append(c.asked, c.tick(at)) }

// answered notes etcd's latest revision at the time of the oldest request. etcd doesn't answer
// every request; the answer to a later one is still true for an earlier time.
func (c *clock) answered(head segment.Revision) {
	if len(c.asked) > 0 {
		c.see(head, c.asked[0])
		c.asked = c.asked[1:]
	}
}

// see notes that etcd's latest revision was at most head when it was asked. The answer may have taken a long time.
func (c *clock) see(head segment.Revision, asked time.Time) {
	if n := len(c.known); n > 0 && c.known[n-1].head >= head {
		if c.known[n-1].head == head && asked.After(c.known[n-1].at) {
			c.known[n-1].at = asked
		}
		return
	}
	c.known = append(c.known, seen{head, asked})
}

// before returns the last time at which the revision did not exist yet, and forgets older times.
func (c *clock) before(revision segment.Revision) time.Time {
	i := 0
	for i+1 < len(c.known) && c.known[i+1].head < revision {
		i++
	}
	c.known = c.known[i:]
	if len(c.known) == 0 {
		return c.now
	}
	return c.known[0].at
}

// take calls emit with each change that a response completes.
func (g *grouper) take(response *pb.WatchResponse, at time.Time, emit func(segment.Change) error) error {
	upper := g.clock.tick(at)
	for _, event := range response.Events {
		revision := segment.Revision(event.GetKv().GetModRevision())
		if revision != g.open.Revision {
			if err := g.finish(emit); err != nil {
				return err
			}
			g.open = segment.Change{Revision: revision, Lower: g.clock.before(revision), Upper: upper}
		}
		one, err := newEvent(event)
		if err != nil {
			return fmt.Errorf("encode an event of revision %d: %w", revision, err)
		}
		g.open.Events = append(g.open.Events, one)
	}
	if response.Fragment {
		return nil
	}
	return g.finish(emit)
}

func (g *grouper) finish(emit func(segment.Change) error) error {
	change := g.open
	g.open = segment.Change{}
	if change.Revision == 0 {
		return nil
	}
	return emit(change)
}

// newEvent returns an event in the form in which etcd's backend stores it: a delete has only the
// key.
func newEvent(event *mvccpb.Event) (segment.Event, error) {
	kv := event.GetKv()
	if event.GetType() == mvccpb.Event_DELETE {
		kv = &mvccpb.KeyValue{Key: kv.GetKey()}
	}
	record, err := proto.MarshalOptions{Deterministic: true}.Marshal(kv)
	return segment.Event{Tombstone: event.GetType() == mvccpb.Event_DELETE, Record: record}, err
}

package apiserver

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Each type has its own watch, and none says how far the others are. So changes wait for a moment, and are then sorted. One that comes
// too late for its revision is stored with the next one. It is never stored with an earlier one, and those of each key stay in order.
const (
	usualWait = 500 * time.Millisecond
	// longestWait applies while a watch is starting again.
	longestWait = 4 * time.Second
	// mostWaiting ends the wait, in bytes, and largestChange limits what late changes add to one revision.
	mostWaiting   = 8 << 20
	largestChange = 1 << 20
	// burstPause is a pause between two changes that the clock must show. Readers find the ends of actions by such pauses.
	burstPause = 500 * time.Millisecond
)

// recorded is what has happened to a key. Without a key, it only says that the cluster had reached the revision.
type recorded struct {
	key      string
	value    []byte // nil for a deletion
	created  bool
	revision segment.Revision
	arrived  time.Time
	listed   bool // a list has shown it, so it may be much older than its arrival
}

// event returns the record that etcd would have stored at a revision.
func (e recorded) event(revision segment.Revision) segment.Event {
	kv := &mvccpb.KeyValue{Key: []byte(e.key), Value: e.value}
	switch {
	case e.created:
		kv.CreateRevision, kv.ModRevision, kv.Version = int64(revision), int64(revision), 1
	case e.value != nil:
		kv.CreateRevision, kv.ModRevision, kv.Version = past.Unseen, int64(revision), 2
	}
	record, _ := proto.Marshal(kv) // bytes and numbers can't fail
	return segment.Event{Tombstone: e.value == nil, Record: record}
}

func clockEntry(at time.Time) recorded {
	const lease = `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"kubectl-etcd-recording","namespace":"kube-system"},` +
		`"spec":{"renewTime":%q}}`
	return recorded{key: past.ClockKey, value: fmt.Appendf(nil, lease, at.UTC().Format(metav1.RFC3339Micro))}
}

func coverageEntry(c past.Coverage) recorded {
	value, _ := json.Marshal(c) // it has only strings, booleans and present times
	return recorded{key: past.CoverageKey, value: value, listed: true}
}

// sequence turns what the watches show into the records of a segment. It does no I/O.
type sequence struct {
	clock   func(own time.Time) time.Time // see Recorder.clusterTime
	waiting []recorded
	bytes   int
	last    segment.Progress // the last change, and the latest time of any record
	ticked  time.Time        // when the clock was last written
}

func (q *sequence) add(e recorded) {
	q.waiting, q.bytes = append(q.waiting, e), q.bytes+len(e.value)
}

func (q *sequence) isFull() bool { return q.bytes > mostWaiting }

// release passes on what has arrived before a time, unless something with a lower revision still waits.
func (q *sequence) release(before time.Time, take func(segment.Record) error) error {
	slices.SortStableFunc(q.waiting, func(a, b recorded) int { return cmp.Compare(a.revision, b.revision) })
	for len(q.waiting) > 0 && (!q.waiting[0].arrived.After(before) || q.isFull()) {
		if err := take(q.next()); err != nil {
			return err
		}
	}
	return nil
}

// next returns the record for the first entry, with those that have no later revision.
func (q *sequence) next() segment.Record {
	if first := q.waiting[0]; first.key == "" && first.revision <= q.last.Revision {
		q.pop()
		return q.last
	}
	c := segment.Change{Revision: max(q.waiting[0].revision, q.last.Revision+1), Lower: q.last.Time}
	c.Skipped = c.Revision - q.last.Revision - 1
	keys, size, dated := map[string]bool{}, 0, false
	for len(q.waiting) > 0 && size < largestChange {
		if e := q.waiting[0]; e.revision > c.Revision || keys[e.key] {
			break
		}
		e := q.pop()
		dated = dated || !e.listed
		if e.key != "" {
			keys[e.key], size, c.Events = true, size+len(e.value), append(c.Events, e.event(c.Revision))
		}
	}
	q.last.Revision, c.Upper = c.Revision, q.last.Time
	if len(c.Events) == 0 || dated && !q.isWithinBurst() {
		q.ticked, c.Events = c.Upper, append(c.Events, clockEntry(q.clock(c.Upper)).event(c.Revision))
	}
	return c
}

// pop takes the first entry, and moves the time to its arrival.
func (q *sequence) pop() recorded {
	e := q.waiting[0]
	q.waiting[0] = recorded{} // frees its value
	q.waiting, q.bytes = q.waiting[1:], q.bytes-len(e.value)
	if at := e.arrived.Round(0); at.After(q.last.Time) { // by the time of day, which may have been set back
		q.last.Time = at
	}
	return e
}

// isWithinBurst reports whether the clock was written just before the last change, and another change follows at once.
func (q *sequence) isWithinBurst() bool {
	follows := len(q.waiting) > 0 && q.waiting[0].arrived.Sub(q.last.Time) < burstPause
	return follows && q.last.Time.Sub(q.ticked) < burstPause
}

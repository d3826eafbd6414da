package history

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// etcd sends an old watch 1000 revisions every 100 ms (watchBatchMaxRevs in server/storage/mvcc), so a long history is read
// in several parts at once.
const (
	maxParts      = 4
	partRevisions = 2000
)

// event is a change without its value.
type event struct {
	key                      string
	revision                 int64
	size                     int
	created, marked, removed bool
	hook                     bool
	ignored                  bool // only its revision matters
}

// readHistory finds the deletions after From, and reads the objects as they were before.
func (l *Log) readHistory(ctx context.Context) (err error) {
	l.ticks, l.End, err = past.FollowTicks(ctx, l.in.Then, l.in.Prefix, l.Start())
	if err != nil {
		return err
	}
	if l.To-l.From > past.LongHistory { // a source chooses how to read by the length, which the parts don't show
		for range l.in.Then.Changes(ctx, l.in.Prefix, l.From+1, l.To) {
			break
		}
	}
	count := min(max((l.To-l.From)/partRevisions, 1), maxParts)
	events := make([][]event, count)
	group, reading := errgroup.WithContext(ctx)
	for i := range count {
		var writes *writeReader
		if l.in.Writes {
			writes = l.newWriteReader()
			l.readers = append(l.readers, writes)
		}
		group.Go(func() (err error) {
			events[i], err = l.readPart(reading, writes, l.From+(l.To-l.From)*i/count+1, l.From+(l.To-l.From)*(i+1)/count)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	l.follow(events)
	slices.Sort(l.changes)
	known := 0
	for _, d := range l.deletions {
		known += d.size
		if known > maxBytes {
			return ErrTooMuch
		}
	}
	return l.readValues(ctx, l.deletions, func(d *deletion) int64 { return d.began - 1 })
}

// readPart returns the events between two revisions. It also passes the changes to writes, unless that is nil.
func (l *Log) readPart(ctx context.Context, writes *writeReader, from, to int64) (events []event, err error) {
	for change, err := range l.in.Then.Changes(ctx, l.in.Prefix, from, to) {
		if err != nil {
			return nil, err
		}
		l.ticks.See([]byte(change.Key), change.Value, change.ModRevision)
		e := event{key: change.Key, revision: change.ModRevision, size: len(change.Value), removed: change.Deleted}
		e.created = change.CreateRevision == change.ModRevision
		if writes != nil {
			writes.noteLease(change)
		}
		o, ok := l.parse(change.Key)
		if !ok || transient(o) && !e.removed {
			events = append(events, event{revision: e.revision, ignored: true})
			continue
		}
		var meta *metav1.PartialObjectMetadata
		if !e.removed {
			meta, _ = registry.Metadata(change.Value) // nil if it is encrypted
		}
		if meta != nil {
			e.marked, e.hook = meta.DeletionTimestamp != nil, e.created && strings.Contains(meta.Annotations[HookAnnotation], "pre-delete")
		}
		if writes != nil {
			if err := writes.see(change, o, meta); err != nil {
				return nil, err
			}
		}
		events = append(events, e)
	}
	return events, nil
}

// follow turns events into deletions. Those of each key are in order.
func (l *Log) follow(parts [][]event) {
	type life struct {
		writes []int64
		born   bool
		size   int
		last   *deletion
	}
	lives := map[string]life{}
	for _, events := range parts {
		for _, e := range events {
			l.changes = append(l.changes, e.revision)
			if e.ignored {
				continue
			}
			o := lives[e.key]
			if e.hook {
				l.hooks = append(l.hooks, e.revision)
			}
			switch open := o.last != nil && o.last.gone == 0; {
			case e.created:
				if o.last != nil {
					o.last.again = e.revision
				}
				o = life{writes: []int64{e.revision}, born: true, size: e.size}
			case !e.marked && !e.removed:
				if open { // the deletion was cancelled
					o.last.gone, o.last.again = e.revision, e.revision
				}
				if !strings.Contains(e.key, "/"+recordPrefix) {
					o.writes = o.writes[:0]
				}
				o.writes, o.size = append(o.writes, e.revision), e.size
			case !open:
				o.last = &deletion{key: e.key, began: e.revision, writes: o.writes, born: o.born, size: o.size}
				o.last.Object, _ = l.parse(e.key)
				l.deletions = append(l.deletions, o.last)
			}
			if e.removed {
				o.last.gone = e.revision
			}
			lives[e.key] = o
		}
	}
}

package backup

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

const (
	// leasesEvery is how often all leases are listed.
	leasesEvery = 5 * time.Minute
	// askAtOnce limits the parallel calls for leases.
	askAtOnce = 16
)

// notes collects what a watch doesn't show: leases and their TTL, compactions, and hashes.
type notes struct {
	options    CaptureOptions
	known      map[segment.LeaseID]bool // leases whose TTL is recorded
	unanswered map[segment.LeaseID]bool // leases whose TTL could not be read yet
	listed     time.Time

	mu    sync.Mutex
	queue []segment.Record // records found by watch
}

func newNotes(o CaptureOptions) *notes {
	return &notes{options: o, known: map[segment.LeaseID]bool{}, unanswered: map[segment.LeaseID]bool{}, listed: o.Now()}
}

// before returns records of the leases that first appear in a change.
func (n *notes) before(ctx context.Context, source etcd.Source, c segment.Change) []segment.Record {
	var ids []segment.LeaseID
	for _, event := range c.Events {
		id := leaseOf(event)
		if id != 0 && !n.known[id] && !n.unanswered[id] && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return n.ask(ctx, source, ids)
}

// ask reads the TTL that was granted to each lease. Leases without an answer are recorded in the unanswered map.
func (n *notes) ask(ctx context.Context, source etcd.Source, ids []segment.LeaseID) (records []segment.Record) {
	if len(ids) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.options.Timeout)
	defer cancel()
	ttls := make([]int64, len(ids))
	var group errgroup.Group
	group.SetLimit(askAtOnce)
	for i, id := range ids {
		group.Go(func() error {
			ttls[i] = -1
			response, err := source.Client.Raw().TimeToLive(ctx, clientv3.LeaseID(id))
			if err == nil { // an expired lease has the TTL -1 and the granted TTL 0
				ttls[i] = max(response.GrantedTTL, 0)
			}
			return nil
		})
	}
	_ = group.Wait() // the functions return no errors
	for i, id := range ids {
		if ttls[i] < 0 {
			n.unanswered[id] = true
			continue
		}
		delete(n.unanswered, id)
		n.known[id] = true
		records = append(records, segment.Lease{ID: id, TTL: ttls[i]})
	}
	return records
}

// now returns the records that may follow once all changes are passed on.
func (n *notes) now(ctx context.Context, source etcd.Source) []segment.Record {
	records := n.ask(ctx, source, slices.Collect(maps.Keys(n.unanswered)))
	if n.options.Now().Sub(n.listed) >= leasesEvery {
		records = append(records, n.list(ctx, source)...)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	records = append(records, n.queue...)
	n.queue = nil
	return records
}

// list returns the IDs of all leases, and forgets those that no longer exist.
func (n *notes) list(ctx context.Context, source etcd.Source) []segment.Record {
	ctx, cancel := context.WithTimeout(ctx, n.options.Timeout)
	defer cancel()
	response, err := source.Client.Raw().Leases(ctx)
	if err != nil {
		return nil
	}
	n.listed = n.options.Now()
	all := segment.Leases{IDs: []segment.LeaseID{}}
	alive := map[segment.LeaseID]bool{}
	for _, lease := range response.Leases {
		id := segment.LeaseID(lease.ID)
		all.IDs = append(all.IDs, id)
		if n.known[id] {
			alive[id] = true
		}
	}
	n.known = alive
	slices.Sort(all.IDs)
	return []segment.Record{all}
}

func (n *notes) add(records ...segment.Record) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queue = append(n.queue, records...)
}

// leaseOf returns the lease of a put (field 6 of mvccpb.KeyValue); 0 if it has none.
func leaseOf(event segment.Event) segment.LeaseID {
	r, err := snapshot.ParseRecord(segment.AppendBackendKey(nil, 1, 0, false), event.Record) // the lease is the same at any revision
	if err != nil {
		return 0
	}
	return segment.LeaseID(r.Lease)
}

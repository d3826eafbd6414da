// Package property does random work on a real etcd while an archive captures it. Then it restores
// many of the revisions, and compares them with what the server returned at that time: the hash,
// every key with its value, revisions, version and lease, and the TTL of every lease.
package property

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Run does the random work of one seed on a cluster, and checks what was captured.
func Run(t *testing.T, clients []*etcd.Client, seed uint64) {
	t.Helper()
	r := &run{
		t: t, clients: clients, random: rand.New(rand.NewPCG(seed, 1)), dir: t.TempDir(),
		granted: map[int64]int64{}, ended: map[int64]bool{},
	}
	var err error
	if r.identity, err = age.GenerateX25519Identity(); err != nil {
		t.Fatal(err)
	}
	r.work()
	r.check()
}

type run struct {
	t        *testing.T
	clients  []*etcd.Client
	random   *rand.Rand
	dir      string
	identity *age.X25519Identity

	granted map[int64]int64 // TTL of every lease
	ended   map[int64]bool  // leases that were revoked, or may have expired
	truths  []truth
	proven  int

	captured atomic.Int64 // the last revision of the newest segment
	based    atomic.Bool  // the writer's timeline has a base
	// paced means that compactions stay behind the writer. Otherwise they can overtake its watch, and the revisions
	// up to its next base are lost.
	paced bool
}

// truth is the state that the server returned at a revision.
type truth struct {
	revision int64
	hash     segment.Hash // zero if the revision was compacted before it could be read
	keys     map[string]keyState
	required bool // no compaction can have kept it from the archive
}

type keyState struct {
	value                            string
	create, modified, version, lease int64
}

func (r *run) archive(keys store.Keys) *store.Archive {
	r.t.Helper()
	bucket, err := store.OpenBucket(r.t.Context(), filepath.Join(r.dir, "archive"), true)
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = bucket.Close() })
	a, err := store.NewArchive(bucket, store.ArchiveID{Name: "property", Etcd: "main"}, keys)
	if err != nil {
		r.t.Fatal(err)
	}
	return a
}

// work writes to etcd, and restarts the archive's writer now and then.
func (r *run) work() {
	w := newWorker(r)
	for part := range 3 {
		stop := r.follow()
		w.stepFor(time.Duration(400+r.random.IntN(800)) * time.Millisecond)
		w.awaitWriter()
		r.paced = true
		w.stepFor(time.Duration(400+r.random.IntN(800)) * time.Millisecond)
		r.paced = false
		w.awaitWriter()
		w.stepFor(time.Duration(r.random.IntN(200)) * time.Millisecond) // so that the writer is busy when it stops
		stop(r.truths[len(r.truths)-1].revision)
		if part < 2 {
			for range r.random.IntN(40) { // while no writer runs
				w.step()
			}
			r.remember()
		}
	}
	if len(w.unexpected) > 0 {
		r.t.Fatalf("the work itself failed: %v", errors.Join(w.unexpected...))
	}
}

// follow captures until stop is called. stop first waits until a revision is in the archive.
func (r *run) follow() (stop func(int64)) {
	ctx, cancel := context.WithCancel(r.t.Context())
	scratch, err := os.MkdirTemp(r.dir, "scratch-")
	if err != nil {
		r.t.Fatal(err)
	}
	var mu sync.Mutex
	last := int64(0)
	reached := sync.NewCond(&mu)
	options := backup.ArchiveOptions{
		Archive: r.archive(store.Keys{Recipients: []age.Recipient{r.identity.Recipient()}}),
		Every:   time.Duration(500+r.random.IntN(1500)) * time.Millisecond, Flush: time.Duration(20+r.random.IntN(300)) * time.Millisecond,
		ScratchDir: scratch, Random: rand.Uint32,

		OnNotice: func(n backup.Notice) {
			mu.Lock()
			defer mu.Unlock()
			if n.Timeline != nil && n.Timeline.Opened {
				r.based.Store(false)
			}
			if n.Segment != nil {
				r.captured.Store(int64(n.Segment.Summary.Last))
				last = max(last, int64(n.Segment.Summary.Last))
			}
			if n.Base != nil {
				r.based.Store(true)
				last = max(last, int64(n.Base.Info.Last))
			}
			if n.Err != nil && ctx.Err() == nil {
				r.t.Errorf("the capture says: %v", n.Err)
			}
			reached.Broadcast()
		},
	}
	for i, c := range r.clients {
		options.Sources = append(options.Sources, etcd.Source{Name: fmt.Sprintf("m%d", i), Client: c})
	}
	ended := make(chan error, 1)
	go func() {
		err := backup.Follow(ctx, options)
		ended <- err
		mu.Lock()
		defer mu.Unlock()
		last = 1 << 62
		reached.Broadcast()
	}()
	return func(revision int64) {
		timeout := time.AfterFunc(time.Minute, cancel)
		mu.Lock()
		for last < revision {
			reached.Wait()
		}
		mu.Unlock()
		if !timeout.Stop() {
			r.t.Errorf("revision %d did not come into the archive", revision)
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			r.t.Errorf("the capture ended with %v", err)
		}
	}
}

// remember reads the server's current state.
func (r *run) remember() {
	ctx, cancel := context.WithTimeout(r.t.Context(), 20*time.Second)
	defer cancel()
	c := r.clients[r.random.IntN(len(r.clients))]
	all, err := c.Raw().Get(ctx, "\x00", clientv3.WithFromKey())
	if err != nil {
		r.t.Fatal(err)
	}
	one := truth{revision: all.Header.Revision, keys: map[string]keyState{}, required: r.paced}
	for _, kv := range all.Kvs {
		one.keys[string(kv.Key)] = keyState{string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease}
	}
	if hash, err := c.HashKV(ctx, one.revision); err == nil && (hash.HashRevision == 0 || hash.HashRevision == one.revision) {
		one.hash = segment.Hash{
			Member: segment.ID(hash.MemberID), Revision: segment.Revision(one.revision),
			CompactRevision: segment.Revision(hash.CompactRevision), Hash: hash.Hash,
		}
	}
	r.truths = append(r.truths, one)
}

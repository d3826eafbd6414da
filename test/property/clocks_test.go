package property

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// step shifts a clock by minutes to years in either direction, and half of the time corrects
// it.
func step(random *rand.Rand) time.Duration {
	if random.IntN(2) == 0 {
		return 0
	}
	units := []time.Duration{time.Minute, time.Hour, 24 * time.Hour, 365 * 24 * time.Hour}
	offset := time.Duration(1+random.IntN(50)) * units[random.IntN(len(units))]
	if random.IntN(2) == 0 {
		return -offset
	}
	return offset
}

// witness knows the real time of each revision.
type witness struct {
	archive *store.Archive
	line    store.Timeline
	made    []time.Time // made[i] is the earliest time of revision i+1
}

// labels returns the times that segments record for each revision. It leaves out segments whose
// last time is in the future, because those are ignored.
func (w *witness) labels(t *testing.T, c *store.Contents, now time.Time) map[segment.Revision][]time.Time {
	t.Helper()
	labels := map[segment.Revision][]time.Time{}
	for _, s := range c.Segments {
		if store.Ahead(s.Time, now) {
			continue
		}
		r, err := w.archive.OpenSegment(t.Context(), w.line.ID, s)
		if err != nil {
			t.Fatal(err)
		}
		for {
			record, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			if change, ok := record.(segment.Change); ok {
				labels[change.Revision] = append(labels[change.Revision], change.Upper)
			}
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return labels
}

// ask looks up the revision at a time, and checks it: no revision up to it that has a correct time
// may be later. It returns the revision, or why there is none.
func (w *witness) ask(t *testing.T, c *store.Contents, labels map[segment.Revision][]time.Time, at, now time.Time) (segment.Revision, error) {
	t.Helper()
	plan, err := archive.Plan(t.Context(), w.archive, c, archive.When{Time: at, Now: now})
	if err != nil {
		return 0, err
	}
	for revision := segment.Revision(1); revision <= plan.Revision; revision++ {
		really := w.made[revision-1]
		for _, label := range labels[revision] {
			if label.Sub(really).Abs() < time.Second && really.After(at) {
				t.Errorf("asked for the state of %s, got revision %d: %d was made at %s, and its label says so",
					at.Format(time.RFC3339), plan.Revision, revision, really.Format(time.RFC3339))
				return plan.Revision, nil
			}
		}
	}
	return plan.Revision, nil
}

// truth returns the last revision at a time.
func (w *witness) truth(at time.Time) (last segment.Revision) {
	for i, made := range w.made {
		if made.After(at) {
			break
		}
		last = segment.Revision(i + 1)
	}
	return last
}

// right reports whether every recorded time of a revision is right.
func right(labels map[segment.Revision][]time.Time, made []time.Time, revision segment.Revision) bool {
	for _, label := range labels[revision] {
		if label.Sub(made[revision-1]).Abs() >= time.Second {
			return false
		}
	}
	return len(labels[revision]) > 0
}

// simulated is an archive whose writers run for weeks of simulated time, with clocks that get
// changed.
type simulated struct {
	witness
	t       *testing.T
	dir     string
	random  *rand.Rand
	now     time.Time // the real time
	writers []*writer
	value   []byte                                  // of each change
	floor   func(segment.Revision) segment.Revision // the oldest revision that a base still has
}

// writer writes changes into segments like backup.Follow.
type writer struct {
	id      segment.WriterID
	offset  time.Duration
	encoder *segment.Encoder
	body    bytes.Buffer
	events  int
}

var identity = segment.Identity{Cluster: 1, Members: []segment.ID{1}}

func newSimulated(t *testing.T, random *rand.Rand, writers int) *simulated {
	s := &simulated{t: t, dir: t.TempDir(), random: random, floor: func(segment.Revision) segment.Revision { return 1 }, now: time.Date(2025, 3, 1, 12, 0, 0, 0, time.UTC)}
	bucket, err := store.OpenBucket(t.Context(), s.dir, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	if s.archive, err = store.NewArchive(bucket, store.ArchiveID{Name: "clocks", Etcd: "main"}, store.Keys{}); err != nil {
		t.Fatal(err)
	}
	s.line = store.Timeline{ID: store.NewTimelineID(s.now, 1), Opened: s.now, Reason: store.First, Identity: store.NewIdentity(identity)}
	if err := s.archive.OpenTimeline(t.Context(), s.line); err != nil {
		t.Fatal(err)
	}
	for i := range writers {
		s.writers = append(s.writers, &writer{id: segment.WriterID(i + 1)})
	}
	return s
}

// change makes a revision; each writer labels it by its own clock.
func (s *simulated) change() {
	s.made = append(s.made, s.now)
	revision := segment.Revision(len(s.made))
	record, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte("k"), Value: s.value, CreateRevision: 1, ModRevision: int64(revision), Version: int64(revision)})
	if err != nil {
		s.t.Fatal(err)
	}
	for _, w := range s.writers {
		at := s.now.Add(w.offset)
		change := segment.Change{Revision: revision, Lower: at, Upper: at, Events: []segment.Event{{Record: record}}}
		if w.encoder == nil {
			w.encoder = segment.NewEncoder(&w.body)
		}
		err := w.encoder.Encode(change)
		if errors.Is(err, segment.ErrTimeBack) {
			s.flush(w)
			w.encoder = segment.NewEncoder(&w.body)
			err = w.encoder.Encode(change)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		if w.events++; w.events >= 12 {
			s.flush(w)
		}
	}
}

func (s *simulated) flush(w *writer) {
	if w.encoder == nil {
		return
	}
	summary, err := w.encoder.Close()
	if err == nil {
		err = s.archive.PutSegment(s.t.Context(), s.line.ID, &segment.Envelope{
			Identity: identity, Timeline: string(s.line.ID), Writer: w.id, Summary: summary,
			Body: segment.Body{Size: int64(w.body.Len()), SHA256: sha256.Sum256(w.body.Bytes())},
		}, bytes.NewReader(w.body.Bytes()))
	}
	if err != nil {
		s.t.Fatal(err)
	}
	w.encoder, w.events = nil, 0
	w.body.Reset()
}

// base takes a base, dated by a writer's clock.
func (s *simulated) base(w *writer) {
	m := store.Mark{Revision: segment.Revision(len(s.made)), Time: s.now.Add(w.offset).UTC().Truncate(time.Millisecond), Writer: w.id}
	sum := sha256.Sum256([]byte("x"))
	size, stored, err := s.archive.PutBase(s.t.Context(), s.line.ID, m, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
	err = errors.Join(err, s.archive.CommitBase(s.t.Context(), s.line.ID, m, store.Info{
		Last: m.Revision, Floor: s.floor(m.Revision), Size: 1, SHA256: hex.EncodeToString(sum[:]), StoredSize: size, StoredSHA256: stored, Identity: store.NewIdentity(identity),
	}))
	if err != nil && !errors.Is(err, store.ErrExists) {
		s.t.Fatal(err)
	}
}

// stamp sets the store's own time, which is right, on all objects since the last call.
func (s *simulated) stamp() {
	err := filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil && time.Since(info.ModTime()) < time.Hour {
			err = os.Chtimes(path, s.now, s.now)
		}
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *simulated) contents() *store.Contents {
	s.t.Helper()
	c, err := s.archive.Contents(s.t.Context(), s.line)
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// prune prunes, and checks that every moment that should be kept can be restored.
func (s *simulated) prune(within time.Duration) {
	before := s.contents()
	p := store.PlanPruning([]*store.Contents{before}, store.Keep{Within: within, Daily: s.random.IntN(5)}, s.now)[0]
	if err := s.archive.Prune(s.t.Context(), p); err != nil {
		s.t.Fatal(err)
	}
	after := s.contents()
	for i, made := range s.made {
		revision := segment.Revision(i + 1)
		if _, err := before.Chain(revision); err != nil || s.now.Sub(made) > within-10*time.Minute {
			continue
		}
		if _, err := after.Chain(revision); err != nil {
			s.t.Errorf("%s were to be kept, and revision %d of %s ago is gone: %v", within, revision, s.now.Sub(made), err)
			return
		}
	}
}

// live simulates days with changes, bases, restarts, prunings, and clock changes.
func (s *simulated) live(days int, wrong bool) {
	end := s.now.AddDate(0, 0, days)
	for next := s.now; s.now.Before(end); s.now = s.now.Add(time.Duration(1+s.random.IntN(120)) * time.Minute) {
		s.change()
		w := s.writers[s.random.IntN(len(s.writers))]
		if !s.now.Before(next) {
			s.base(w)
			next = s.now.Add(12 * time.Hour)
		}
		if wrong && s.random.IntN(100) == 0 {
			w.offset = step(s.random)
		}
		if s.random.IntN(60) == 0 { // the writer restarts with another ID
			s.flush(w)
			w.id += 100
		}
		if s.random.IntN(150) == 0 {
			s.stamp()
			s.prune(time.Duration(2+s.random.IntN(10)) * 24 * time.Hour)
		}
	}
	for _, w := range s.writers {
		s.flush(w)
	}
	s.stamp()
}

// TestClocksOnlyLabel: whatever the writers' clocks say, the revision found for a time is never too
// late, retention keeps what it should, and with correct clocks every answer is exact.
func TestClocksOnlyLabel(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it tries many random cases")
	seeds, first := seedsOf(t, 10)
	var asked, exact, open atomic.Int64
	t.Run("seeds", func(t *testing.T) {
		for seed := first; seed < first+uint64(seeds); seed++ {
			wrong, writers := seed%5 > 0, 1+int(seed%2)
			t.Run(fmt.Sprintf("seed %d, %d writers, wrong clocks %v", seed, writers, wrong), func(t *testing.T) {
				t.Parallel()
				s := newSimulated(t, rand.New(rand.NewPCG(seed, 2)), writers)
				s.floor = func(last segment.Revision) segment.Revision { return max(last-1, 1) } // as if etcd were compacted every few minutes
				s.live(25, wrong)
				c := s.contents()
				labels := s.labels(t, c, s.now)
				if last, _ := c.Latest(); int(last) != len(s.made) {
					t.Errorf("the newest is revision %d of %d", last, len(s.made))
				}
				var clocks *archive.ClocksError
				for range 60 {
					at := s.made[0].Add(time.Duration(s.random.Int64N(int64(s.made[len(s.made)-1].Sub(s.made[0])))))
					truth := s.truth(at)
					if _, err := c.Chain(truth); err != nil || len(c.From(truth)) == 0 || len(c.From(truth+1)) == 0 {
						continue // pruned
					}
					asked.Add(1)
					got, err := s.ask(t, c, labels, at, s.now)
					switch {
					case err == nil && got == truth:
						exact.Add(1)
					case errors.As(err, &clocks):
						open.Add(1)
						if right(labels, s.made, truth) && right(labels, s.made, truth+1) && (truth < clocks.First || clocks.Last < truth) {
							t.Errorf("%v: it was %d", err, truth)
						}
					}
					if !wrong && (err != nil || got != truth) {
						t.Errorf("all clocks are right, and the state of %s is revision %d, %v: want %d", at, got, err, truth)
					}
				}
			})
		}
	})
	t.Logf("of %d questions %d got the exact revision, %d were left open", asked.Load(), exact.Load(), open.Load())
}

// TestWriterWithWrongClocks restarts the real writer several times with a clock that is changed
// meanwhile. Bases are still taken, nothing is lost, and the rule of TestClocksOnlyLabel is true
// for its archive.
func TestWriterWithWrongClocks(t *testing.T) {
	t.Parallel()
	seeds, first := seedsOf(t, 4)
	for seed := first; seed < first+uint64(seeds); seed++ {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			t.Parallel()
			driveWriter(t, rand.New(rand.NewPCG(seed, 3)))
		})
	}
}

func driveWriter(t *testing.T, random *rand.Rand) {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := cluster.Open(0)
	bucket, err := store.OpenBucket(t.Context(), t.TempDir(), true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	w := &witness{}
	if w.archive, err = store.NewArchive(bucket, store.ArchiveID{Name: "clocks", Etcd: "main"}, store.Keys{}); err != nil {
		t.Fatal(err)
	}
	w.made = []time.Time{time.Now()} // revision 1 exists from the start
	var offset atomic.Int64
	const runs = 5
	for run := range runs {
		right := run == runs-1 // in the last run the clock is right
		set := func() {
			if right {
				offset.Store(0)
			} else {
				offset.Store(int64(step(random)))
			}
		}
		set()
		stop := followWith(t, backup.ArchiveOptions{
			Archive: w.archive, Sources: []etcd.Source{{Name: "a", Client: client}}, Every: time.Second, Flush: 100 * time.Millisecond,
			ScratchDir: t.TempDir(), Now: func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }, Random: rand.Uint32,
		})
		for range 30 {
			w.made = append(w.made, time.Now())
			response, err := client.Raw().Put(t.Context(), "k", strings.Repeat("v", random.IntN(100)))
			if err != nil {
				t.Fatal(err)
			}
			if response.Header.Revision != int64(len(w.made)) {
				t.Fatalf("revision %d after %d changes", response.Header.Revision, len(w.made)-1)
			}
			if random.IntN(10) == 0 {
				set()
			}
			time.Sleep(time.Duration(random.IntN(80)) * time.Millisecond)
		}
		if bases := stop(segment.Revision(len(w.made))); bases == 0 {
			t.Error("no base was taken in a run, and one is due every second")
		}
	}
	timelines, err := w.archive.Timelines(t.Context())
	if err != nil || len(timelines) != 1 {
		t.Fatalf("timelines %+v, %v: want one, for there is one history", timelines, err)
	}
	w.line = timelines[0]
	c, err := w.archive.Contents(t.Context(), w.line)
	if err != nil {
		t.Fatal(err)
	}
	if v, err := restore.Verify(t.Context(), w.archive, c, restore.VerifyOptions{}); err != nil || len(v.Faults) > 0 {
		t.Errorf("verify: %+v, %v", v.Faults, err)
	}
	for revision := segment.Revision(2); int(revision) <= len(w.made); revision++ {
		if _, err := c.Chain(revision); err != nil {
			t.Errorf("revision %d: %v", revision, err)
		}
	}
	now := time.Now()
	labels := w.labels(t, c, now)
	for revision := segment.Revision(len(w.made) - 9); int(revision) <= len(w.made); revision++ {
		if got, want := labels[revision], w.made[revision-1]; len(got) != 1 || got[0].Sub(want).Abs() > 5*time.Second {
			t.Errorf("revision %d was made at %s, by a clock that was right, and its label says %s", revision, want, got)
		}
	}
	for range 100 {
		at := w.made[0].Add(time.Duration(random.Int64N(int64(now.Sub(w.made[0])))))
		_, err := w.ask(t, c, labels, at, now)
		refused := errors.Is(err, archive.ErrClocks) || errors.Is(err, store.ErrNoBase) || errors.Is(err, store.ErrGap)
		if err != nil && !refused {
			t.Error(err)
		}
	}
}

// followWith runs the writer until stop is called, which waits for a revision and returns the
// number of bases.
func followWith(t *testing.T, options backup.ArchiveOptions) (stop func(segment.Revision) int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	var last segment.Revision
	bases := 0
	options.OnNotice = func(n backup.Notice) {
		mu.Lock()
		defer mu.Unlock()
		if n.Segment != nil {
			last = max(last, n.Segment.Summary.Last)
		}
		if n.Base != nil {
			last, bases = max(last, n.Base.Info.Last), bases+1
		}
		if n.Err != nil && ctx.Err() == nil {
			t.Errorf("the writer says: %v", n.Err)
		}
	}
	ended := make(chan error, 1)
	go func() { ended <- backup.Follow(ctx, options) }()
	return func(until segment.Revision) int {
		t.Helper()
		for end := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
			mu.Lock()
			done := last >= until && bases > 0
			mu.Unlock()
			if done || time.Now().After(end) {
				break
			}
		}
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the writer ended with %v", err)
		}
		return bases
	}
}

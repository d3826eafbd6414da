package daemon_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/steady"
)

// site is an etcd with agents, and their archive in a folder.
type site struct {
	t       *testing.T
	cluster *etcdtest.Cluster
	raw     *clientv3.Client
	dir     string
	keys    store.Keys
	agents  []*running
}

// running is an agent. Its connections to etcd can be cut.
type running struct {
	*daemon.Agent
	stop func()
	cut  atomic.Bool
}

func newSite(t *testing.T, members int) *site {
	t.Helper()
	t.Parallel()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	var options etcdtest.Options
	if members > 1 {
		options.Configure = steady.Leader
	}
	cluster := etcdtest.Start(t, members, options)
	s := &site{t: t, cluster: cluster, raw: cluster.Open(0).Raw(), dir: filepath.Join(t.TempDir(), "store"), keys: store.Keys{Recipients: []age.Recipient{identity.Recipient()}}}
	s.link(t.TempDir())
	s.put()
	return s
}

func (s *site) archive(keys store.Keys) *store.Archive {
	s.t.Helper()
	bucket, err := store.OpenBucket(s.t.Context(), s.dir, false)
	if err != nil {
		s.t.Fatal(err)
	}
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, keys)
	if err != nil {
		s.t.Fatal(err)
	}
	return archive
}

// cutConn is a connection that breaks when cut is set.
type cutConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c cutConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.cut.Load() {
		return 0, net.ErrClosed
	}
	return n, err
}

// start starts the agent of a member's node.
func (s *site) start(member int, change func(*daemon.Options)) *running {
	s.t.Helper()
	keys, err := daemon.WithOwnKey(s.keys)
	if err != nil {
		s.t.Fatal(err)
	}
	r, name := &running{}, fmt.Sprint("node", member)
	options := daemon.Options{
		Pod: "pod-" + name, Node: name, Endpoints: []string{s.cluster.Members[member].Endpoint().URL}, ProveEvery: time.Hour, Tick: 100 * time.Millisecond,
		Timeout: 15 * time.Second, // a slow answer is no failure that a test expects
		Log:     func(event daemon.Event, text string) { s.t.Log(name, event, text) },
		Open: func(url string) (*etcd.Client, error) {
			return etcd.Open(etcd.Endpoint{Name: url, URL: url, Dial: func(ctx context.Context) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(url, "https://"))
				return cutConn{conn, &r.cut}, err
			}}, s.cluster.ClientOptions())
		},
		Backup: backup.ArchiveOptions{
			Archive: s.archive(keys), Every: time.Hour, Flush: 200 * time.Millisecond, ScratchDir: s.t.TempDir(), Random: rand.Uint32, OnNotice: func(backup.Notice) {},
		},
	}
	if change != nil {
		change(&options)
	}
	r.Agent = daemon.New(options)
	ctx, cancel := context.WithCancel(s.t.Context())
	var ran sync.WaitGroup
	ran.Go(func() {
		if err := r.Run(ctx); !errors.Is(err, context.Canceled) {
			s.t.Errorf("%s has ended: %v", name, err)
		}
	})
	r.stop = func() {
		cancel()
		ran.Wait()
	}
	s.t.Cleanup(r.stop)
	s.agents = append(s.agents, r)
	return r
}

// patient is for tests with several agents. A writer that can't run for seven ticks loses its turn, and on a busy machine
// that happens if the ticks are short.
func patient(o *daemon.Options) { o.Tick = time.Second }

// put makes a revision, and returns it.
func (s *site) put() int64 {
	s.t.Helper()
	response, err := s.raw.Put(s.t.Context(), fmt.Sprint("/key/", rand.IntN(5)), time.Now().String())
	if err != nil {
		s.t.Fatal(err)
	}
	return response.Header.Revision
}

func (s *site) until(what string, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			for _, r := range s.agents {
				s.t.Logf("%+v", r.Report())
			}
			s.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// writerOf waits until exactly one agent writes, and it has stored a revision.
func (s *site) writerOf(revision int64) (writer *running) {
	s.t.Helper()
	s.until(fmt.Sprint("one agent writes, and has stored revision ", revision), func() bool {
		writers := 0
		for _, r := range s.agents {
			if r.Report().Writes && !r.cut.Load() {
				writer, writers = r, writers+1
			}
		}
		if writers != 1 {
			return false
		}
		stored := writer.Report().Stored
		return stored != nil && stored.Revision >= revision
	})
	return writer
}

// wantWhole checks that the archive has one timeline, without a gap up to a revision.
func (s *site) wantWhole(revision int64) *store.Contents {
	s.t.Helper()
	archive := s.archive(store.Keys{})
	timelines, err := archive.Timelines(s.t.Context())
	if err != nil || len(timelines) != 1 {
		s.t.Fatalf("%d timelines: %v", len(timelines), err)
	}
	c, err := archive.Contents(s.t.Context(), timelines[0])
	if err != nil {
		s.t.Fatal(err)
	}
	if spans := c.Spans(); len(spans) != 1 || spans[0].First != 1 || int64(spans[0].Last) < revision {
		s.t.Fatalf("it has %+v, want all up to revision %d", spans, revision)
	}
	return c
}

func (s *site) prove(r *running, want agent.Outcome) agent.Proof {
	s.t.Helper()
	got, err := r.Prove(s.t.Context())
	if err != nil || got.Outcome != want {
		s.t.Fatalf("the proof is %+v, want it %s: %v", got, want, err)
	}
	return got
}

func TestAnotherTakesOver(t *testing.T) {
	s := newSite(t, 3)
	s.start(0, patient)
	first := s.writerOf(s.put())
	s.start(1, patient)
	s.start(2, patient)
	s.until("the others know the writer", func() bool { return s.agents[1].Report().Writer == "node0" && s.agents[2].Report().Writer == "node0" })
	if proof := s.prove(first, agent.Passed); len(proof.Agree) != 3 {
		t.Errorf("it has compared with %v, and was given only its own member", proof.Agree)
	}
	s.until("the others know the proof", func() bool {
		return s.agents[1].Report().Proofs.Passed != nil && s.agents[2].Report().Proofs.Passed != nil
	})

	first.cut.Store(true)
	second := s.writerOf(s.put())
	if second.Report().Proofs.Passed == nil {
		t.Error("the new writer has forgotten the proof")
	}
	first.cut.Store(false)
	s.writerOf(s.put()).stop()

	last := s.put()
	s.cluster.RaiseAlarm(s.cluster.Members[0].ID(), pb.AlarmType_NOSPACE)
	third := s.writerOf(last)
	s.prove(third, agent.Passed) // it can't read the others' objects, so it takes a base of its own
	s.wantWhole(last)
}

// Without changes there are no segments, and the backup is still up to date.
func TestIdleEtcd(t *testing.T) {
	s := newSite(t, 1)
	s.start(0, nil)
	last := s.put()
	r := s.writerOf(last)
	if _, err := s.raw.Compact(t.Context(), last, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Second)
	s.until("the store has confirmed the old revision again", func() bool { return r.Report().Stored.Age < time.Second })
	s.prove(r, agent.Passed)
}

// takeStoreAway puts a file in the place of the archive's folder. It is a link, so that this happens in one step.
func (s *site) takeStoreAway() (back func()) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "file")
	folder, err := os.Readlink(s.dir)
	if err = errors.Join(err, os.WriteFile(file, nil, 0o600)); err != nil {
		s.t.Fatal(err)
	}
	s.link(file)
	return func() { s.link(folder) }
}

func (s *site) link(target string) {
	s.t.Helper()
	needs.Unix(s.t, "replacing a symbolic link")
	if err := errors.Join(os.Symlink(target, s.dir+".new"), os.Rename(s.dir+".new", s.dir)); err != nil {
		s.t.Fatal(err)
	}
}

// The writer keeps what the store doesn't take, says so, and has the first turn afterwards.
func TestStoreIsAway(t *testing.T) {
	s := newSite(t, 1)
	s.start(0, patient)
	writer := s.writerOf(s.put())
	standby := s.start(0, patient)
	s.until("the second is ready", func() bool { return standby.Report().Ready })
	back := s.takeStoreAway()
	lost := s.put()
	s.until("both say so", func() bool {
		w, other := writer.Report(), standby.Report()
		return w.Waiting > 0 && w.Problem != "" && w.Stored.Age > 2*time.Second && !other.Ready
	})
	if r := writer.Report(); r.Stored.Revision >= lost || standby.Report().Writes {
		t.Errorf("revision %d counts as stored, or the standby writes: %+v", lost, r)
	}
	if _, err := s.raw.Compact(t.Context(), s.put(), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	back()
	last := s.put()
	s.writerOf(last)
	s.wantWhole(last)
}

func TestProofFindsDamage(t *testing.T) {
	flip := func(file string) error {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		content[len(content)-20] ^= 1
		return os.WriteFile(file, content, 0o600)
	}
	for name, test := range map[string]struct {
		pattern string
		damage  func(file string) error
	}{
		"a byte of the base":    {"*.db.zst.age", flip},
		"the base is gone":      {"*.db.zst.age", os.Remove},
		"its .info is gone":     {"*.info", os.Remove},
		"a byte of a segment":   {"*.kseg.age", flip},
		"a segment is gone":     {"*.kseg.age", os.Remove},
		"the base is cut short": {"*.db.zst.age", func(file string) error { return os.Truncate(file, 100) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			s.start(0, nil)
			r := s.writerOf(s.put())
			s.writerOf(s.put())
			s.prove(r, agent.Passed)
			files, _ := filepath.Glob(filepath.Join(s.dir, "test/main/*", test.pattern))
			if err := test.damage(files[len(files)-1]); err != nil {
				t.Fatal(err)
			}
			s.writerOf(s.put())
			s.prove(r, agent.Failed)
			if !r.Report().Proofs.Failing() {
				t.Error("the report doesn't say so")
			}
			s.until("a new base is proven by itself", func() bool { return !r.Report().Proofs.Failing() })
			if r.Report().Proofs.Failed == nil {
				t.Error("the failure is forgotten")
			}
		})
	}
}

// The archive is intact, and etcd's data is not what was captured.
func TestProofComparesWithTheMembers(t *testing.T) {
	s := newSite(t, 3)
	s.start(0, nil)
	r := s.writerOf(s.put())
	s.writerOf(s.put())
	s.corrupt(2)
	if proof := s.prove(r, agent.Passed); len(proof.Differ) != 1 {
		t.Errorf("%v differ, want one member", proof.Differ)
	}
	s.corrupt(1)
	if proof := s.prove(r, agent.Failed); !strings.Contains(proof.Reason, "differs from etcd") {
		t.Errorf("it has failed because %s", proof.Reason)
	}
}

// One member for the archive and one against it prove no damage, if the third gives no hash.
func TestProofWithoutAMajority(t *testing.T) {
	s := newSite(t, 3)
	s.start(0, nil)
	r := s.writerOf(s.put())
	s.writerOf(s.put())
	s.corrupt(2)
	s.cluster.Members[1].Stop()
	var proof agent.Proof
	s.until("two members give a hash", func() bool {
		proof, _ = r.Prove(t.Context())
		return len(proof.Agree)+len(proof.Differ) == 2
	})
	if proof.Outcome != agent.Skipped {
		t.Errorf("the proof is %+v", proof)
	}
}

// corrupt changes a record in one member's database.
func (s *site) corrupt(member int) {
	s.t.Helper()
	if err := s.cluster.Open(member).Health(s.t.Context()); err != nil { // it has applied the record, and won't overwrite it
		s.t.Fatal(err)
	}
	backend := s.cluster.Members[member].Server.Server.Backend()
	tx := backend.BatchTx()
	tx.LockOutsideApply()
	tx.UnsafePut(schema.Key, segment.AppendBackendKey(nil, 2, 0, false), []byte("\x0a\x01x"))
	tx.Unlock()
	backend.ForceCommit()
}

func TestProofRunsByItself(t *testing.T) {
	s := newSite(t, 1)
	r := s.start(0, func(o *daemon.Options) { o.ProveEvery = 300 * time.Millisecond })
	s.until("a proof has passed", func() bool { return r.Report().Proofs.Passed != nil })
	later := s.put()
	s.until("another has passed", func() bool { return r.Report().Proofs.Passed.Revision == later })
}

// A proof that can't run is neither a success nor damage.
func TestProofIsSkipped(t *testing.T) {
	s := newSite(t, 1)
	scratch := filepath.Join(t.TempDir(), "scratch")
	if err := os.Mkdir(scratch, 0o700); err != nil {
		t.Fatal(err)
	}
	s.start(0, func(o *daemon.Options) { o.Backup.ScratchDir = scratch })
	r := s.writerOf(s.put())
	if err := os.RemoveAll(scratch); err != nil {
		t.Fatal(err)
	}
	if proof := s.prove(r, agent.Skipped); !strings.Contains(proof.Reason, "free space") || r.Report().Proofs.Failing() {
		t.Errorf("it was skipped because %s", proof.Reason)
	}
}

func TestOwnKeyBesidesPostQuantumKeys(t *testing.T) {
	identity, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, 1)
	s.keys.Recipients = []age.Recipient{identity.Recipient()}
	s.start(0, nil)
	s.prove(s.writerOf(s.put()), agent.Passed)
}

// An agent that can't back up says why, and is not ready. A restart would not help it.
func TestProbes(t *testing.T) {
	s := newSite(t, 1)
	first := s.start(0, func(o *daemon.Options) { o.Backup.KubeSystemUID = "one" })
	s.writerOf(s.put())
	code := func(r *running, path string) int {
		w := httptest.NewRecorder()
		r.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		return w.Code
	}
	s.until("it is ready", func() bool { return code(first, agent.ReadyPath) == 200 })
	first.stop()
	r := s.start(0, func(o *daemon.Options) { o.Backup.KubeSystemUID = "another" })
	s.until("it says why", func() bool {
		if r.Report().Ready {
			t.Fatal("it is ready for a moment, so an update would go on to the next node")
		}
		return strings.Contains(r.Report().Problem, "belongs to another cluster")
	})
	if ready, live := code(r, agent.ReadyPath), code(r, agent.LivePath); ready != 503 || live != 200 {
		t.Errorf("the probes get %d and %d", ready, live)
	}
	if report := r.Report(); !report.OtherCluster || report.Writes {
		t.Errorf("it has taken part in the other cluster's election: %+v", report)
	}
}

func TestFullSpoolIsUploaded(t *testing.T) {
	s := newSite(t, 1)
	s.start(0, func(o *daemon.Options) { o.Backup.SpoolMax = 4 << 10 })
	r := s.writerOf(s.put())
	back := s.takeStoreAway()
	kept := s.put()
	s.until("a change waits", func() bool { return r.Report().Waiting > 0 })
	s.cluster.Fill(50, 1<<10)
	time.Sleep(time.Second) // until the spool is full
	if _, err := s.raw.Compact(t.Context(), s.put(), clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	back()
	s.writerOf(s.put())
	archive := s.archive(store.Keys{})
	timelines, err := archive.Timelines(t.Context())
	if err != nil || len(timelines) != 2 || int64(timelines[1].After) < kept {
		t.Fatalf("revision %d is not in the first of two timelines: %+v, %v", kept, timelines, err)
	}
	if r.Report().GapAge == nil {
		t.Error("the gap is not reported")
	}
	r.stop()
	s.start(0, nil)
	if s.writerOf(s.put()).Report().GapAge == nil {
		t.Error("the next writer doesn't report the gap")
	}
}

// The only agent has failed its proof, and is restarted before the next one.
func TestFailureOutlivesTheAgent(t *testing.T) {
	s := newSite(t, 1)
	s.start(0, nil)
	r := s.writerOf(s.put())
	files, _ := filepath.Glob(filepath.Join(s.dir, "test/main/*/*.db.zst.age"))
	if err := os.Remove(files[0]); err != nil {
		t.Fatal(err)
	}
	s.prove(r, agent.Failed)
	r.stop()
	s.start(0, nil)
	if r = s.writerOf(s.put()); r.Report().Proofs.Failed == nil {
		t.Error("it is forgotten")
	}
	r.stop()
	s.start(0, func(o *daemon.Options) { o.ProveEvery = 0 })
	if p := s.writerOf(s.put()).Report().Proofs; p.Failed != nil {
		t.Errorf("with the proof turned off, nothing could ever clear %+v", p)
	}
}

func TestPruningThatFails(t *testing.T) {
	s := newSite(t, 1)
	s.start(0, func(o *daemon.Options) {
		o.Backup.AfterBase = func(context.Context) error { return errors.New("refused") }
	})
	r := s.writerOf(s.put())
	s.until("it is reported", func() bool { return r.Report().NotPruned == "refused" })
	if s.writerOf(s.put()).Report().NotPruned == "" {
		t.Error("the next segment has cleared it")
	}
}

func (s *site) notes() int {
	files, _ := filepath.Glob(filepath.Join(s.dir, "test/main/agents/*/*/*/*/*/*.json"))
	return len(files)
}

func TestAgentAloneAddsNoNotes(t *testing.T) {
	s := newSite(t, 1)
	first := s.start(0, nil)
	for range 5 {
		s.writerOf(s.put())
	}
	if n := s.notes(); n != 2 {
		t.Errorf("%d notes, want its hello and its claim", n)
	}
	second := s.start(0, patient)
	s.until("it shows the second that it writes", func() bool { return s.notes() > 10 && second.Report().Writer != "" })
	if s.writerOf(s.put()) != first {
		t.Error("the second has taken over")
	}
}

// A copy of the cluster has the same ID and a raised revision, and its agents reach the same store.
func TestCopyHoldsOffNoAgent(t *testing.T) {
	for members, writes := range map[int]bool{1: true, 3: false} { // with more members, the other one is the real cluster
		t.Run(fmt.Sprint(members), func(t *testing.T) {
			s := newSite(t, 1)
			status, err := s.cluster.Open(0).Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			notes := store.Notes[json.RawMessage]{Archive: s.archive(store.Keys{}), Name: status.ClusterID.String()}
			note := fmt.Sprintf(`{"writer":{"agent":"other","node":"other","count":1,"revision":1000000000,"members":%d}}`, members)
			if err := notes.Put(t.Context(), 1, json.RawMessage(note)); err != nil {
				t.Fatal(err)
			}
			events := make(chan daemon.Event, 100)
			s.start(0, func(o *daemon.Options) { o.Log = func(e daemon.Event, _ string) { events <- e } })
			if first := <-events; (first == daemon.Writer) != writes {
				t.Errorf("its first event is %s", first)
			}
		})
	}
}

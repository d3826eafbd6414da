package daemon_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent/daemon"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
)

// pager is a service with one caller, and that caller's log.
type pager struct {
	caller *heartbeat.Caller
	calls  atomic.Int32
	hangs  atomic.Bool

	mu  sync.Mutex
	log []string
}

func (s *site) newPager() *pager {
	p := &pager{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		p.calls.Add(1)
		if p.hangs.Load() {
			<-r.Context().Done()
		}
	}))
	s.t.Cleanup(server.Close)
	p.caller = &heartbeat.Caller{
		Address: func() (heartbeat.Address, error) { return heartbeat.Parse(server.URL) }, Every: 100 * time.Millisecond,
		Log: func(text string, _ bool) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.log = append(p.log, text)
		},
	}
	return p
}

func (p *pager) attach(o *daemon.Options) { o.Heartbeat = p.caller }

func (p *pager) attachPatiently(o *daemon.Options) {
	patient(o)
	p.attach(o)
}

// attachWatchfully is attach for a writer that looks at its archive often.
func (p *pager) attachWatchfully(o *daemon.Options) {
	p.attach(o)
	o.Backup.CheckEvery, o.Backup.MemoryDir = 50*time.Millisecond, o.Backup.ScratchDir
}

func (s *site) awaitCall(p *pager) {
	s.t.Helper()
	before := p.calls.Load()
	s.until("the service is called", func() bool { return p.calls.Load() > before })
}

// awaitSilence waits until the caller has stopped for a reason, and returns the number of its calls.
func (s *site) awaitSilence(p *pager, why string) int32 {
	s.t.Helper()
	s.until("the heartbeat stops, because "+why, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return slices.ContainsFunc(p.log, func(line string) bool {
			return strings.HasPrefix(line, "no calls are made: ") && strings.Contains(line, why)
		})
	})
	return p.calls.Load()
}

// wantSilence is awaitSilence, and checks that no call follows for a while.
func (s *site) wantSilence(p *pager, why string) {
	s.t.Helper()
	calls := s.awaitSilence(p, why)
	time.Sleep(5 * p.caller.Every)
	if p.calls.Load() != calls {
		s.t.Error("the calls go on")
	}
}

// acceptLoss does what "prune --accept-loss" does.
func (s *site) acceptLoss() {
	s.t.Helper()
	survey, err := s.archive(s.keys).Survey(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	plan, err := survey.PlanAcceptance(s.t.Context(), time.Now())
	if err == nil {
		err = plan.Apply(s.t.Context(), time.Now())
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// The first proof is not due for half an hour, so the heartbeat has to ask for it. The second writer needs none.
func TestOnlyTheWriterCalls(t *testing.T) {
	s := newSite(t, 1)
	one, other := s.newPager(), s.newPager()
	first := s.start(0, one.attachPatiently)
	s.awaitCall(one)
	if first.Report().Proofs.Passed == nil {
		t.Error("it has called without a proof")
	}
	second := s.start(0, other.attachPatiently)
	s.until("the standby knows the proof", func() bool { return second.Report().Proofs.Passed != nil })
	s.awaitCall(one)
	if other.calls.Load() > 0 {
		t.Error("a standby has called")
	}
	first.stop()
	s.awaitCall(other)
	if base := second.Report().Base; base == nil || base.Writer != 0 {
		t.Errorf("the second writer has waited for a full backup of its own: %+v", base)
	}
}

func TestADamagedBackupStopsTheCalls(t *testing.T) {
	s := newSite(t, 1)
	p := s.newPager()
	r := s.start(0, p.attachWatchfully)
	s.awaitCall(p)
	bases, err := filepath.Glob(filepath.Join(s.dir, "test/main/*/*.db.zst.age"))
	for _, base := range bases {
		err = errors.Join(err, os.Truncate(base, 100))
	}
	if err != nil {
		t.Fatal(err)
	}
	s.wantSilence(p, "")
	s.until("a new full backup is proven", func() bool {
		proof, err := r.Prove(t.Context())
		return err == nil && proof.Outcome == agent.Passed
	})
	s.wantSilence(p, "")
	s.acceptLoss()
	s.awaitCall(p)
	if r.Report().Proofs.Failing() {
		t.Error("it calls again before a proof has passed")
	}
}

// The next full backup is not due for an hour. The second writer has taken none, and relies on the first writer's.
func TestAWipedStoreStopsTheCalls(t *testing.T) {
	for name, takeover := range map[string]bool{"its own full backup": false, "an earlier writer's": true} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			if takeover {
				first := s.start(0, nil)
				s.prove(s.writerOf(s.put()), agent.Passed)
				first.stop()
			}
			p := s.newPager()
			r := s.start(0, p.attachWatchfully)
			s.awaitCall(p)
			last := s.put()
			s.writerOf(last)
			s.wipe()
			s.awaitSilence(p, "")
			s.writerOf(s.put())
			s.prove(r, agent.Passed)
			s.wantSilence(p, "other than by pruning")
			r.stop()

			next := s.newPager()
			second := s.start(0, next.attachWatchfully)
			s.prove(s.writerOf(s.put()), agent.Passed)
			time.Sleep(5 * next.caller.Every)
			if next.calls.Load() > 0 || !second.Report().Verdict().Has(verdict.Lost) {
				t.Error("the next writer has forgotten the loss")
			}
			s.acceptLoss()
			s.awaitCall(next)
		})
	}
}

// wipe takes the archive's only timeline away, in one step.
func (s *site) wipe() {
	s.t.Helper()
	documents, err := filepath.Glob(filepath.Join(s.dir, "test/main/*/timeline.json"))
	if err != nil || len(documents) != 1 {
		s.t.Fatalf("%d timelines: %v", len(documents), err)
	}
	if err := os.Rename(filepath.Dir(documents[0]), filepath.Join(s.t.TempDir(), "wiped")); err != nil {
		s.t.Fatal(err)
	}
}

func TestAServiceThatHangsDelaysNothing(t *testing.T) {
	s := newSite(t, 1)
	p := s.newPager()
	p.hangs.Store(true)
	r := s.start(0, p.attach)
	s.until("a call hangs", func() bool { return p.calls.Load() > 0 })
	s.writerOf(s.put())
	s.prove(r, agent.Passed)
	if h := r.Report().Heartbeat; h.Age != nil {
		t.Errorf("the call counts as accepted: %+v", h)
	}
}

func TestAStoreThatIsAwayStopsTheCalls(t *testing.T) {
	for name, start := range map[string]func(*site, *pager){
		"an agent":        func(s *site, p *pager) { s.start(0, p.attach) },
		"backup --follow": (*site).follow,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			p := s.newPager()
			start(s, p)
			s.awaitCall(p)
			back := s.takeStoreAway()
			s.put()
			s.wantSilence(p, "")
			back()
			s.put()
			s.awaitCall(p)
		})
	}
}

// follow runs a writer that is no agent, until the test ends.
func (s *site) follow(p *pager) {
	options := backup.ArchiveOptions{
		Archive: s.archive(s.keys), Sources: []etcd.Source{{Name: "node0", Client: s.cluster.Open(0)}}, Every: time.Hour, Flush: 200 * time.Millisecond,
		ScratchDir: s.t.TempDir(), Random: rand.Uint32, OnNotice: func(backup.Notice) {},
	}
	var running sync.WaitGroup
	running.Go(func() {
		if err := (&daemon.Single{Options: options, Heartbeat: p.caller}).Follow(s.t.Context()); !errors.Is(err, context.Canceled) {
			s.t.Errorf("the backup has ended: %v", err)
		}
	})
	s.t.Cleanup(running.Wait)
}

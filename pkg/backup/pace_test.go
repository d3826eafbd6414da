package backup

import (
	"context"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestPace(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		background bool
		size, want int64
	}{
		"someone waits": {false, 400 << 20, 0},
		"little data":   {true, 16 << 20, 0},
		"usual":         {true, 400 << 20, streamPace},
		"large":         {true, longestStream * 70 << 20, 70 << 20},
	} {
		a := &attempt{candidate: candidate{status: etcd.Status{DBSize: test.size}}, options: Options{background: test.background}}
		if got := a.pace(); got != test.want {
			t.Errorf("%s: %d bytes a second, want %d", name, got, test.want)
		}
	}
}

func TestPaceEndsWhenTheDatabaseGrows(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true, Quota: 64 << 20})
	a := &attempt{candidate: candidate{Source: c.Sources()[0]}, options: Options{PollEvery: 10 * time.Millisecond}.withDefaults()}
	ctx, g := startGuard(t, a)
	c.Fill(1, 1<<20)
	if g.pace.Limit() == rate.Inf {
		t.Error("the pace has ended although there is much room")
	}
	c.Fill(8, 1<<20)
	awaitFullSpeed(ctx, t, g)
}

func TestPaceEndsIfTheSizeIsNotKnown(t *testing.T) {
	t.Parallel()
	for _, quota := range []int64{-1, 1 << 30} { // it is not asked for, or not answered
		client, err := etcd.Open(etcd.Endpoint{Name: "a", URL: "http://" + etcdtest.FreeAddr(t)}, etcd.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		a := &attempt{
			candidate: candidate{Source: etcd.Source{Name: "a", Client: client, Quota: quota}},
			options:   Options{PollEvery: 10 * time.Millisecond}.withDefaults(),
		}
		ctx, g := startGuard(t, a)
		awaitFullSpeed(ctx, t, g)
	}
}

// A defragmentation blocks all requests to a member until its open snapshots are closed.
func TestPaceEndsSoonIfTheMemberIsSilent(t *testing.T) {
	t.Parallel()
	line, sources := overLine(etcdtest.Start(t, 1, etcdtest.Options{}))
	options := Options{PollEvery: 10 * time.Millisecond, Timeout: time.Hour, StallAfter: time.Hour}
	ctx, g := startGuard(t, &attempt{candidate: candidate{Source: sources[0]}, options: options.withDefaults()})
	line.Hold()
	defer line.Release()
	awaitFullSpeed(ctx, t, g)
}

func awaitFullSpeed(ctx context.Context, t *testing.T, g *guard) {
	t.Helper()
	for g.pace.Limit() != rate.Inf {
		if deadline.Sleep(ctx, 10*time.Millisecond) != nil {
			t.Fatal("the pace goes on")
		}
	}
}

// startGuard watches a paced stream until the test ends, for at most a minute.
func startGuard(t *testing.T, a *attempt) (context.Context, *guard) {
	g := a.newGuard(t.Context(), &meter{attempt: a})
	g.pace = limiter(streamPace)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	t.Cleanup(cancel)
	watching.Go(func() {
		if err := g.watch(ctx); err != nil {
			t.Error(err)
		}
	})
	return ctx, g
}

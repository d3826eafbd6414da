package recover

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestEtcdsStartInTurn(t *testing.T) {
	t.Parallel()
	serving := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Etcd-Cluster-ID", "1") }))
	t.Cleanup(serving.Close)
	const closed = "http://127.0.0.1:1"
	plan := &Plan{Members: []restore.Target{
		{Name: "serving", PeerURLs: []string{serving.URL}}, {Name: "closed", PeerURLs: []string{closed}}, {Name: "last", PeerURLs: []string{closed}},
	}}
	for _, c := range []struct {
		name, member, newest string
		waited               time.Duration
		want                 bool
	}{
		{name: "the first starts at once", member: "serving", want: true},
		{name: "the one before it serves", member: "closed", want: true},
		{name: "the one before it doesn't serve", member: "last"},
		{name: "only one of two has had its time", member: "last", waited: turnTime},
		{name: "both have had their time", member: "last", waited: 2 * turnTime, want: true},
		{name: "the newest old data goes first", member: "last", newest: "last", want: true},
		{name: "and is waited for", member: "serving", newest: "last"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := &run{Node: &Node{nodecheck.Node{Member: c.member, Kubernetes: t.TempDir()}}, seen: map[string]State{c.newest: {Old: 7}}}
			r.since.turn = time.Now().Add(-c.waited)
			if got := r.hasTurn(t.Context(), plan); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestALongTimeoutDoesNotLengthenATurn(t *testing.T) {
	t.Parallel()
	silent := []string{"http://" + etcdtest.Blackhole(t)}
	plan := &Plan{Members: []restore.Target{{Name: "first", PeerURLs: silent}, {Name: "second", PeerURLs: silent}}}
	r := &run{Node: &Node{nodecheck.Node{Member: "second", Kubernetes: t.TempDir()}}}
	ctx, cancel := context.WithTimeout(deadline.With(t.Context(), time.Hour), time.Minute)
	defer cancel()
	for !r.hasTurn(ctx, plan) && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	if ctx.Err() != nil {
		t.Error("it waited a minute for a silent peer")
	}
}

func TestTheStartWaitsForItsTurn(t *testing.T) {
	t.Parallel()
	closed := []string{"http://127.0.0.1:1"}
	plan := &Plan{Members: []restore.Target{{Name: "first", PeerURLs: closed}, {Name: "second", PeerURLs: closed}}}
	second := &Node{nodecheck.Node{Member: "second", Kubernetes: t.TempDir(), DataDir: t.TempDir()}}
	r := &run{Options: Options{Notice: func(command.Text) {}}, Node: second, journal: &Journal{}}
	r.since.turn = time.Now().Add(time.Hour) // its time never ends
	state := State{Plan: plan, Phase: Stopped}
	if done, err := r.try(t.Context(), stepStartEtcd, &state); done || err != nil || state.Phase != Stopped {
		t.Errorf("it went on: done %t, phase %v, error %v", done, state.Phase, err)
	}
}

package recover

import (
	"context"
	"errors"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// TestOpenOld: a snapshot that was restored by hand doesn't say where pods run now, however high its revision is.
func TestOpenOld(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, namespaceKeys+"default", kubeadmKeys+"cluster-admins", podKeys+"default/db-0")
	file, err := snapshot.Open(t.Context(), takeSnapshot(t, client))
	if err != nil {
		t.Fatal(err)
	}
	r := &run{Node: &Node{nodecheck.Node{DataDir: t.TempDir()}}}
	plan, err := restore.NewPlan(file, restore.Options{
		Members: []restore.Target{{Name: "node0", PeerURLs: []string{"https://10.0.0.1:2380"}}},
		Only:    "node0", DataDir: r.old(), Token: "by-hand", Bump: restore.DefaultBump,
	})
	if err == nil {
		_, err = restore.Run(t.Context(), plan, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	if r.openOld(t.Context(), file.Contents.Revision) != nil {
		t.Error("it passes for newer than the same snapshot")
	}
	old := r.openOld(t.Context(), file.Contents.Revision-1)
	if old == nil {
		t.Fatal("it is not used for an earlier snapshot")
	}
	old.Close()
}

func TestNewerCorrects(t *testing.T) {
	for name, c := range map[string]struct {
		own    int64
		other  State
		waited time.Duration
		want   bool
	}{
		"the other node has newer data":      {200, State{Old: 201}, 0, true},
		"it takes too long":                  {200, State{Old: 201}, 11 * time.Second, false},
		"it has finished":                    {200, State{Old: 201, Phase: Serving}, 0, false},
		"it has older data":                  {200, State{Old: 199}, 0, false},
		"only it knows where pods run":       {0, State{Old: 201}, 11 * time.Second, true},
		"even then the wait has a limit":     {0, State{Old: 201}, 61 * time.Second, false},
		"it has less data than the snapshot": {0, State{Old: 99}, 11 * time.Second, false},
	} {
		r := &run{journal: &Journal{State: State{Old: c.own, Plan: &Plan{Revision: 100}}}, seen: map[string]State{"other": c.other}}
		r.since.quorum = time.Now().Add(-c.waited)
		if got := r.newerCorrects(); got != c.want {
			t.Errorf("%s: it waits: %t", name, got)
		}
	}
}

// TestCorrectEnds: a node doesn't wait for ever for an etcd that has lost its quorum.
func TestCorrectEnds(t *testing.T) {
	t.Parallel()
	// so that no time is left
	r := &run{Node: &Node{nodecheck.Node{Kubernetes: t.TempDir()}}, journal: &Journal{}, since: since{quorum: time.Now().Add(time.Minute)}}
	r.Etcd = func(context.Context) (*clientv3.Client, func() error, error) {
		client, err := dial("127.0.0.1:1")
		return client, func() error { return client.Close() }, err
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer time.AfterFunc(time.Minute, cancel).Stop()
	if err := r.correct(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("it ends with %v", err)
	}
}

// TestUsed: a node that comes late sees in etcd itself that Kubernetes runs again.
func TestUsed(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	restored, err := client.Put(t.Context(), leaseKeys+"node0", "restored")
	if err != nil {
		t.Fatal(err)
	}
	c := corrector{client: client, restored: restored.Header.Revision}
	for _, step := range []struct {
		written string
		want    bool
	}{{podKeys + "default/corrected", false}, {leaseKeys + "node1", true}} {
		write(t, client, step.written)
		if got, err := c.used(t.Context()); got != step.want || err != nil {
			t.Errorf("after a write to %s: %t, %v", step.written, got, err)
		}
	}
}

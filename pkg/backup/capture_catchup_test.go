package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestLargeChangesAreCaughtUpFromASnapshot(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	fill(t, client.Raw(), "many/", 100, 10)
	at := headOf(t, client)
	const puts = etcd.Budget>>20 + 16
	for range puts {
		etcdtest.Put(t, client.Raw(), "large", strings.Repeat("x", 1<<20))
	}
	if _, err := client.Raw().Delete(t.Context(), "many/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	options := CaptureOptions{Sources: sourcesOf(cluster), Timeout: time.Minute}
	snapshots := 0
	options.Scratch = func() (string, error) { snapshots++; return t.TempDir(), nil }
	var events []int
	// The watch that follows begins with the deletion, and would find a fork if the snapshot had shown it differently.
	err := Capture(ctx, at, options, func(r segment.Record) error {
		c, ok := r.(segment.Change)
		if !ok {
			return nil
		}
		events = append(events, len(c.Events))
		switch c.Revision - at.Revision {
		case puts + 1:
			etcdtest.Put(t, client.Raw(), "after", "v")
		case puts + 2:
			return io.EOF
		}
		return nil
	})
	if want := append(slices.Repeat([]int{1}, puts), 100, 1); !errors.Is(err, io.EOF) || !slices.Equal(events, want) || snapshots != 1 {
		t.Errorf("events %v from %d snapshots: %v", events, snapshots, err)
	}

	at.Change = segment.Digest{1}
	if err := Capture(ctx, at, options, func(segment.Record) error { return io.EOF }); !errors.Is(err, ErrFork) {
		t.Errorf("with another history: %v", err)
	}
}

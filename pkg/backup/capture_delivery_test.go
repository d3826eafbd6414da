package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestPieces(t *testing.T) {
	for _, events := range []int{0, 1, 3000} {
		for _, fragment := range []bool{false, true} {
			whole := &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 7}, Fragment: fragment}
			for i := range events {
				whole.Events = append(whole.Events, &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: fmt.Appendf(nil, "%01000d", i)}})
			}
			message, err := proto.Marshal(whole)
			if err != nil {
				t.Fatal(err)
			}
			joined := &pb.WatchResponse{Fragment: true}
			for r, err := range pieces(message) {
				if err != nil || !joined.Fragment || proto.Size(r) > piece+2000 {
					t.Fatalf("%d events: a piece is too large, or comes after the last: %v", events, err)
				}
				proto.Merge(joined, r)
				joined.Fragment = r.Fragment
			}
			if !proto.Equal(joined, whole) {
				t.Errorf("%d events, fragment %v: the pieces are not the response", events, fragment)
			}
		}
	}
	for _, err := range pieces([]byte{0xff}) {
		if err == nil {
			t.Error("a cut message has no error")
		}
	}
}

// fill puts keys of a length under a prefix.
func fill(t *testing.T, c *clientv3.Client, prefix string, keys, length int) {
	t.Helper()
	for first := 0; first < keys; first += 100 {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%0*d", prefix, length, first+i), ""))
		}
		if _, err := c.Txn(t.Context()).Then(puts...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
}

// ways follows until a revision, and then until the way is the usual one. It returns each way that was used, and the number of
// events of each change.
func ways(t *testing.T, sources []etcd.Source, at Point, last segment.Revision) (used []delivery, events []int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var once sync.Once
	options := CaptureOptions{Sources: sources, Every: 200 * time.Millisecond, Timeout: time.Minute, OnEvent: func(e CaptureEvent) {
		first := false
		once.Do(func() { first = true })
		if !first || e.Connected == "" {
			t.Errorf("a change of the way is reported: %+v", e)
		}
	}, Growth: &Growth{}}.withDefaults()
	f := &follower{CaptureOptions: options, at: at, notes: newNotes(options)}
	f.take = func(r segment.Record) error {
		used = slices.Compact(append(used, f.way))
		if c, ok := r.(segment.Change); ok {
			events = append(events, len(c.Events))
		}
		if f.at.Revision == last && f.way.isUsual() {
			cancel()
		}
		return nil
	}
	if err := f.run(ctx); f.at.Revision != last || !f.way.isUsual() {
		t.Fatalf("it ended at revision %d of %d, with %+v: %v", f.at.Revision, last, f.way, err)
	}
	return used, events
}

// etcd needs minutes to cut a large deletion into fragments.
func TestALargeDeletionComesWithoutFragments(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string]int{"usual": 3000, "larger than a usual response": 40_000} {
		cluster := etcdtest.Start(t, 1, etcdtest.Options{})
		client := cluster.Clients()[0]
		fill(t, client.Raw(), "many/", keys, 450)
		at := headOf(t, client)
		if _, err := client.Raw().Delete(t.Context(), "many/", clientv3.WithPrefix()); err != nil {
			t.Fatal(err)
		}
		etcdtest.Put(t, client.Raw(), "after", "v")
		used, events := ways(t, sourcesOf(cluster), at, at.Revision+2)
		if slices.ContainsFunc(used, func(d delivery) bool { return d.fragments }) || (used[0].extra > 0) != (keys > 3000) || !slices.Equal(events, []int{keys, 1}) {
			t.Errorf("%s: ways %+v, events %v", name, used, events)
		}
	}
}

func TestLargeValuesComeInFragments(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	client := cluster.Clients()[0]
	at := headOf(t, client)
	const puts = usualResponse>>20 + 2
	for range puts {
		etcdtest.Put(t, client.Raw(), "large", strings.Repeat("x", 1<<20))
	}
	sources := sourcesOf(cluster)
	sources[0].Client.LiftBudget() // whether the member counts as large depends on when bbolt frees its old pages
	if used, events := ways(t, sources, at, at.Revision+puts); !slices.Equal(used, []delivery{{fragments: true}, {}}) || len(events) != puts {
		t.Errorf("ways %+v, events %v", used, events)
	}
}

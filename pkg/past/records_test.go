package past_test

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// A snapshot, and a snapshot with the changes after it, match their source etcd at every revision.
func TestRecordsAgreeWithEtcd(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	random := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		change(t, raw, random)
	}
	compacted := put(t, raw, "/k/a", "before")
	change(t, raw, random)
	if _, err := raw.Compact(t.Context(), compacted, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	for range 60 {
		change(t, raw, random)
	}
	early := save(t, raw)
	for range 60 {
		change(t, raw, random)
	}
	late := save(t, raw)

	live := past.Live{Client: client}
	whole, err := past.OpenSnapshot(t.Context(), late)
	if err != nil {
		t.Fatal(err)
	}
	agree(t, live, whole)

	grown, err := past.OpenSnapshot(t.Context(), early)
	if err != nil {
		t.Fatal(err)
	}
	_, head, _ := live.Bounds(t.Context())
	if err := grown.Append(t.Context(), t.TempDir(), changesOf(t, late, head)); err != nil {
		t.Fatal(err)
	}
	agree(t, live, grown)
	for _, r := range []*past.Records{whole, grown} {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Several clients may read at once.
func TestRecordsAtOnce(t *testing.T) {
	t.Parallel()
	_, raw := start(t)
	last := int64(0)
	for i := range 2000 {
		last = put(t, raw, fmt.Sprintf("/k/%04d", i), fmt.Sprint("value ", i))
	}
	records, err := past.OpenSnapshot(t.Context(), save(t, raw))
	if err != nil {
		t.Fatal(err)
	}
	defer records.Close()
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			i := 0
			for kv, err := range records.Range(t.Context(), past.Span{From: "/k/", End: "/k0"}, last) {
				if want := fmt.Sprint("value ", i); err != nil || string(kv.Value) != want {
					t.Errorf("%s is %q, %v; want %s", kv.Key, kv.Value, err, want)
					return
				}
				i++
			}
			if i != 2000 {
				t.Errorf("%d keys", i)
			}
		})
	}
	readers.Wait()
}

func change(t *testing.T, raw *clientv3.Client, random *rand.Rand) {
	t.Helper()
	var ops []clientv3.Op
	for _, i := range random.Perm(8)[:1+random.IntN(3)] {
		key := fmt.Sprintf("/k/%c", 'a'+i)
		if random.IntN(3) == 0 {
			ops = append(ops, clientv3.OpDelete(key))
		} else {
			ops = append(ops, clientv3.OpPut(key, fmt.Sprint(random.IntN(1000))))
		}
	}
	if _, err := raw.Txn(t.Context()).Then(ops...).Commit(); err != nil {
		t.Fatal(err)
	}
}

func save(t *testing.T, raw *clientv3.Client) string {
	t.Helper()
	stream, err := raw.Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	path := filepath.Join(t.TempDir(), "snapshot.db")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := io.Copy(file, stream); err != nil {
		t.Fatal(err)
	}
	return path
}

// changesOf gives the revisions of a snapshot as an archive does.
func changesOf(t *testing.T, path string, last int64) func() (segment.Record, error) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	db, err := snapshot.OpenDatabase(t.Context(), file, info.Size())
	if err != nil {
		t.Fatal(err)
	}
	var changes []segment.Change
	err = db.Records(t.Context(), 0, last, func(r snapshot.Record, value []byte) error {
		if len(changes) == 0 || changes[len(changes)-1].Revision != segment.Revision(r.Revision) {
			changes = append(changes, segment.Change{Revision: segment.Revision(r.Revision)})
		}
		c := &changes[len(changes)-1]
		c.Events = append(c.Events, segment.Event{Tombstone: r.Tombstone, Record: slices.Clone(value)})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return func() (segment.Record, error) {
		if len(changes) == 0 {
			return nil, io.EOF
		}
		c := changes[0]
		changes = changes[1:]
		return c, nil
	}
}

func agree(t *testing.T, live, stored past.Source) {
	t.Helper()
	ctx := t.Context()
	floor, head, err := live.Bounds(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if f, h, err := stored.Bounds(ctx); f != floor || h != head || err != nil {
		t.Fatalf("from %d to %d, %v; want %d to %d", f, h, err, floor, head)
	}
	for revision := floor; revision <= head; revision++ {
		if got, want := all(ctx, stored, revision), all(ctx, live, revision); got != want {
			t.Fatalf("at revision %d:\n%s\nwant:\n%s", revision, got, want)
		}
	}
	below := func(s past.Source) []string {
		return slices.Sorted(strings.Lines(changes(ctx, s, "/k/", floor+1, head)))
	}
	if got, want := below(stored), below(live); !slices.Equal(got, want) {
		t.Errorf("all changes: %q, want %q", got, want)
	}
	keys := []string{"/k/a", "/k/b", "/k/c", "/k/none"}
	got, err := stored.Newest(ctx, keys)
	want, liveErr := live.Newest(ctx, keys)
	if !reflect.DeepEqual(got, want) || err != nil || liveErr != nil {
		t.Errorf("newest: %v, %v; want %v, %v", got, err, want, liveErr)
	}
	for c := range 8 {
		key := fmt.Sprintf("/k/%c", 'a'+c)
		if got, want := changes(ctx, stored, key, floor+1, head), changes(ctx, live, key, floor+1, head); got != want {
			t.Errorf("%s:\n%s\nwant:\n%s", key, got, want)
		}
	}
}

// all lists all keys at a revision, and then the first few again with a limit.
func all(ctx context.Context, s past.Source, revision int64) (text string) {
	for _, limit := range []int64{0, 1, 3} {
		for kv, err := range s.Range(ctx, past.Span{From: "/k/", End: "/k0", Limit: limit}, revision) {
			text += fmt.Sprintf("%d: %s=%s %d %d %v\n", limit, kv.Key, kv.Value, kv.CreateRevision, kv.ModRevision, err)
		}
	}
	return text
}

func changes(ctx context.Context, s past.Source, key string, from, to int64) (text string) {
	for c, err := range s.Changes(ctx, key, from, to) {
		text += fmt.Sprintf("%d %s %t %v\n", c.ModRevision, c.Value, c.Deleted, err)
	}
	return text
}

package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestKeysOverGRPC(t *testing.T) {
	t.Parallel()
	checkKeys(t, func(c *etcdtest.Cluster) etcd.Keys { return c.Open(0) })
}

// A client remembers the floor, and must see each compaction all the same.
func TestBoundsFollowCompactions(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	writeKeys(t, client)
	for _, compacted := range []int64{1, 2, 3, 6} {
		if err := client.Compact(t.Context(), compacted, true); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if floor, head, err := client.Bounds(t.Context()); floor != compacted || head != 6 || err != nil {
				t.Errorf("compacted at %d: from %d to %d, %v", compacted, floor, head, err)
			}
		}
	}
}

// oddKey has the bytes that a shell, a command line or etcdctl's parser could change.
const oddKey = "-k\x00\n\xff\"'\\ $(x) é"

// checkKeys requires the same answers from every transport. open returns the keys of a cluster's only member.
func checkKeys(t *testing.T, open func(*etcdtest.Cluster) etcd.Keys) {
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	keys, ctx := open(cluster), t.Context()
	if compacted, err := keys.CompactRevision(ctx); compacted != 0 || err != nil {
		t.Errorf("before a compaction: %d, %v", compacted, err)
	}
	writeKeys(t, keys)
	if err := cluster.Open(0).Compact(ctx, 3, true); err != nil {
		t.Fatal(err)
	}
	if floor, head, err := keys.Bounds(ctx); floor != 3 || head != 6 || err != nil {
		t.Errorf("from %d to %d, %v", floor, head, err)
	}
	checkRanges(t, keys)
	checkChanges(t, keys)
}

// writeKeys writes the revisions 2 to 6.
func writeKeys(t *testing.T, keys etcd.Keys) {
	ctx := t.Context()
	first := []etcd.KeyValue{{Key: "/a/1", Value: []byte("one")}, {Key: "/a/2", Value: []byte("two")}, {Key: "/a/3", Value: []byte("three")}}
	for _, write := range []struct {
		kvs      []etcd.KeyValue
		revision int64
	}{
		{first, 2},
		{first[1:], 0},
		{[]etcd.KeyValue{{Key: "/large", Value: make([]byte, 10_000)}}, 3},
		{[]etcd.KeyValue{{Key: "/b" + oddKey, Value: []byte("odd")}}, 4},
	} {
		if revision, err := keys.Create(ctx, write.kvs); revision != write.revision || err != nil {
			t.Fatalf("created %q at %d, want %d: %v", write.kvs[0].Key, revision, write.revision, err)
		}
	}
	err := errors.Join(
		keys.Rewrite(ctx, etcd.KeyValue{Key: "/a/1", Value: []byte("new")}, 2),
		keys.Rewrite(ctx, etcd.KeyValue{Key: "/a/1", Value: []byte("late")}, 2),
		keys.Remove(ctx, "/a/1", 2),
		keys.Remove(ctx, "/a/2", 2),
	)
	if err != nil {
		t.Fatal(err)
	}
}

func checkRanges(t *testing.T, keys etcd.Keys) {
	ctx := t.Context()
	for name, test := range map[string]struct {
		etcd.Range
		want  string
		count int64
		err   error
	}{
		"one key":          {etcd.Range{From: "/a/1"}, "/a/1=new@5", 1, nil},
		"a missing key":    {etcd.Range{From: "/a/2"}, "", 0, nil},
		"an odd key":       {etcd.Range{From: "/b" + oddKey}, "/b" + oddKey + "=odd@4", 1, nil},
		"like a flag":      {etcd.Range{From: "-k", End: "/a/2"}, "/a/1=new@5", 1, nil},
		"a prefix":         {etcd.Prefix("/a/"), "/a/1=new@5 /a/3=three@2", 2, nil},
		"at a revision":    {etcd.Range{From: "/a/", End: "/a0", Revision: 4}, "/a/1=one@2 /a/2=two@2 /a/3=three@2", 3, nil},
		"only keys":        {etcd.Range{From: "/a/", End: "/a0", KeysOnly: true}, "/a/1=@5 /a/3=@2", 2, nil},
		"the first of all": {etcd.Range{End: etcd.NoEnd, Limit: 2}, "/a/1=new@5 /a/3=three@2", 4, nil},
		"from the start":   {etcd.Range{End: "/a/2"}, "/a/1=new@5", 1, nil},
		"compacted":        {etcd.Range{From: "/a/1", Revision: 2}, "", 0, rpctypes.ErrCompacted},
	} {
		for _, test.Serializable = range []bool{false, true} {
			batch, err := keys.Get(ctx, test.Range)
			if got := describeRecords(batch.Records); got != test.want || !errors.Is(err, test.err) {
				t.Errorf("%s, serializable %t: %q, %v", name, test.Serializable, got, err)
			}
			if batch.Count != test.count || batch.More != (int64(len(batch.Records)) < test.count) {
				t.Errorf("%s, serializable %t: count %d, more %t", name, test.Serializable, batch.Count, batch.More)
			}
			if got, err := readInPages(ctx, keys, test.Range); got != test.want || !errors.Is(err, test.err) {
				t.Errorf("%s in pages, serializable %t: %q, %v", name, test.Serializable, got, err)
			}
		}
	}
	batches, err := keys.GetMany(ctx, []etcd.Range{{From: "/a/2", Revision: 4}, {From: "/a/2"}, {From: "/a/", End: "/a0", Limit: 1}})
	var got []string
	for _, batch := range batches {
		got = append(got, describeRecords(batch.Records))
	}
	if !slices.Equal(got, []string{"/a/2=two@2", "", "/a/1=new@5"}) || err != nil {
		t.Errorf("many: %q, %v", got, err)
	}
}

func checkChanges(t *testing.T, keys etcd.Keys) {
	ctx := t.Context()
	for key, want := range map[string]string{"/a/1": "5 new false <nil>\n", "/a/": "5 new false <nil>\n6  true <nil>\n"} {
		if got := changes(ctx, keys, key, 4, 6); got != want {
			t.Errorf("changes of %s: %q, want %q", key, got, want)
		}
	}
	var all []etcd.Record
	collect := func(event etcd.Event) { all = append(all, event.Record) }
	if err := keys.AllChanges(ctx, 5, 6, collect); describeRecords(all) != "/a/1=new@5 /a/2=@6" || err != nil {
		t.Errorf("all changes: %q, %v", describeRecords(all), err)
	}
	if err := keys.AllChanges(ctx, 2, 6, collect); !errors.Is(err, rpctypes.ErrCompacted) {
		t.Errorf("compacted changes: %v", err)
	}
}

// readInPages reads a range with one key in each request.
func readInPages(ctx context.Context, keys etcd.Keys, r etcd.Range) (string, error) {
	var records []etcd.Record
	for record, err := range etcd.ReadRange(ctx, keys, r, 1) {
		if err != nil {
			return "", err
		}
		records = append(records, record)
	}
	return describeRecords(records), nil
}

func describeRecords(records []etcd.Record) string {
	var words []string
	for _, r := range records {
		words = append(words, fmt.Sprintf("%s=%s@%d", r.Key, r.Value, r.ModRevision))
	}
	return strings.Join(words, " ")
}

package etcd_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// sortedKeys answers ranges as a member does, and counts its work.
type sortedKeys struct {
	*etcd.Client
	keys              []string
	size              func(key string) int // of a value; nil for none
	requests, counted int
	most              int64 // keys in an answer; 0 for the Limit
}

func (s *sortedKeys) Get(_ context.Context, r etcd.Range) (etcd.Batch, error) {
	from, _ := slices.BinarySearch(s.keys, r.From)
	end := len(s.keys)
	if r.End != etcd.NoEnd {
		end, _ = slices.BinarySearch(s.keys, r.End)
	}
	s.requests, s.counted = s.requests+1, s.counted+end-from
	if s.most > 0 {
		r.Limit = min(r.Limit, s.most)
	}
	batch := etcd.Batch{Count: int64(end - from), More: int64(end-from) > r.Limit}
	for _, key := range s.keys[from:min(end, from+int(r.Limit))] {
		record := etcd.Record{Key: key}
		if s.size != nil {
			record.Value = make([]byte, s.size(key))
		}
		batch.Records = append(batch.Records, record)
	}
	return batch, nil
}

func (s *sortedKeys) read(t *testing.T, r etcd.Range, perRequest int64) (got []string) {
	t.Helper()
	for record, err := range etcd.ReadRange(t.Context(), s, r, perRequest) {
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, record.Key)
	}
	return got
}

func TestReadRangeCostsLittleMoreThanItsKeys(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	word := func(letters string, n int) (word string) {
		for range n {
			word += string(letters[random.IntN(len(letters))])
		}
		return word
	}
	resources := []string{"configmaps", "events", "events", "events", "leases", "pods", "pods", "secrets", "example.com/widgets"}
	for name, key := range map[string]func(i int) string{
		"numbered":   func(i int) string { return fmt.Sprintf("/registry/secrets/shop/item-%d", i) },
		"namespaces": func(i int) string { return fmt.Sprintf("/registry/secrets/team-%04d/item-%d", i%700, i) },
		"generated":  func(int) string { return "/registry/pods/ci/job-" + word("bcdfghjklmnpqrstvwxz2456789", 8) },
		"hashes":     func(int) string { return "/registry/events/ci/job." + word("0123456789abcdef", 16) },
		"a mixed cluster": func(i int) string {
			return fmt.Sprintf("/registry/%s/ns-%x/%s", resources[i%len(resources)], int(random.ExpFloat64()*30)*7919, word("abcdefghijklmnopqrstuvwxyz-", 9))
		},
	} {
		keys := make([]string, 100_000)
		for i := range keys {
			keys[i] = key(i)
		}
		slices.Sort(keys)
		keys = slices.Compact(keys)
		for _, page := range []int{1000, 10_000} {
			member, r := &sortedKeys{keys: keys}, etcd.Prefix("/registry/")
			r.KeysOnly = page == 10_000
			got, pages := member.read(t, r, 0), len(keys)/page
			t.Logf("%s: %d requests for %d pages, each key counted %.1f times", name, member.requests, pages, float64(member.counted)/float64(len(keys)))
			if !slices.Equal(got, keys) || member.requests > pages*3/2+5 || member.counted > 12*len(keys) {
				t.Errorf("%s, pages of %d: read %d keys of %d", name, page, len(got), len(keys))
			}
		}
	}
}

// Whatever the bytes of the keys, and wherever the ends of the pages fall, each key is read once.
func TestReadRangeReadsEveryKey(t *testing.T) {
	t.Parallel()
	keys := []string{""}
	for i := 0; len(keys[i]) < 7; i++ {
		for _, b := range []string{"\x00", "a", "b", "\xff"} {
			keys = append(keys, keys[i]+b)
		}
	}
	keys = slices.Sorted(slices.Values(keys[1:]))
	for _, r := range []etcd.Range{{End: etcd.NoEnd}, {From: "\x00b", End: "\xffa\x00"}, {From: "a", End: etcd.NoEnd, Limit: 12_345}} {
		want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key < r.From || r.End != etcd.NoEnd && key >= r.End })
		if r.Limit > 0 {
			want = want[:r.Limit]
		}
		for _, page := range []int64{1, 2, 3, 7, 100} {
			if got := (&sortedKeys{keys: keys}).read(t, r, page); !slices.Equal(got, want) {
				t.Errorf("%+v in pages of %d: read %d keys of %d", r, page, len(got), len(want))
			}
		}
	}
}

func TestReadRangeTakesShortAnswers(t *testing.T) {
	t.Parallel()
	member := &sortedKeys{most: 15}
	for i := range 60_000 {
		member.keys = append(member.keys, fmt.Sprintf("/registry/secrets/shop/%05d", i))
	}
	got := member.read(t, etcd.Prefix("/registry/"), 0)
	if pages := len(member.keys) / 15; !slices.Equal(got, member.keys) || member.requests > pages*3/2 {
		t.Errorf("read %d keys of %d with %d requests for %d pages", len(got), len(member.keys), member.requests, pages)
	}
}

// throughEtcdctl is sortedKeys with the pages of an Etcdctl.
type throughEtcdctl struct {
	*etcd.Etcdctl
	member *sortedKeys
	pages  []int
}

func (e *throughEtcdctl) Get(ctx context.Context, r etcd.Range) (etcd.Batch, error) {
	batch, err := e.member.Get(ctx, r)
	e.pages = append(e.pages, len(batch.Records))
	return batch, err
}

// etcdctl takes the memory for a page in etcd's own container, and all of it has to pass a tunnel within one timeout.
func TestEtcdctlAsksForLessOfLargeValues(t *testing.T) {
	t.Parallel()
	for size, want := range map[int][]int{100: {200, 200}, 100_000: {200, 83, 83, 34}} {
		keys := &throughEtcdctl{member: &sortedKeys{size: func(string) int { return size }}}
		for i := range 400 {
			keys.member.keys = append(keys.member.keys, fmt.Sprintf("%03d", i))
		}
		for _, err := range etcd.ReadRange(t.Context(), keys, etcd.Range{End: etcd.NoEnd}, 0) {
			if err != nil {
				t.Fatal(err)
			}
		}
		if !slices.Equal(keys.pages, want) {
			t.Errorf("values of %d bytes come in pages of %v, want %v", size, keys.pages, want)
		}
	}
}

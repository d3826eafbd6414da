package apiserver

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

const mark = `, "deletionTimestamp": "2026-07-25T14:30:00Z"`

// Both objects are older than the watch cache, and etcd has forgotten everything.
func TestWatchCacheReachesFurtherBackThanEtcd(t *testing.T) {
	t.Parallel()
	h := newHistory()
	h.write("namespaces", "", "a", false)
	kept := h.write("secrets", "a", "db", false)
	h.started = h.write("configmaps", "b", "other", false)
	began := h.add(record{resource: "namespaces", name: "a", metadata: mark})
	h.write("secrets", "a", "db", true)
	h.write("namespaces", "", "a", true)
	h.compacted = h.write("configmaps", "b", "other", false)

	s := h.open(t, Options{Deletions: true})
	wantDeleted(t, s, "secrets/a/db", "namespaces/a")
	found, err := past.GetAll(t.Context(), s, []past.Version{{Key: Prefix + "secrets/a/db", Revision: began - 1}, {Key: namespaces + "a", Revision: began - 1}})
	must(t, err)
	wantVersion(t, found[0], kept)
	if found[1] == nil || strings.Contains(string(found[1].Value), "deletionTimestamp") {
		t.Errorf("before its deletion, the namespace is %+v", found[1])
	}
	if before, since := s.Forgotten(h.started-1), s.Forgotten(h.started); len(before) != 3 || len(since) > 0 || s.Reach() != h.started {
		t.Errorf("all types reach back to %d; forgotten are %v before the cache, and %v since", s.Reach(), before, since)
	}

	only := func(resource, namespace, name string) *Source {
		return h.open(t, Options{Only: registry.Object{Resource: resource, Namespace: namespace, Name: name}})
	}
	kv, err := past.Get(t.Context(), only("secrets", "a", "db"), Prefix+"secrets/a/db", began-1)
	must(t, err)
	wantVersion(t, kv, kept)
	if kv, err := past.Get(t.Context(), only("configmaps", "b", "other"), Prefix+"configmaps/b/other", began); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("a version that is not known is shown as %+v, %v", kv, err)
	}
}

func TestTimestampsNeedFewMoreLists(t *testing.T) {
	t.Parallel()
	const objects = 20
	h := newHistory()
	h.head, h.step = 1_762_495_487_792_497_000, 20_000_000
	var keys []string
	for i := range objects {
		h.compacted = h.write("secrets", "a", fmt.Sprint("o", i), false)
	}
	h.head += int64(5 * time.Minute)
	for i := range objects {
		h.started, keys = h.write("secrets", "a", fmt.Sprint("o", i), true), append(keys, fmt.Sprint("secrets/a/o", i))
	}
	wantDeleted(t, h.open(t, Options{Deletions: true}), keys...)
	if lists := h.count("/secrets"); lists > 7*objects {
		t.Errorf("%d objects have needed %d lists", objects, lists)
	}
}

func TestChangesWithoutATime(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 7, 25, 12, 0, 0, 0, time.UTC)
	h := newHistory()
	create := func(name string, minute time.Duration) int64 {
		created := noon.Add(minute * time.Minute).Format(time.RFC3339)
		return h.add(record{resource: "secrets", namespace: "a", name: name, metadata: fmt.Sprintf(`, "creationTimestamp": %q`, created)})
	}
	h.compacted = create("needed", 0)
	h.started = h.compacted
	leaked := create("leaked", 10)
	h.write("secrets", "a", "leaked", true)
	later := create("later", 20)
	create("last", 30)
	h.write("secrets", "a", "needed", true)
	s := h.open(t, Options{Deletions: true})
	for minute, want := range map[time.Duration]past.Bracket{
		-5: {Earliest: h.compacted - 1, Latest: h.compacted - 1},
		5:  {Earliest: leaked - 1, Latest: leaked - 1},
		15: {Earliest: leaked, Latest: later - 1, Covered: true, Deleted: []string{Prefix + "secrets/a/leaked"}},
		25: {Earliest: later, Latest: later, Covered: true},
		35: {Earliest: h.head - 1, Latest: h.head, Covered: true, Deleted: []string{Prefix + "secrets/a/needed"}},
	} {
		got, err := s.Bracket(t.Context(), noon.Add(minute*time.Minute))
		must(t, err)
		same := got.Earliest == want.Earliest && got.Latest == want.Latest && got.Covered == want.Covered
		if !same || !slices.Equal(got.Deleted, want.Deleted) {
			t.Errorf("minute %d: got %+v, want %+v", int(minute), got, want)
		}
	}
}

func TestAReplacedObjectIsFoundWithinAGap(t *testing.T) {
	for _, step := range []int64{1, 1000} {
		for _, creationIsWatched := range []bool{false, true} {
			h := newHistory()
			h.step = step
			h.pass(300)
			h.write("configmaps", "shop", "settings", false)
			h.pass(20)
			h.write("configmaps", "shop", "settings", true)
			h.pass(5)
			h.started = h.head
			h.write("configmaps", "shop", "settings", false)
			h.pass(5)
			if !creationIsWatched {
				h.started = h.head
			}
			wantDeleted(t, h.open(t, Options{Writes: true}), "configmaps/shop/settings")
		}
	}
}

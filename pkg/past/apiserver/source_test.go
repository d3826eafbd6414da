package apiserver

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	fake "github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantVersion fails unless a key has the value that a revision has written.
func wantVersion(t *testing.T, kv *past.KeyValue, revision int64) {
	t.Helper()
	if kv == nil || kv.ModRevision < revision || !strings.Contains(string(kv.Value), fmt.Sprintf(`"at":"%d"`, revision)) {
		t.Errorf("got %+v, want the version of revision %d", kv, revision)
	}
}

// churn writes at random.
func (h *history) churn(dice *rand.Rand, writes int) {
	for range writes {
		r := record{resource: []string{"configmaps", "secrets"}[dice.IntN(2)], namespace: []string{"a", "a-b"}[dice.IntN(2)], name: fmt.Sprint("o", dice.IntN(6))}
		_, exists := h.at(h.head)[r.key()]
		h.write(r.resource, r.namespace, r.name, exists && dice.IntN(3) == 0)
	}
}

// The watch cache begins before etcd's history, within it, or at its end. Some providers' revisions are times.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(48) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			h, dice := newHistory(), rand.New(rand.NewPCG(seed, 0))
			if seed%8 >= 6 {
				h.head, h.step = 1_750_000_000_000_000_000, 20_000_000
			}
			var ends []int64
			for range 4 {
				h.churn(dice, 25)
				ends = append(ends, h.head)
			}
			h.compacted, h.started = ends[1], ends[[]int{0, 2, 3}[seed%3]]
			s := h.open(t, Options{Deletions: seed%2 == 0})
			floor, head, err := s.Bounds(t.Context())
			must(t, err)
			oldest := s.Compacted()
			if head != h.head || oldest < h.compacted || oldest >= h.compacted+h.step {
				t.Fatalf("etcd's history is from %d to %d, want from %d to %d", oldest, head, h.compacted, h.head)
			}
			if gaps := s.Gaps(oldest); len(gaps) > 0 != (h.started > h.compacted) {
				t.Errorf("the types with gaps are %v", gaps)
			}
			if s.options.Deletions && floor != min(h.started, oldest) {
				t.Errorf("the history begins at %d, and the watch cache at %d", floor, h.started)
			}
			h.wantDeletions(t, s, floor)
			for range 10 {
				from := max(floor, oldest)
				if !s.options.Deletions {
					from = floor
				}
				h.wantState(t, s, h.head-dice.Int64N((h.head-from)/h.step+1)*h.step)
			}
			h.wantState(t, s, h.head)
		})
	}
}

// wantDeletions: no deletion is invented, and only that of an object which lived within a gap may be missing. Each has its
// place in the order of all writes, and the object's last value.
func (h *history) wantDeletions(t *testing.T, s *Source, floor int64) {
	t.Helper()
	found := map[int64]past.Change{}
	for _, change := range changesOf(t, s, floor) {
		if change.Deleted {
			found[change.ModRevision-(change.ModRevision-h.records[0].revision)%h.step] = change
		} else {
			wantVersion(t, &change.KeyValue, change.ModRevision)
		}
	}
	for i, r := range h.records {
		brief := r.created > h.compacted && r.revision <= h.started
		change, has := found[r.revision]
		if certain := r.deleted && r.revision > floor && !brief; certain && change.Key != r.key() {
			t.Errorf("the deletion of %s at revision %d is missing", r.key(), r.revision)
		}
		if has && r.deleted && change.Key == r.key() {
			delete(found, r.revision)
			kv, err := past.Get(t.Context(), s, r.key(), change.ModRevision-1)
			must(t, err)
			wantVersion(t, kv, h.at(h.records[i-1].revision)[r.key()].revision)
		}
	}
	if len(found) > 0 {
		t.Errorf("these deletions have not happened: %v", found)
	}
}

// changesOf returns the changes of all keys after a revision.
func changesOf(t *testing.T, s *Source, after int64) (changes []past.Change) {
	t.Helper()
	for change, err := range s.Changes(t.Context(), Prefix, after+1, s.head.Load()) {
		must(t, err)
		changes = append(changes, change)
	}
	return changes
}

// wantDeleted fails unless the deletions in all of the history are those of some keys, in order.
func wantDeleted(t *testing.T, s *Source, keys ...string) {
	t.Helper()
	var got []string
	for _, change := range changesOf(t, s, s.floor.Load()) {
		if change.Deleted {
			got = append(got, strings.TrimPrefix(change.Key, Prefix))
		}
	}
	if !slices.Equal(got, keys) {
		t.Errorf("deleted are %v, want %v", got, keys)
	}
}

func (h *history) wantState(t *testing.T, s *Source, revision int64) {
	t.Helper()
	want := h.at(revision)
	var keys []string
	for kv, err := range past.Select(t.Context(), s, below(Prefix), revision, func(past.KeyValue) bool { return true }) {
		must(t, err)
		wantVersion(t, &kv, want[kv.Key].revision)
		keys = append(keys, kv.Key)
	}
	if sorted := slices.Sorted(maps.Keys(want)); !slices.Equal(keys, sorted) {
		t.Errorf("revision %d has %v, want %v", revision, keys, sorted)
	}
}

// The lists at both ends are the same, so only the watch shows the object.
func TestSlowWatchShowsABriefObject(t *testing.T) {
	t.Parallel()
	h := newHistory()
	h.latency, h.plain = 2*quiet, true
	created := h.write("secrets", "a", "brief", false)
	h.write("secrets", "a", "brief", true)
	h.write("configmaps", "a", "other", false)
	s := h.open(t, Options{})
	deletion, err := past.FindDeletion(t.Context(), s, Prefix+"secrets/a/brief")
	must(t, err)
	if gaps := s.Gaps(0); deletion.Whole != created || len(gaps) > 0 {
		t.Errorf("got %+v with gaps in %v, want revision %d", deletion, gaps, created)
	}
}

func TestHistoryOfOneKeyAfterARestart(t *testing.T) {
	t.Parallel()
	h := newHistory()
	var want, got []int64
	for range 5 {
		want = append(want, h.write("secrets", "a", "db", false))
		h.write("configmaps", "a", "other", false)
	}
	h.started = h.head
	for change, err := range h.open(t, Options{}).Changes(t.Context(), Prefix+"secrets/a/db", 2, h.head) {
		must(t, err)
		wantVersion(t, &change.KeyValue, change.ModRevision)
		got = append(got, change.ModRevision)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the versions %v, want %v", got, want)
	}
}

func TestUserWithOneTypeInOneNamespace(t *testing.T) {
	t.Parallel()
	h := newHistory()
	h.refuse = func(r *http.Request) error {
		if strings.HasPrefix(r.URL.Path, "/api/v1/") && r.URL.Path != "/api/v1/namespaces/a/configmaps" {
			return fake.Error(http.StatusForbidden, "forbidden")
		}
		return nil
	}
	h.write("secrets", "a", "db", false)
	h.write("configmaps", "b", "foreign", false)
	own := h.write("configmaps", "a", "own", false)
	s := h.open(t, Options{Namespace: "a"})
	if unread := s.Unread(); len(unread) != 2 || unread[1].Type != "secrets" || s.Namespace() != "a" {
		t.Errorf("unread are %v, and the namespace is %q", unread, s.Namespace())
	}
	count := 0
	for kv, err := range s.Range(t.Context(), below(Prefix), h.head) {
		must(t, err)
		wantVersion(t, &kv, own)
		count++
	}
	if count != 1 {
		t.Errorf("got %d objects, want one", count)
	}
	_, err := past.Prefetch(t.Context(), s, []past.Query{past.Version{Key: Prefix + "secrets/a/db", Revision: h.head}.First()})
	must(t, err)
	for _, key := range []string{"secrets/a/db", "configmaps/b/foreign"} { // they must not count as missing
		if _, err := s.Newest(t.Context(), []string{Prefix + key}); !past.IsUnread(err) {
			t.Errorf("%s: got %v, want that it can't be read", key, err)
		}
	}
}

func TestWhatWasReadOutlastsACompaction(t *testing.T) {
	t.Parallel()
	h := newHistory()
	kept := h.write("secrets", "a", "deleted", false)
	same := h.write("secrets", "a", "same", false)
	h.write("secrets", "a", "changed", false)
	h.compacted, h.started = h.head, h.head
	before := h.head
	h.write("secrets", "a", "changed", false)
	h.write("secrets", "a", "deleted", true)
	s := h.open(t, Options{})
	h.compact(h.write("configmaps", "a", "later", false))
	kv, err := past.Get(t.Context(), s, Prefix+"secrets/a/deleted", before)
	must(t, err)
	wantVersion(t, kv, kept)
	kv, err = past.Get(t.Context(), s, Prefix+"secrets/a/same", before)
	must(t, err)
	wantVersion(t, kv, same)
	if _, err := past.Get(t.Context(), s, Prefix+"secrets/a/changed", before); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("got %v for a revision that was never read", err)
	}
}

func TestManyKeysShareTheirLists(t *testing.T) {
	t.Parallel()
	h := newHistory()
	var wanted []past.Version
	var keys []string
	for i := range 200 {
		h.write("secrets", "a", fmt.Sprint("o", i), false)
		keys = append(keys, fmt.Sprint(Prefix, "secrets/a/o", i))
	}
	h.compacted = h.head
	for i, key := range keys {
		wanted = append(wanted, past.Version{Key: key, Revision: h.compacted})
		if i > 0 {
			h.write("secrets", "a", fmt.Sprint("o", i), i%2 == 0)
		}
	}
	s := h.open(t, Options{})
	before := h.lists
	all, err := past.GetAll(t.Context(), s, wanted)
	must(t, err)
	for i, kv := range all {
		wantVersion(t, kv, int64(i+2))
	}
	now, err := s.Newest(t.Context(), slices.DeleteFunc(keys, func(key string) bool { return h.at(h.head)[key].revision > h.compacted }))
	must(t, err)
	if lists := h.lists - before; len(now) != 1 || lists > 14 {
		t.Errorf("%d keys exist, after %d lists; want 1 after at most 14", len(now), lists)
	}
}

// After a restart, each type is searched at several revisions.
func TestUnchangedTypeIsListedOnce(t *testing.T) {
	t.Parallel()
	const objects = registry.UsualPage + 100
	for _, brief := range []bool{false, true} {
		h := newHistory()
		for i := range objects {
			h.write("secrets", "a", fmt.Sprint("o", i), false)
		}
		h.compacted = h.head
		var deleted int64
		for i := range 30 {
			if h.write("configmaps", "a", "busy", i == 25); brief && i%27 == 1 {
				deleted = h.write("secrets", "a", "brief", i > 1)
			}
		}
		h.started = h.head
		s := h.open(t, Options{})
		found := int64(0)
		for change, err := range s.Changes(t.Context(), Prefix, h.compacted+1, h.head) {
			if must(t, err); change.Deleted && strings.HasSuffix(change.Key, "/brief") {
				found = change.ModRevision
			}
		}
		if found != deleted {
			t.Errorf("the brief object was deleted at revision %d, and not at %d", deleted, found)
		}
		if !brief && h.listed > objects*5/4 {
			t.Errorf("the lists had %d objects, of %d", h.listed, objects)
		}
	}
}

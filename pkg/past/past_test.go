package past_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

const key = "/registry/namespaces/shop"

// The moment is the last one at which the object was whole, before its most recent deletion.
func TestFindDeletion(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		steps string // w: written, whole; t: written, being deleted; d: deleted; o: another key is written
		whole int    // the step after which it was whole; 0: none is found
		gone  int    // the step that removed it
	}{
		"removed at once":             {"wod", 2, 3},
		"emptied first":               {"wotood", 2, 6},
		"still going":                 {"wtt", 1, 0},
		"deleted twice":               {"wdwtd", 3, 5},
		"made again since":            {"wotdow", 2, 4},
		"made again and going again":  {"wdwt", 3, 0},
		"never deleted":               {"wowo", 0, 0},
		"never there":                 {"ooo", 0, 0},
		"made while it was not whole": {"td", 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client, raw := start(t)
			var revisions []int64 // after each step
			for i, step := range test.steps {
				revisions = append(revisions, do(t, raw, step, i))
			}
			found, err := past.FindDeletion(t.Context(), past.Live{Client: client}, key)
			if test.whole == 0 {
				if !errors.Is(err, past.ErrNotDeleted) {
					t.Fatalf("got %+v, %v", found, err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			gone := int64(0)
			if test.gone > 0 {
				gone = revisions[test.gone-1]
			}
			if found.Whole != revisions[test.whole-1] || found.Gone != gone {
				t.Errorf("whole at %d, gone at %d; want %d and %d", found.Whole, found.Gone, revisions[test.whole-1], gone)
			}
		})
	}
}

func do(t *testing.T, raw *clientv3.Client, step rune, i int) int64 {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Annotations: map[string]string{"step": fmt.Sprint(i)}}}
	switch step {
	case 'o':
		return put(t, raw, "/registry/namespaces/other", fmt.Sprint(i))
	case 'd':
		answer, err := raw.Delete(t.Context(), key)
		if err != nil {
			t.Fatal(err)
		}
		return answer.Header.Revision
	case 't':
		namespace.DeletionTimestamp = &metav1.Time{Time: time.Now()}
	}
	return put(t, raw, key, string(registrytest.Stored(t, namespace)))
}

func TestFindDeletionCompacted(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	do(t, raw, 'w', 0)
	gone := do(t, raw, 'd', 1)
	after := do(t, raw, 'o', 2)
	live := past.Live{Client: client}
	if _, err := raw.Compact(t.Context(), gone-1); err != nil {
		t.Fatal(err)
	}
	if found, err := past.FindDeletion(t.Context(), live, key); err != nil || found.Whole != gone-1 {
		t.Errorf("with the last revision still there: %+v, %v", found, err)
	}
	if _, err := raw.Compact(t.Context(), after); err != nil {
		t.Fatal(err)
	}
	if found, err := past.FindDeletion(t.Context(), live, key); !errors.Is(err, past.ErrNotDeleted) {
		t.Errorf("after it was compacted: %+v, %v", found, err)
	}
	if _, err := past.Get(t.Context(), live, key, gone-1); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("read what was compacted: %v", err)
	}
}

// Each object's most recent deletion is found, along with its previous state, even if it exists neither in the oldest
// revision nor now.
func TestFindDeletions(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	write := func(name, label string, deleting bool) int64 {
		t.Helper()
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"is": label}}}
		if deleting {
			object.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		}
		return put(t, raw, "/registry/configmaps/shop/"+name, string(registrytest.Stored(t, object)))
	}
	remove := func(name string) int64 {
		t.Helper()
		answer, err := raw.Delete(t.Context(), "/registry/configmaps/shop/"+name)
		if err != nil {
			t.Fatal(err)
		}
		return answer.Header.Revision
	}
	for _, name := range []string{"stuck", "late"} {
		write(name, "first", false)
		write(name, "second", true)
	}
	slow := write("slow", "first", false)
	write("old", "first", false)
	floor := write("stays", "first", false)
	want := map[string]string{}
	say := func(name string, whole, gone, changed int64, label string) {
		want[name] = fmt.Sprintf("%d %d %d %s", whole, gone, changed, label)
	}
	changed := write("short", "first", false)
	say("short", changed, remove("short"), changed, "first")
	write("marked", "first", false)
	changed = write("marked", "second", false)
	write("marked", "third", true) // its labels count as they were before
	say("marked", changed, remove("marked"), changed, "second")
	changed = write("going", "first", false)
	put(t, raw, "/registry/configmaps/shops/other", "x")
	say("going", write("going", "first", true)-1, 0, changed, "first")
	changed = write("again", "first", false)
	say("again", changed, remove("again"), changed, "first")
	write("again", "second", false)
	say("stuck", 0, 0, 0, "second")
	say("late", 0, remove("late"), 0, "second")
	say("slow", write("slow", "second", true)-1, remove("slow"), slow, "first")
	gone := remove("old")
	say("old", gone-1, gone, floor-1, "first")
	if _, err := raw.Compact(t.Context(), floor); err != nil {
		t.Fatal(err)
	}
	found, err := past.FindAllDeletions(t.Context(), past.Live{Client: client}, "/registry/configmaps/shop/")
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for key, d := range found {
		got[path.Base(key)] = fmt.Sprintf("%d %d %d %s", d.Whole, d.Gone, d.Changed, d.Object.Labels["is"])
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

// late reports a compaction only when it is asked again.
type late struct {
	past.Source
	asked bool
}

func (l *late) Bounds(ctx context.Context) (floor, head int64, err error) {
	floor, head, err = l.Source.Bounds(ctx)
	if !l.asked {
		l.asked, floor = true, 1
	}
	return floor, head, err
}

func TestFindDeletionWhileCompacted(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	whole := do(t, raw, 'w', 0)
	do(t, raw, 'd', 1)
	if _, err := raw.Compact(t.Context(), whole); err != nil {
		t.Fatal(err)
	}
	if found, err := past.FindDeletion(t.Context(), &late{Source: past.Live{Client: client}}, key); err != nil || found.Whole != whole {
		t.Errorf("got %+v, %v", found, err)
	}
}

func TestGone(t *testing.T) {
	t.Parallel()
	client, raw := start(t)
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		put(t, raw, "/registry/x/"+name, name)
	}
	then := put(t, raw, "/registry/y", "")
	for _, name := range []string{"a", "c", "d", "e", "f"} {
		if _, err := raw.Delete(t.Context(), "/registry/x/"+name); err != nil {
			t.Fatal(err)
		}
	}
	put(t, raw, "/registry/x/bb", "new")
	again := put(t, raw, "/registry/x/e", "another")
	now := put(t, raw, "/registry/x/e", "changed")
	var gone []string
	want := func(key string) bool { return key != "/registry/x/c" }
	for lost, err := range past.Gone(t.Context(), past.Live{Client: client}, past.Span{From: "/registry/x/", End: "/registry/x0"}, then, now, want) {
		if err != nil {
			t.Fatal(err)
		}
		again := int64(0)
		if lost.Now != nil {
			again = lost.Now.CreateRevision
		}
		gone = append(gone, fmt.Sprintf("%s=%s %d", lost.Key, lost.Value, again))
	}
	if want := []string{"/registry/x/a=a 0", "/registry/x/d=d 0", fmt.Sprintf("/registry/x/e=e %d", again), "/registry/x/f=f 0"}; !slices.Equal(gone, want) {
		t.Errorf("got %q, want %q", gone, want)
	}
}

func start(t *testing.T) (*etcd.Client, *clientv3.Client) {
	t.Helper()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, err := etcd.Open(cluster.Members[0].Endpoint(), etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client, client.Raw()
}

func put(t *testing.T, raw *clientv3.Client, key, value string) int64 {
	t.Helper()
	answer, err := raw.Put(context.Background(), key, value)
	if err != nil {
		t.Fatal(err)
	}
	return answer.Header.Revision
}

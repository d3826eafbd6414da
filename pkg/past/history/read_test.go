package history

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// script is a source whose revisions are step apart.
type script struct {
	past.Source
	step    int64
	changes []past.Change
	// sendsFrom is the first revision from which the changes are few enough to be sent.
	sendsFrom int64
}

func (s *script) head() int64 { return int64(len(s.changes)+1) * s.step }

func (s *script) write(path, value string) {
	change := past.Change{Deleted: value == ""}
	change.Key, change.Value, change.CreateRevision, change.ModRevision = "/registry/"+path, []byte(value), 1, s.head()+s.step
	s.changes = append(s.changes, change)
}

func (s *script) Bounds(context.Context) (floor, head int64, err error) { return s.step, s.head(), nil }

func (s *script) Range(_ context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	state := map[string]past.Change{}
	for _, c := range s.changes {
		if c.ModRevision <= revision && span.From <= c.Key && c.Key < span.End {
			state[c.Key] = c
		}
	}
	return func(yield func(past.KeyValue, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(state)) {
			if !state[key].Deleted && !yield(state[key].KeyValue, nil) {
				return
			}
		}
	}
}

func (s *script) Changes(_ context.Context, _ string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		if from < s.sendsFrom {
			yield(past.Change{}, etcd.ErrLargeHistory)
			return
		}
		for _, c := range s.changes {
			if from <= c.ModRevision && c.ModRevision <= to && !yield(c, nil) {
				return
			}
		}
	}
}

// slowAccident deletes an object, and much later three more and their namespace, each 20 seconds after the other. There are 100
// changes in a second, or in 20 without a clock. It returns the revision at which the namespace was deleted.
func (s *script) slowAccident(clock bool) int64 {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	pass := func(seconds int) {
		if !clock {
			seconds /= 20
		}
		for range seconds {
			now = now.Add(time.Second)
			for range 100 {
				s.write("events/shop/noise", "{}")
			}
			if clock {
				s.write("leases/kube-system/kube-scheduler",
					fmt.Sprintf(`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{},"spec":{"renewTime":%q}}`, now.Format(time.RFC3339)))
			}
		}
	}
	paths := []string{"secrets/shop/old", "secrets/shop/a", "secrets/shop/b", "secrets/shop/c", "namespaces/shop"}
	for _, path := range paths {
		s.write(path, fmt.Sprintf(`{"apiVersion":"v1","kind":"Thing","metadata":{"uid":%q}}`, path))
	}
	pass(1)
	s.write(paths[0], "")
	pass(300)
	for _, path := range paths[1:] {
		pass(20)
		s.write(path, "")
	}
	return s.head()
}

func omittedWithShop(t *testing.T, s *script, since int64) string {
	t.Helper()
	l, err := Read(t.Context(), Input{Then: s, Now: s, Running: true, Prefix: "/registry/"}, since)
	if err != nil {
		t.Fatal(err)
	}
	choice, err := l.Choose(t.Context(), Filter{Names: []Name{{Name: "shop", Key: "/registry/namespaces/shop"}}})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, o := range choice.Omitted {
		names = append(names, o.Name)
	}
	return strings.Join(names, " ")
}

func TestRevisionsHaveNoDistance(t *testing.T) {
	t.Parallel()
	for _, step := range []int64{1, int64(10 * time.Millisecond)} {
		for _, clock := range []bool{true, false} {
			s := &script{step: step}
			if got := omittedWithShop(t, s, s.slowAccident(clock)); got != "a b c" {
				t.Errorf("revisions %d apart, a clock: %t: %q were deleted just before", step, clock, got)
			}
		}
	}
}

func TestALargeHistoryBeforeThePeriodIsLeftOut(t *testing.T) {
	t.Parallel()
	s := &script{step: 1}
	s.sendsFrom = s.slowAccident(true)
	if got := omittedWithShop(t, s, s.sendsFrom); got != "" {
		t.Errorf("%q were read", got)
	}
}

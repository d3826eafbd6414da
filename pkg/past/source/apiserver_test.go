package source

import (
	"context"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// leaseless is an API server that shows only the namespace shop. A Secret was deleted at one of the revisions 11 to 20.
type leaseless struct {
	past.Source
	keys  []string
	asked time.Time
}

func (*leaseless) Bounds(context.Context) (floor, head int64, err error) { return 2, 30, nil }
func (*leaseless) Ahead() time.Duration                                  { return time.Hour }
func (*leaseless) Covers(key string) bool                                { return strings.Contains(key, "/shop/") }

func (l *leaseless) Range(_ context.Context, span past.Span, _ int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for _, key := range l.keys {
			inside := span.From <= key && key < span.End
			if inside && !yield(past.KeyValue{Key: key}, nil) {
				return
			}
		}
	}
}

func (l *leaseless) Bracket(_ context.Context, at time.Time) (past.Bracket, error) {
	l.asked = at
	return past.Bracket{Earliest: 10, Latest: 20, Covered: true, Deleted: []string{"/registry/secrets/shop/leaked"}}, nil
}

func TestATimeWithoutLeasesUndoesNoMoreThanWasAskedFor(t *testing.T) {
	t.Parallel()
	server, now := &leaseless{}, time.Now()
	var said warning.Warning
	spec := Spec{Etcd: &Etcd{Source: server}, APIServer: server, Prefix: "/registry/", Warn: func(w warning.Warning) { said = w }}
	moment := parsed(t, "1m", now)
	for writes, want := range map[bool]int64{false: 10, true: 20} {
		spec.WritesBack = writes
		state, err := Open(t.Context(), spec, moment, func(*State) error { return nil })
		if err != nil || state.Revision != want {
			t.Fatalf("to write: %t; got %+v, %v", writes, state, err)
		}
		if named := said.IsShortfall() && strings.Contains(said.String(), "shop/leaked"); named != writes {
			t.Errorf("to write: %t; the warning is %q", writes, said)
		}
	}
	s, err := OpenStretch(t.Context(), spec, moment, moment, func(*Stretch) error { return nil })
	if err != nil || !slices.Equal([]int64{s.MaybeFirst, s.First, s.Last, s.MaybeLast}, []int64{11, 21, 10, 20}) {
		t.Errorf("got %+v, %v", s, err)
	}
	if !server.asked.Equal(now.Add(59 * time.Minute)) {
		t.Errorf("the age doesn't count by the API server's clock: %s", server.asked)
	}
}

func TestABackupHasOnlyWhatTheAPIServerShows(t *testing.T) {
	t.Parallel()
	backup := &State{Source: &leaseless{keys: []string{"/r/blog/a", "/r/shop/a", "/r/shop/b"}}}
	Spec{APIServer: &leaseless{}}.narrow(backup)
	for span, want := range map[past.Span]string{
		{From: "/r/", End: "/r0"}: "/r/shop/a/r/shop/b", {From: "/r/", End: "/r0", Limit: 1}: "/r/shop/a", {From: "/r/blog/a", End: "/r/blog/a\x00"}: "/r/blog/a",
	} {
		var got strings.Builder
		for kv := range backup.Range(t.Context(), span, 1) {
			got.WriteString(kv.Key)
		}
		if got.String() != want {
			t.Errorf("%+v has %s, want %s", span, &got, want)
		}
	}
}

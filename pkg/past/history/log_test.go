package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// heavyHistory has ConfigMaps of 1 MiB. Revision 1+i writes one, and revision 1+count+i deletes it.
type heavyHistory struct {
	past.Source
	count, floor int64
	value        []byte
	read         int // values
}

func (h *heavyHistory) Bounds(context.Context) (floor, head int64, err error) {
	return h.floor, 1 + 2*h.count, nil
}

func (h *heavyHistory) Range(_ context.Context, span past.Span, _ int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		if strings.Contains(span.From, "configmaps") {
			h.read++
			yield(past.KeyValue{Key: span.From, Value: h.value}, nil)
		}
	}
}

func (h *heavyHistory) Changes(_ context.Context, _ string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		for revision := from; revision <= to; revision++ {
			change := past.Change{Deleted: revision > 1+h.count}
			change.Key, change.ModRevision = fmt.Sprint("/registry/configmaps/shop/heavy-", (revision-2)%h.count), revision
			if !change.Deleted {
				change.CreateRevision, change.Value = revision, h.value
			}
			if !yield(change, nil) {
				return
			}
		}
	}
}

func TestTooMuchIsRefusedEarly(t *testing.T) {
	t.Parallel()
	const count = 1500
	for name, test := range map[string]struct {
		floor int64
		most  int
	}{
		"the history shows the sizes": {1, 0},
		"the writes were compacted":   {1 + count, (maxBytes + chunkBytes) >> 20},
	} {
		history := &heavyHistory{count: count, floor: test.floor, value: make([]byte, 1<<20)}
		_, err := Read(t.Context(), Input{Then: history, Now: history, Running: true, Prefix: "/registry/"}, 0)
		if !errors.Is(err, ErrTooMuch) || history.read > test.most {
			t.Errorf("%s: %v after %d values, want at most %d", name, err, history.read, test.most)
		}
	}
}

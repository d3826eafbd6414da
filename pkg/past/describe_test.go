package past

import (
	"fmt"
	"testing"
	"time"
)

func TestCompareOrder(t *testing.T) {
	steps := func(names ...string) map[string]any {
		var list []any
		for _, name := range names {
			list = append(list, map[string]any{"name": name})
		}
		return map[string]any{"steps": list}
	}
	for want, after := range map[string]map[string]any{
		"[{.steps[*].name [a b] [b a]}]":  steps("b", "a"),
		"[{.steps[c] <nil> map[name:c]}]": steps("a", "c", "b"),
	} {
		if got := fmt.Sprint(Compare(steps("a", "b"), after)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestDeletingWithGracePeriod(t *testing.T) {
	var change Change
	change.ModRevision = 2
	change.Value = []byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"deletionTimestamp":"2026-01-01T13:00:00Z","deletionGracePeriodSeconds":3600}}`)
	if edit, _ := describe(change, nil); edit.Action != "deleting" || !edit.At.Equal(time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)) {
		t.Errorf("got %+v, want deleting at noon", edit)
	}
}

func TestUndeletedIsNotCreated(t *testing.T) {
	const pod = `{"apiVersion":"v1","kind":"Pod","metadata":{"uid":%q,"creationTimestamp":"2026-01-01T13:00:00Z"}}`
	for uid, want := range map[string]string{"old": "undeleted", "new": "created"} {
		var gone, back Change
		gone.ModRevision, gone.Deleted = 5, true
		back.CreateRevision, back.ModRevision, back.Value = 6, 6, fmt.Appendf(nil, pod, uid)
		changes := func(yield func(Change, error) bool) { _ = yield(gone, nil) && yield(back, nil) }
		var last Edit
		for edit, err := range edits(changes, func(int64) (*KeyValue, error) { return &KeyValue{Value: fmt.Appendf(nil, pod, "old")}, nil }) {
			if err != nil {
				t.Fatal(err)
			}
			last = edit
		}
		if last.Action != want || last.At.IsZero() != (uid == "old") {
			t.Errorf("with the %s UID: %+v, want %s", uid, last, want)
		}
	}
}

func TestOnlyEncryptedValuesAreCalledSo(t *testing.T) {
	for value, encrypted := range map[string]bool{"k8s:enc:aescbc:v1:key1:x": true, "\xd9\xd9\xf7\xa1": false, "text": false} {
		var change Change
		change.Value = []byte(value)
		if edit, _ := describe(change, nil); edit.Encrypted != encrypted || edit.Unreadable == encrypted {
			t.Errorf("%q: %+v", value, edit)
		}
	}
}

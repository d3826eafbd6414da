package past

import (
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestCompareHidesACopyInAnAnnotation(t *testing.T) {
	secret := func(password string) map[string]any {
		return map[string]any{"kind": "Secret", "metadata": map[string]any{"annotations": map[string]any{"original": password}}}
	}
	if got, want := fmt.Sprint(Compare(secret("a"), secret("b"))), "[{.metadata.annotations.original (not shown) (not shown)}]"; got != want {
		t.Errorf("got %s", got)
	}
}

// revert's second write brings back an entry with its old time.
func TestAReturnedManagerHasNotWritten(t *testing.T) {
	const form = `{"apiVersion":"v1","kind":"Secret","metadata":{"managedFields":[{"manager":%q,"operation":"Update","time":%q}]}}`
	before := &unstructured.Unstructured{}
	if err := before.UnmarshalJSON(fmt.Appendf(nil, form, "kubectl-etcd", "2026-02-01T00:00:00Z")); err != nil {
		t.Fatal(err)
	}
	var change Change
	change.ModRevision, change.At, change.Value = 9, time.Unix(2e9, 0), fmt.Appendf(nil, form, "helm", "2026-01-01T00:00:00Z")
	if edit, _ := describe(change, before); edit.By != "" || !edit.At.Equal(change.At) {
		t.Errorf("got %+v", edit)
	}
}

package pastcmd

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// A revert takes what users set, and leaves the object's identity and status.
func TestReverted(t *testing.T) {
	object := func(version, color, status string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "v1", "kind": "Secret", "metadata": map[string]any{"name": "a", "uid": "u" + version, "resourceVersion": version, "labels": map[string]any{"color": color}},
			"data": map[string]any{"password": color, "same": "x"}, "status": status,
		}}
	}
	now, then := object("9", "red", "ready"), object("3", "green", "waits")
	then.SetFinalizers([]string{"a controller has removed this one since"})
	reverted := undelete.Reverted(now, then)
	if reverted.GetResourceVersion() != "9" || reverted.GetUID() != "u9" || reverted.Object["status"] != "ready" || reverted.GetLabels()["color"] != "green" || len(reverted.GetFinalizers()) != 0 {
		t.Errorf("got %v", reverted.Object)
	}
	difference := func(now, then *unstructured.Unstructured, revert bool) (string, error) {
		s, out, _ := clitest.NewSession(nil)
		sides, err := diffSides(now, then, revert)
		if err == nil {
			err = showDifference(t.Context(), s, sides)
		}
		return out.String(), err
	}
	text, err := difference(now, reverted, true)
	if err != nil || !strings.Contains(text, "-    color: red\n+    color: green\n") || strings.Contains(text, "password: red") || strings.Contains(text, "password: green") ||
		!strings.Contains(text, "(another value, not shown)") {
		t.Errorf("%v\n%s", err, text)
	}
	if text, err := difference(now, now, false); err != nil || text != "" {
		t.Errorf("an object differs from itself: %v\n%s", err, text)
	}
}

package undo

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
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
	reverted := change.RevertedTo(now, then)
	if reverted.GetResourceVersion() != "9" || reverted.GetUID() != "u9" || reverted.Object["status"] != "ready" || reverted.GetLabels()["color"] != "green" || len(reverted.GetFinalizers()) != 0 {
		t.Errorf("got %v", reverted.Object)
	}
	difference := func(now, then *unstructured.Unstructured, revert bool) (string, error) {
		c, err := (&reversion{changes: revert, then: then}).compare(now, then)
		if err != nil {
			return "", err
		}
		return c.Diff, nil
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

// API servers before 1.34 print an empty time as null.
func TestNullIsNoChange(t *testing.T) {
	const deployment, widget = `"apiVersion": "apps/v1", "kind": "Deployment"`, `"apiVersion": "example.com/v1", "kind": "Widget"`
	for _, test := range []struct {
		kind, with, without string
		differs             bool
	}{
		{deployment, `{"template": {"metadata": {"creationTimestamp": null}}}`, `{"template": {"metadata": {}}}`, false},
		{deployment, `{"list": [{"name": "a", "ports": null}]}`, `{"list": [{"name": "a"}]}`, false},
		{deployment, `{"replicas": null}`, `{"replicas": 1}`, true},
		{widget, `{"template": {"metadata": {"creationTimestamp": null}}}`, `{"template": {"metadata": {}}}`, false},
		{widget, `{"values": {"limit": null}}`, `{"values": {}}`, true},
	} {
		var objects [2]unstructured.Unstructured
		for i, spec := range []string{test.with, test.without} {
			if err := objects[i].UnmarshalJSON([]byte(`{` + test.kind + `, "spec": ` + spec + `}`)); err != nil {
				t.Fatal(err)
			}
		}
		for now := range objects {
			sides, err := diffSides(&objects[now], &objects[1-now])
			if err != nil || (sides[0].Text != sides[1].Text) != test.differs {
				t.Errorf("%s and %s: %v, %v", test.with, test.without, sides, err)
			}
		}
	}
}

func TestRevertAdvisesToDeleteOnlyWhatCanComeBack(t *testing.T) {
	for kind, deletes := range map[string]bool{"Node": false, "PersistentVolume": false, "Service": true, "Secret": true} {
		now, then := &unstructured.Unstructured{}, &unstructured.Unstructured{}
		now.SetKind(kind)
		if kind != "Secret" { // that may have become immutable, and diff hides its values
			then.SetUID("old")
		}
		r := reversion{then: then}
		r.Flags.Backup = func(source.Spec) []string { return nil }
		hint := r.forTheRest(now).String()
		if strings.Contains(hint, "kubectl delete") != deletes || strings.Contains(hint, "kubectl etcd undelete") != deletes {
			t.Errorf("%s: %s", kind, hint)
		}
	}
}

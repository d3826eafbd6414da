package rebuild

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild/fittingtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// stored is a source with one revision.
type stored struct {
	past.Source
	values map[string]string
}

func (s stored) Range(_ context.Context, span past.Span, _ int64) iter.Seq2[past.KeyValue, error] {
	return func(yield func(past.KeyValue, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(s.values)) {
			if key >= span.From && key < span.End && !yield(past.KeyValue{Key: key, Value: []byte(s.values[key])}, nil) {
				return
			}
		}
	}
}

// Newest is asked only for further clusters in the same etcd.
func (stored) Newest(context.Context, []string) (map[string]past.KeyValue, error) { return nil, nil }

// A user can still choose an earlier state when the plan is shown.
func TestPlanWarnsOfDeletions(t *testing.T) {
	c, w, read := fittingtest.New(t), newWorld(), &Backup{}
	c.Data["/registry/namespaces/shop"] = string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: new(metav1.Now())}}))
	if err := read.choose(t.Context(), stored{values: c.Data}, GivenFiles("files.tar", c.Set("", time.Time{})), time.Now()); err != nil {
		t.Fatal(err)
	}
	w.deleting = read.Deleting
	if warnings := w.mustPlan(t).Warnings; len(warnings) != 1 || !strings.Contains(warnings[0].String(), "is deleting namespace/shop, and") {
		t.Errorf("it warns: %q", warnings)
	}
}

func TestPlanKnowsEncryptedPods(t *testing.T) {
	for resource, want := range map[string]bool{"secrets": false, "pods": true} {
		w := newWorld()
		w.files[encYAML] = "resources: [{resources: [" + resource + "]}]"
		if w.mustPlan(t).encryptedPods != want {
			t.Errorf("%s: want %v", resource, want)
		}
	}
}

package undelete_test

import (
	"testing"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// outdated learns of Widgets when it is reset.
type outdated struct{ *apimeta.DefaultRESTMapper }

func (o outdated) Reset() {
	o.Add(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}, apimeta.RESTScopeRoot)
}

func TestMissingOfATypeThatHasComeBack(t *testing.T) {
	plan := undelete.Plan{Objects: []undelete.Object{{Object: registry.Object{Group: "example.com", Resource: "widgets", Name: "one"}}}}
	missing, err := plan.Missing(t.Context(), fake.NewSimpleMetadataClient(fake.NewTestScheme()), outdated{apimeta.NewDefaultRESTMapper(nil)})
	if err != nil || len(missing) != 1 {
		t.Errorf("missing: %v, %v", missing, err)
	}
}

package undelete_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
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

// An operator that makes a new Secret during the check has not kept the old password.
func TestReplacedSecretHasNotStayed(t *testing.T) {
	c, secret := newCluster(t), meta("shop", "a")
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: meta("", "shop")})
	c.put("secrets/shop/a", &corev1.Secret{ObjectMeta: secret})
	c.deleteShop(map[string]bool{"secrets/shop/a": true})
	plan := c.plan(shop)
	c.run(plan)
	secret.UID = "new"
	c.put("secrets/shop/a", &corev1.Secret{ObjectMeta: secret})
	missing, err := plan.MissingIn(t.Context(), past.Live{Client: c.client})
	if err != nil || len(missing) != 1 || missing[0].Name != "a" {
		t.Fatalf("missing in etcd: %+v, %v", missing, err)
	}

	mapper, scheme := apimeta.NewDefaultRESTMapper(nil), fake.NewTestScheme()
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Secret"}, apimeta.RESTScopeNamespace)
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	client := fake.NewSimpleMetadataClient(scheme, &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: secret})
	if missing, err := plan.Part(missing).Missing(t.Context(), client, mapper); err != nil || len(missing) != 1 {
		t.Errorf("missing on the API server: %+v, %v", missing, err)
	}
}

func TestPartPlansOnlyItsObjectsAgain(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: meta("", "shop")})
	c.put("secrets/shop/a", &corev1.Secret{ObjectMeta: meta("shop", "a")})
	c.put("secrets/shop/b", &corev1.Secret{ObjectMeta: meta("shop", "b")})
	c.deleteShop(map[string]bool{"secrets/shop/a": true, "secrets/shop/b": true})
	plan := c.plan(shop)
	c.run(plan)
	c.delete("secrets/shop/a", "secrets/shop/b")
	part := plan.Part(slices.DeleteFunc(slices.Clone(plan.Objects), func(o undelete.Object) bool { return o.Name != "a" }))
	again, err := part.After(c.Context(), nil, past.Live{Client: c.client}, nil)
	if err != nil || len(again.Objects) != 1 || again.Objects[0].Name != "a" {
		t.Errorf("got %+v, %v", again, err)
	}
}

package undo

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/scheme"
)

func TestACopyGetsTheManagersOfItsOriginal(t *testing.T) {
	managedBy := func(manager string) *corev1.Namespace {
		fields := metav1.NewFieldsV1(`{"f:metadata":{"f:labels":{"f:chart":{}}}}`)
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", ManagedFields: []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: fields}}}}
	}
	c := newCluster(t)
	c.put("namespaces/shop", managedBy("helm"))
	c.deleteShop(nil)
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	api := API{Client: fake.NewSimpleDynamicClient(scheme.Scheme, managedBy(fieldManager)), Mapper: served{mapper}}
	if err := api.giveBackAll(t.Context(), c.plan(shop).Objects, nil); err != nil {
		t.Fatal(err)
	}
	made, err := api.Client.Resource(corev1.SchemeGroupVersion.WithResource("namespaces")).Get(t.Context(), "shop", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if entries := made.GetManagedFields(); len(entries) != 1 || entries[0].Manager != "helm" {
		t.Errorf("got %v", entries)
	}
}

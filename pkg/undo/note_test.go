package undo

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

// Objects that come back outside the namespace are reported, because anyone who can write to an archive can plant them.
func TestOutsideOfTheNamespace(t *testing.T) {
	c := newCluster(t)
	owner := owned("Namespace", "namespaces/shop")
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("namespaces/other", &corev1.Namespace{ObjectMeta: metaOf("", "other")})
	c.put("clusterrolebindings/root", &rbacv1.ClusterRoleBinding{ObjectMeta: metaOf("", "root", owner)})
	c.put("rolebindings/other/root", &rbacv1.RoleBinding{ObjectMeta: metaOf("other", "root", owner)})
	c.put("rolebindings/shop/mine", &rbacv1.RoleBinding{ObjectMeta: metaOf("shop", "mine", owner)})
	c.delete("namespaces/shop", "clusterrolebindings/root", "rolebindings/other/root", "rolebindings/shop/mine")
	plan := c.plan(shop)
	want := map[string]string{"clusterrolebindings root": "applies to the whole cluster", "rolebindings other/root": "is in another namespace"}
	if len(plan.Objects) != 4 || len(plan.Notes) != len(want) {
		t.Fatalf("%d objects come back, want 4, with %+v", len(plan.Objects), plan.Notes)
	}
	for _, note := range plan.Notes {
		if where := want[note.Objects[0].String()]; where == "" || !strings.Contains(note.Text, where) {
			t.Errorf("%s: %s", note.Objects[0], note.Text)
		}
	}
}

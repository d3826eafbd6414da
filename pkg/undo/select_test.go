package undo

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// deployment creates a labeled Deployment and its dependents.
func (c *cluster) deployment(name, app string) (paths []string) {
	c.Helper()
	web := &appsv1.Deployment{ObjectMeta: metaOf("shop", name)}
	web.Labels = map[string]string{"app": app}
	path, owns := "deployments/shop/"+name, "replicasets/shop/"+name+"-1"
	c.put(path, web)
	c.put(owns, &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", name+"-1", owned("Deployment", path))})
	return []string{path, owns}
}

func (c *cluster) planSelected(target Target, selector Selector, revision int64) (*Plan, error) {
	target.Selector = selector
	return planFrom(c.Context(), past.Live{Client: c.client}, target, revision)
}

// Labels select objects as they were before their own deletions, with their dependents. Existing objects are left
// alone.
func TestSelected(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("namespaces/other", &corev1.Namespace{ObjectMeta: metaOf("", "other")})
	want := map[string]bool{}
	back := func(paths []string, back bool) {
		for _, path := range paths {
			want[path] = back
		}
	}
	first, second := c.deployment("first", "web"), c.deployment("second", "web")
	back(c.deployment("there", "web"), true)
	db := c.deployment("db", "db")
	c.delete(slices.Concat(first, db)...)
	short := c.deployment("short", "web") // exists neither in the beginning nor now
	c.delete(short...)
	second = append(second, c.deployment("second", "web")...) // somebody changed it after the first was deleted
	c.put("replicasets/shop/second-2", &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", "second-2", owned("Deployment", "deployments/shop/second"))})
	second = append(second, "replicasets/shop/second-2")
	before, err := c.raw.Get(t.Context(), "x")
	if err != nil {
		t.Fatal(err)
	}
	c.delete(second...)
	replaced := c.deployment("replaced", "web")
	c.delete(replaced...)
	c.put(replaced[0], &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "replaced", UID: "somebody's"}})
	back(slices.Concat(first, second, short), true)
	back(db, false)

	deployments := NewTarget("/registry", "apps", registry.Object{Resource: "deployments", Namespace: "shop"})
	web, err := labels.Parse("app=web")
	if err != nil {
		t.Fatal(err)
	}
	old, err := c.planSelected(deployments, Selector{Labels: web}, before.Header.Revision)
	if err != nil || len(old.Objects) != 3 {
		t.Errorf("as it was before the last ones were deleted: %+v, %v", old, err)
	}
	for _, selector := range []Selector{{Labels: labels.SelectorFromSet(labels.Set{"app": "none"})}, {Names: []string{"first", "none"}}} {
		if _, err := c.planSelected(deployments, selector, 0); !errors.Is(err, past.ErrNotDeleted) || !strings.Contains(err.Error(), "between revisions 1 and") {
			t.Errorf("%s: %v", selector, err)
		}
	}
	plan, err := c.planSelected(deployments, Selector{Labels: web}, 0)
	if err != nil {
		t.Fatal(err)
	}
	c.run(plan)
	now := c.now()
	for path, back := range want {
		if value, there := now[path]; there != back || back && value != c.stored[path] {
			t.Errorf("%s: there %t, want %t", path, there, back)
		}
	}
	if now[replaced[0]] != c.stored[replaced[0]] || len(plan.Left) == 0 || plan.Left[0].Reason.Code != reason.Replaced {
		t.Errorf("left out: %+v", plan.Left)
	}

	c.delete(first...)
	c.delete(second[0])
	plan, err = c.planSelected(deployments, Selector{Names: []string{"first", "second"}}, 0)
	if err != nil || len(plan.Objects) != 3 {
		t.Errorf("by their names: %+v, %v", plan, err)
	}
}

// What is in a namespace comes back as it was before that namespace was deleted, not before the first of several.
func TestSelectedNamespaces(t *testing.T) {
	c := newCluster(t)
	for _, name := range []string{"a", "b"} {
		c.put("namespaces/"+name, &corev1.Namespace{ObjectMeta: metaOf("", name)})
		c.put("configmaps/"+name+"/settings", &corev1.ConfigMap{ObjectMeta: metaOf(name, "settings")})
	}
	c.delete("namespaces/a", "configmaps/a/settings")
	c.put("configmaps/b/settings", &corev1.ConfigMap{ObjectMeta: metaOf("b", "settings"), Data: map[string]string{"color": "green"}})
	c.put("configmaps/b/new", &corev1.ConfigMap{ObjectMeta: metaOf("b", "new")})
	c.delete("namespaces/b", "configmaps/b/settings", "configmaps/b/new")
	plan, err := c.planSelected(NewTarget("/registry", "", registry.Object{Resource: "namespaces"}), Selector{Names: []string{"a", "b"}}, 0)
	if err != nil {
		t.Fatal(err)
	}
	c.run(plan)
	if now := c.now(); !maps.Equal(now, c.stored) {
		t.Errorf("got %q, want %q", now, c.stored)
	}
}

// The garbage collector checks objects at once if it can't be sure of their owners.
func TestChecked(t *testing.T) {
	for name, test := range map[string]struct {
		objects map[string]*metav1.OwnerReference // by path
		want    int
	}{
		"its owner as it is watched": {map[string]*metav1.OwnerReference{
			"example.com/widgets/a/one": nil, "configmaps/a/of-one": {APIVersion: "example.com/v2", UID: "example.com/widgets/a/one"},
		}, 0},
		"its owner in another version": {map[string]*metav1.OwnerReference{
			"example.com/widgets/a/one": nil, "configmaps/a/of-one": {APIVersion: "example.com/v1", UID: "example.com/widgets/a/one"},
		}, 1},
		"between an owner and what it owns": {map[string]*metav1.OwnerReference{
			"example.com/widgets/a/one": nil, "example.com/widgets/a/two": {APIVersion: "example.com/v2", UID: "example.com/widgets/a/one"},
			"configmaps/a/of-two": {APIVersion: "example.com/v2", UID: "example.com/widgets/a/two"},
		}, 1},
		"of a cluster-scoped owner, in two namespaces": {map[string]*metav1.OwnerReference{
			"example.com/widgets/one": nil, "configmaps/a/of-one": {APIVersion: "example.com/v2", UID: "example.com/widgets/one"},
			"configmaps/b/of-one": {APIVersion: "example.com/v2", UID: "example.com/widgets/one"},
		}, 2},
		"of a cluster-scoped owner, in one namespace": {map[string]*metav1.OwnerReference{
			"example.com/widgets/one": nil, "configmaps/a/of-one": {APIVersion: "example.com/v2", UID: "example.com/widgets/one"},
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.put("namespaces/a", &corev1.Namespace{ObjectMeta: metaOf("", "a")})
			c.put("namespaces/b", &corev1.Namespace{ObjectMeta: metaOf("", "b")})
			definition := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "widgets.example.com")
			definition.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
			definition.Object["spec"] = map[string]any{"versions": []any{
				map[string]any{"name": "v1", "served": true}, map[string]any{"name": "v2", "served": true}, map[string]any{"name": "v3", "served": false},
			}}
			c.put("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", definition)
			for path, owner := range test.objects {
				part := strings.Split(path, "/")
				object := custom("example.com/v1", "Widget", "", part[len(part)-1])
				if part[0] == "configmaps" {
					object.SetAPIVersion("v1")
					object.SetKind("ConfigMap")
				}
				if owner != nil {
					object.SetOwnerReferences([]metav1.OwnerReference{*owner})
				}
				object.SetUID(types.UID(path))
				c.put(path, object)
			}
			c.delete("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com")
			c.delete(slices.Collect(maps.Keys(test.objects))...)
			plan := c.plan(NewTarget("/registry", "apiextensions.k8s.io", registry.Object{Resource: "customresourcedefinitions", Name: "widgets.example.com"}))
			if plan.Checked != test.want || len(plan.Objects) != len(test.objects)+1 {
				t.Errorf("of %d objects %d are checked, want %d", len(plan.Objects), plan.Checked, test.want)
			}
		})
	}
}

// If only some Secrets are encrypted, labels find the others, and the plan names those that it can't judge.
func TestSelectedNamesWhatIsEncrypted(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	plain := &corev1.Secret{ObjectMeta: metaOf("shop", "plain")}
	plain.Labels = map[string]string{"app": "web"}
	c.put("secrets/shop/plain", plain)
	c.putValue("secrets/shop/gone", sealed+"1")
	c.putValue("secrets/shop/again", sealed+"2")
	c.delete("secrets/shop/plain", "secrets/shop/gone", "secrets/shop/again")
	c.putValue("secrets/shop/again", sealed+"3")
	secrets := NewTarget("/registry", "", registry.Object{Resource: "secrets", Namespace: "shop"})
	plan, err := c.planSelected(secrets, Selector{Labels: labels.SelectorFromSet(plain.Labels)}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if left := plan.StillDeleted(Outcome{}); len(plan.NewUID) != 1 || len(left) != 1 || left[0].Name != "gone" {
		t.Errorf("%v come back and %v stay deleted, want plain and gone", plan.NewUID, left)
	}
}

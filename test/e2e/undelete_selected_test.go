//go:build e2e

package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

var (
	deployments = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "deployments"}
	replicaSets = schema.GroupVersionResource{Group: "apps", Version: "v1", Resource: "replicasets"}
)

// testNamespace makes a namespace for a test.
func testNamespace(t *testing.T, name string) {
	t.Helper()
	kubectl(t, "create", "namespace", name)
	t.Cleanup(func() { kubectl(t, "delete", "namespace", name, "--wait=false") })
}

func makeDeployment(t *testing.T, namespace, name, app string, replicas int) {
	t.Helper()
	err := applyText(fmt.Sprintf(`{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": %q, "namespace": %q, "labels": {"app": %q}},
		"spec": {"replicas": %d, "selector": {"matchLabels": {"name": %q}}, "template": {"metadata": {"labels": {"name": %q}},
		"spec": {"terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": "registry.k8s.io/pause:3.10.2"}]}}}}`, name, namespace, app, replicas, name, name))
	if err != nil {
		t.Fatal(err)
	}
	kubectl(t, "wait", "-n", namespace, "--for=jsonpath={.status.observedGeneration}=1", "deployment/"+name)
}

// untilLeft waits until the garbage collector has left only the given number of objects.
func untilLeft(t *testing.T, want int, resource schema.GroupVersionResource, namespaces ...string) {
	t.Helper()
	eventually(t, time.Minute, "they are collected", func() error {
		left := 0
		for _, namespace := range namespaces {
			left += len(uidsOf(t, resource, namespace))
		}
		if left != want {
			return fmt.Errorf("%d are left", left)
		}
		return nil
	})
}

// TestUndeleteSelected brings back Deployments by a label, through etcdctl in the pod, including one whose
// deletion waited until its dependents were gone. Others stay as they are.
func TestUndeleteSelected(t *testing.T) {
	testNamespace(t, "picked")
	for name, app := range map[string]string{"first": "chosen", "second": "chosen", "db": "db", "stays": "chosen"} {
		makeDeployment(t, "picked", name, app, 0)
	}
	before, beforeSets := uidsOf(t, deployments, "picked"), uidsOf(t, replicaSets, "picked")
	kubectl(t, "delete", "deployment", "first", "db", "-n", "picked")
	kubectl(t, "delete", "deployment", "second", "-n", "picked", "--cascade=foreground")
	untilLeft(t, 1, replicaSets, "picked")

	none := run(t, "undelete", "deployments", "-l", "app=none", "-n", "picked", "--yes")
	none.wantExit(t, 1)
	none.wantStderr(t, "deployments with app=none in picked were not deleted", "no deletion found")
	got := run(t, "undelete", "deployments", "-l", "app=chosen", "-A", "--yes", "--wait", "11s")
	got.wantExit(t, 0)
	got.wantStdout(t, "deployments with app=chosen are back: 4 objects")
	t.Logf("%.1fs: %s%s", got.took.Seconds(), got.stdout, got.stderr)
	want := maps.Clone(before)
	delete(want, "picked/db")
	if after := uidsOf(t, deployments, "picked"); !maps.Equal(after, want) {
		t.Errorf("there are %v, want %v", after, want)
	}
	got = runWithCerts(t, "undelete", "deployment", "db", "first", "-n", "picked", "--yes", "--wait", "0")
	got.wantExit(t, 0)
	got.wantStdout(t, "2 objects") // the Deployment "first" already exists
	if after := uidsOf(t, replicaSets, "picked"); !maps.Equal(after, beforeSets) {
		t.Errorf("there are %v, want %v", after, beforeSets)
	}
}

// TestUndeleteCollector brings back what Kubernetes' garbage collector would delete again, because it
// remembers that the owners were gone.
func TestUndeleteCollector(t *testing.T) {
	testNamespace(t, "owned-a")
	testNamespace(t, "owned-b")
	owned := func(namespace, name, version, kind, owner string, uid types.UID) {
		t.Helper()
		err := applyText(fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": %q, "namespace": %q,
			"ownerReferences": [{"apiVersion": %q, "kind": %q, "name": %q, "uid": %q}]}}`, name, namespace, version, kind, owner, uid))
		if err != nil {
			t.Fatal(err)
		}
	}
	uid := func(object ...string) types.UID {
		t.Helper()
		return types.UID(kubectl(t, slices.Concat([]string{"get", "-o", "jsonpath={.metadata.uid}"}, object)...))
	}
	// A reference in a different version from the one the collector watches.
	kubectl(t, "create", "-n", "owned-a", "deployment", "scaled", "--image=registry.k8s.io/pause:3.10.2", "--replicas=0")
	kubectl(t, "autoscale", "-n", "owned-a", "deployment/scaled", "--name=scaler", "--max=2")
	owned("owned-a", "of-scaler", "autoscaling/v1", "HorizontalPodAutoscaler", "scaler", uid("hpa", "scaler", "-n", "owned-a"))
	// An owner without a namespace, with objects in two.
	kubectl(t, "create", "clusterrole", "owner", "--verb=get", "--resource=pods")
	t.Cleanup(func() { kubectl(t, "delete", "clusterrole", "owner") })
	for _, namespace := range []string{"owned-a", "owned-b"} {
		owned(namespace, "of-role", "rbac.authorization.k8s.io/v1", "ClusterRole", "owner", uid("clusterrole", "owner"))
	}
	objects := func() map[string]types.UID {
		found := uidsOf(t, configMaps, "owned-a")
		maps.Copy(found, uidsOf(t, configMaps, "owned-b"))
		return found
	}
	before := objects()
	for _, owner := range [][]string{{"hpa/scaler", "-n", "owned-a"}, {"clusterrole/owner"}} {
		kubectl(t, append([]string{"delete"}, owner...)...)
	}
	untilLeft(t, 0, configMaps, "owned-a", "owned-b")
	for _, owner := range [][]string{{"hpa/scaler", "-n", "owned-a"}, {"clusterrole/owner"}} {
		got := runWithCerts(t, slices.Concat([]string{"undelete", "--yes", "--wait", "0"}, owner)...)
		got.wantExit(t, 0)
		t.Logf("%.1fs: %s%s", got.took.Seconds(), got.stdout, got.stderr)
	}
	time.Sleep(5 * time.Second) // the collector deletes within a second
	if after := objects(); !maps.Equal(before, after) {
		t.Errorf("there are %v, want %v", after, before)
	}
}

// TestUndeleteThenRelabel takes a Pod out of a Deployment that was brought back, as people do to look at it.
// The garbage collector checks the ReplicaSet then, and must not treat its owner as deleted.
func TestUndeleteThenRelabel(t *testing.T) {
	testNamespace(t, "relabeled")
	makeDeployment(t, "relabeled", "web", "web", 1)
	before := uidsOf(t, replicaSets, "relabeled")
	kubectl(t, "delete", "deployment", "web", "-n", "relabeled")
	untilLeft(t, 0, replicaSets, "relabeled")
	got := runWithCerts(t, "undelete", "deployment/web", "-n", "relabeled", "--yes", "--wait", "30s")
	got.wantExit(t, 0)
	kubectl(t, "wait", "-n", "relabeled", "--timeout=1m", "--for=condition=Available", "deployment/web")
	pod := strings.Fields(kubectl(t, "get", "pods", "-n", "relabeled", "-o", "name"))[0]
	kubectl(t, "label", "-n", "relabeled", pod, "name=other", "--overwrite")
	eventually(t, time.Minute, "its ReplicaSet has released the Pod", func() error {
		if owners := kubectl(t, "get", "-n", "relabeled", pod, "-o", "jsonpath={.metadata.ownerReferences}"); owners != "" {
			return fmt.Errorf("it belongs to %s", owners)
		}
		return nil
	})
	time.Sleep(3 * time.Second)
	if after := uidsOf(t, replicaSets, "relabeled"); !maps.Equal(before, after) {
		t.Errorf("there are %v, want %v", after, before)
	}
}

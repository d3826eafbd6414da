package undo

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

var shop = NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})

// cluster is a real etcd with objects in it as API servers store them.
type cluster struct {
	*testing.T
	client *etcd.Client
	raw    *clientv3.Client
	stored map[string]string // the last value of each key
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	t.Parallel()
	server := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client, err := etcd.Open(server.Members[0].Endpoint(), etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return &cluster{t, client, client.Raw(), map[string]string{}}
}

// Context has short limits, because no controller and no API server runs here.
func (c *cluster) Context() context.Context {
	return WithLimits(c.T.Context(), Limits{Settle: time.Millisecond, Stuck: 100 * time.Millisecond, Noticed: time.Millisecond})
}

// put writes an object, under "deployments/shop/web" for example, which gives it its UID too.
func (c *cluster) put(path string, object runtime.Object) {
	c.Helper()
	object = object.DeepCopyObject()
	if named, ok := object.(metav1.Object); ok && named.GetUID() == "" {
		named.SetUID(types.UID(path))
	}
	c.putValue(path, string(registrytest.Stored(c, object)))
}

func (c *cluster) putValue(path, value string) {
	c.Helper()
	c.stored[path] = value
	if _, err := c.raw.Put(c.Context(), "/registry/"+path, value); err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) delete(paths ...string) {
	c.Helper()
	for _, path := range paths {
		if _, err := c.raw.Delete(c.Context(), "/registry/"+path); err != nil {
			c.Fatal(err)
		}
	}
}

// now is what etcd has, by path.
func (c *cluster) now() map[string]string {
	c.Helper()
	answer, err := c.raw.Get(c.Context(), "/registry/", clientv3.WithPrefix())
	if err != nil {
		c.Fatal(err)
	}
	found := map[string]string{}
	for _, kv := range answer.Kvs {
		found[strings.TrimPrefix(string(kv.Key), "/registry/")] = string(kv.Value)
	}
	return found
}

// quietUndeleter reads a running etcd for a user who hears nothing.
func quietUndeleter(live Etcd, selection Selection) *undeleter {
	env := Env{Etcd: live, Flags: Flags{Backup: func(source.Spec) []string { return nil }}, User: User{Warn: func(warning.Warning) {}}}
	return newUndeleter(Options{Env: env, Selection: selection})
}

// planFrom plans for a target at a revision of a running etcd, or else before its deletion. It doesn't wait.
func planFrom(ctx context.Context, live past.Source, target Target, revision int64) (*Plan, error) {
	u := quietUndeleter(splitEtcd{Source: live}, Selection{Target: target, At: When{Moment: source.AtRevision(revision)}})
	u.Target.Cancels = target.Cancels
	return u.find(ctx)
}

// heldPlan is a deletion that has not ended, and the plan for the time after it.
type heldPlan struct {
	*heldDeletion
	shown *Plan
}

func (c *cluster) hold(target Target) heldPlan {
	c.Helper()
	u := quietUndeleter(past.Live{Client: c.client}, Selection{Target: target})
	plan, err := u.find(c.Context())
	if err == nil {
		plan, err = u.planAhead(c.Context(), plan)
	}
	if err != nil || u.held == nil {
		c.Fatalf("nothing is held: %v", err)
	}
	return heldPlan{u.held, plan}
}

// wait protects the volumes, and waits for the deletion.
func (h heldPlan) wait(ctx context.Context, o waitOptions) error {
	if o.Step == nil {
		o.Step = func(string) {}
	}
	if err := h.protect(ctx, o); err != nil {
		return err
	}
	_, err := h.await(ctx, &o)
	return err
}

// planAfter plans from what is in memory.
func (c *cluster) planAfter(h heldPlan) (*Plan, error) {
	return h.shown.replanWith(c.Context(), keptObjects{Waited: h.heldDeletion}, past.Live{Client: c.client})
}

func (c *cluster) plan(target Target) *Plan {
	c.Helper()
	plan, err := planFrom(c.Context(), past.Live{Client: c.client}, target, 0)
	if err != nil {
		c.Fatal(err)
	}
	return plan
}

func (c *cluster) run(plan *Plan) Outcome {
	c.Helper()
	done, err := plan.writeToEtcd(c.Context(), past.Live{Client: c.client}, Servers{"a": anything{}})
	if err != nil {
		c.Fatal(err)
	}
	return done
}

func metaOf(namespace, name string, owners ...metav1.OwnerReference) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, OwnerReferences: owners}
}

// owned is a reference to the controller that is stored at path.
func owned(kind, path string) metav1.OwnerReference {
	controller := true
	return metav1.OwnerReference{APIVersion: "apps/v1", Kind: kind, Name: path[strings.LastIndexByte(path, '/')+1:], UID: types.UID(path), Controller: &controller}
}

// shopObjects are a namespace with a bit of everything, and whether each is written back.
func (c *cluster) shopObjects() map[string]bool {
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("namespaces/other", &corev1.Namespace{ObjectMeta: metaOf("", "other")})
	c.put("serviceaccounts/shop/default", &corev1.ServiceAccount{ObjectMeta: metaOf("shop", "default")})
	c.put("configmaps/shop/kube-root-ca.crt", &corev1.ConfigMap{ObjectMeta: metaOf("shop", "kube-root-ca.crt")})
	c.put("configmaps/other/kube-root-ca.crt", &corev1.ConfigMap{ObjectMeta: metaOf("other", "kube-root-ca.crt")})
	c.put("deployments/shop/web", &appsv1.Deployment{ObjectMeta: metaOf("shop", "web")})
	c.put("replicasets/shop/web-1", &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", "web-1", owned("Deployment", "deployments/shop/web"))})
	c.put("pods/shop/web-1-a", &corev1.Pod{ObjectMeta: metaOf("shop", "web-1-a", owned("ReplicaSet", "replicasets/shop/web-1"))})
	c.put("pods/shop/bare", &corev1.Pod{ObjectMeta: metaOf("shop", "bare"), Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyAlways}})
	c.put("pods/shop/once", &corev1.Pod{ObjectMeta: metaOf("shop", "once"), Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever}})
	c.put("services/specs/shop/web", &corev1.Service{ObjectMeta: metaOf("shop", "web"), Spec: corev1.ServiceSpec{
		ClusterIPs: []string{"10.96.0.7"}, Selector: map[string]string{"app": "web"}, Ports: []corev1.ServicePort{{Port: 80, NodePort: 30080}},
	}})
	c.put("services/endpoints/shop/web", &corev1.Endpoints{ObjectMeta: metaOf("shop", "web")}) //nolint:staticcheck // clusters have them
	c.put("ipaddresses/10.96.0.7", &networkingv1.IPAddress{ObjectMeta: metaOf("", "10.96.0.7"), Spec: networkingv1.IPAddressSpec{
		ParentRef: &networkingv1.ParentReference{Resource: "services", Namespace: "shop", Name: "web"},
	}})
	c.put("services/specs/shop/external", &corev1.Service{ObjectMeta: metaOf("shop", "external")})
	c.put("services/endpoints/shop/external", &corev1.Endpoints{ObjectMeta: metaOf("shop", "external")}) //nolint:staticcheck // clusters have them
	slice := &discoveryv1.EndpointSlice{ObjectMeta: metaOf("shop", "web-x")}
	slice.Labels = map[string]string{discoveryv1.LabelManagedBy: "endpointslice-controller.k8s.io"}
	c.put("endpointslices/shop/web-x", slice)
	c.put("events/shop/e", &corev1.Event{ObjectMeta: metaOf("shop", "e")})
	c.put("leases/shop/leader", &coordinationv1.Lease{ObjectMeta: metaOf("shop", "leader")})
	c.putValue("secrets/shop/encrypted", "k8s:enc:aescbc:v1:key1:\x00\x01")
	return map[string]bool{
		"namespaces/shop": true, "serviceaccounts/shop/default": true, "configmaps/shop/kube-root-ca.crt": true,
		"deployments/shop/web": true, "replicasets/shop/web-1": true, "pods/shop/web-1-a": false, "pods/shop/bare": true, "pods/shop/once": false,
		"services/specs/shop/web": true, "services/endpoints/shop/web": false, "ipaddresses/10.96.0.7": true,
		"services/specs/shop/external": true, "services/endpoints/shop/external": true, "endpointslices/shop/web-x": false,
		"events/shop/e": false, "leases/shop/leader": false, "secrets/shop/encrypted": true,
	}
}

// deleteShop deletes the namespace as Kubernetes does: marked, emptied, removed.
func (c *cluster) deleteShop(objects map[string]bool) {
	whole := c.stored["namespaces/shop"]
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: &metav1.Time{Time: time.Now()}}})
	c.stored["namespaces/shop"] = whole
	for path := range objects {
		if path != "namespaces/shop" {
			c.delete(path)
		}
	}
	c.delete("namespaces/shop")
}

// A namespace comes back byte for byte, without the objects that Kubernetes recreates, and nothing else is written.
func TestNamespace(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	c.deleteShop(objects)
	before := c.now()
	plan := c.plan(shop)
	if plan.DeletedAt == nil || time.Since(*plan.DeletedAt) > time.Minute {
		t.Errorf("it was deleted at %v", plan.DeletedAt)
	}
	done := c.run(plan)
	now := c.now()
	count := 0
	for path, back := range objects {
		if back {
			count++
		}
		if value, there := now[path]; there != back || back && value != c.stored[path] && !strings.HasPrefix(path, "ipaddresses/") {
			t.Errorf("%s: there %t, want %t, as it was: %t", path, there, back, value == c.stored[path])
		}
	}
	if done.Written != count || len(now) != len(before)+count || len(done.Conflict) > 0 {
		t.Errorf("%d were written, want %d: %+v", done.Written, count, done)
	}
	// An API server deletes an old IP address if it sees it before its Service.
	address, err := registry.Metadata([]byte(now["ipaddresses/10.96.0.7"]))
	if err != nil || time.Since(address.CreationTimestamp.Time) > 30*time.Second {
		t.Errorf("the IP address is from %v, %v", address.CreationTimestamp, err)
	}
	// Each key was rewritten individually, for watch caches.
	answer, err := c.raw.Get(c.Context(), "/registry/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		t.Fatal(err)
	}
	revisions := map[int64]string{}
	for _, kv := range answer.Kvs {
		if other := revisions[kv.ModRevision]; other != "" {
			t.Errorf("%s and %s share revision %d", other, kv.Key, kv.ModRevision)
		}
		revisions[kv.ModRevision] = string(kv.Key)
	}
	if again := c.plan(shop); len(again.Objects) != 0 {
		t.Errorf("once more it would write %+v", again.Objects)
	}
}

// Owners are written before what they own, and a namespace before what is in it.
func TestOrder(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	var order []string
	for _, o := range c.plan(shop).Objects {
		order = append(order, o.Resource+"/"+o.Name)
	}
	if i := slices.Index(order, "ipaddresses/10.96.0.7"); order[i+1] != "services/web" {
		t.Errorf("the Service does not follow its IP: %q", order)
	}
	for _, pair := range [][2]string{
		{"namespaces/shop", "serviceaccounts/default"}, {"serviceaccounts/default", "secrets/encrypted"},
		{"deployments/web", "replicasets/web-1"}, {"namespaces/shop", "services/web"},
	} {
		if slices.Index(order, pair[0]) >= slices.Index(order, pair[1]) {
			t.Errorf("%s comes after %s: %q", pair[0], pair[1], order)
		}
	}
	if order[0] != "namespaces/shop" {
		t.Errorf("first comes %s", order[0])
	}
}

// interrupting is an etcd that interrupts its caller after a transaction.
type interrupting struct {
	past.Live
	interrupt func()
}

func (i interrupting) Create(ctx context.Context, kvs []etcd.KeyValue) (int64, error) {
	defer i.interrupt()
	return i.Live.Create(ctx, kvs)
}

// An undelete that was interrupted is completed by another one, and what exists stays as it is.
func TestInterrupted(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	for i := range 300 {
		path := fmt.Sprintf("configmaps/shop/c%03d", i)
		c.put(path, &corev1.ConfigMap{ObjectMeta: metaOf("shop", fmt.Sprintf("c%03d", i))})
		objects[path] = true
	}
	c.deleteShop(objects)
	plan := c.plan(shop)
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	if _, err := plan.writeToEtcd(ctx, interrupting{past.Live{Client: c.client}, cancel}, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("it was not interrupted: %v", err)
	}
	if now := len(c.now()); now < 100 || now > 250 {
		t.Fatalf("%d keys are there, want a part of them", now)
	}
	c.put("configmaps/shop/c299", &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "c299", UID: "somebody's"}})
	plan = c.plan(shop)
	c.run(plan)
	now := c.now()
	for path, back := range objects {
		if _, there := now[path]; there != back {
			t.Errorf("%s: there %t, want %t", path, there, back)
		}
	}
	if now["configmaps/shop/c299"] != c.stored["configmaps/shop/c299"] {
		t.Error("somebody's ConfigMap was overwritten")
	}
}

// A definition comes back with its custom resources in every namespace, and with what they own.
func TestDefinition(t *testing.T) {
	c := newCluster(t)
	definition := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "widgets.example.com")
	definition.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
	c.put("namespaces/a", &corev1.Namespace{ObjectMeta: metaOf("", "a")})
	c.put("namespaces/b", &corev1.Namespace{ObjectMeta: metaOf("", "b")})
	c.put("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", definition)
	c.put("example.com/widgets/a/one", custom("example.com/v1", "Widget", "a", "one"))
	c.put("example.com/widgets/b/two", custom("example.com/v1", "Widget", "b", "two"))
	c.put("example.com/widgets/b/old", custom("example.com/v1alpha1", "Widget", "b", "old"))
	c.put("deployments/a/one", &appsv1.Deployment{ObjectMeta: metaOf("a", "one-d", owned("Widget", "example.com/widgets/a/one"))})
	c.put("configmaps/a/unrelated", &corev1.ConfigMap{ObjectMeta: metaOf("a", "unrelated")})
	c.delete("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", "example.com/widgets/a/one", "example.com/widgets/b/two",
		"example.com/widgets/b/old", "deployments/a/one", "configmaps/a/unrelated")
	plan := c.plan(NewTarget("/registry", "apiextensions.k8s.io", registry.Object{Resource: "customresourcedefinitions", Name: "widgets.example.com"}))
	c.run(plan)
	now := c.now()
	for path, back := range map[string]bool{
		"apiextensions.k8s.io/customresourcedefinitions/widgets.example.com": true, "example.com/widgets/a/one": true, "example.com/widgets/b/two": true,
		"example.com/widgets/b/old": false, "deployments/a/one": true, "configmaps/a/unrelated": false,
	} {
		if _, there := now[path]; there != back {
			t.Errorf("%s: there %t, want %t", path, there, back)
		}
	}
	if len(plan.Left) != 1 || !strings.Contains(plan.Left[0].Reason.String(), "version v1alpha1") {
		t.Errorf("left out: %+v", plan.Left)
	}
}

func custom(version, kind, namespace, name string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": version, "kind": kind}}
	object.SetNamespace(namespace)
	object.SetName(name)
	return object
}

// Objects that would do harm, or be deleted again immediately, are left out with a reason.
func TestLeft(t *testing.T) {
	web := NewTarget("/registry", "apps", registry.Object{Resource: "replicasets", Namespace: "shop", Name: "web"})
	claim := NewTarget("/registry", "", registry.Object{Resource: "persistentvolumeclaims", Namespace: "shop", Name: "data"})
	bound := &corev1.PersistentVolumeClaim{ObjectMeta: metaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
	volume := func(claim types.UID, deleted bool) *corev1.PersistentVolume {
		v := &corev1.PersistentVolume{ObjectMeta: metaOf("", "disk"), Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{UID: claim}}}
		if deleted {
			v.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		}
		return v
	}
	disk := NewTarget("/registry", "", registry.Object{Resource: "persistentvolumes", Name: "disk"})
	claimed := func(policy corev1.PersistentVolumeReclaimPolicy) *corev1.PersistentVolume {
		v := volume("persistentvolumeclaims/shop/data", false)
		v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name, v.Spec.PersistentVolumeReclaimPolicy = "shop", "data", policy
		return v
	}
	slice := NewTarget("/registry", "discovery.k8s.io", registry.Object{Resource: "endpointslices", Namespace: "shop", Name: "own"})
	role := NewTarget("/registry", "rbac.authorization.k8s.io", registry.Object{Resource: "clusterroles", Name: "r"})
	service := func(namespace, name, ip string, port int32) *corev1.Service {
		return &corev1.Service{ObjectMeta: metaOf(namespace, name), Spec: corev1.ServiceSpec{ClusterIPs: []string{ip}, Ports: []corev1.ServicePort{{NodePort: port}}}}
	}
	front := NewTarget("/registry", "", registry.Object{Resource: "services", Namespace: "shop", Name: "front"})
	secret := NewTarget("/registry", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	token := &corev1.Secret{ObjectMeta: metaOf("shop", "s")}
	token.Annotations = map[string]string{corev1.ServiceAccountNameKey: "robot", corev1.ServiceAccountUIDKey: "serviceaccounts/shop/robot"}
	for name, test := range map[string]struct {
		target Target
		before func(c *cluster)
		after  func(c *cluster) // runs after the deletion
		reason string           // empty: it comes back
	}{
		"an owner that is there": {web, func(c *cluster) {
			c.put("deployments/shop/owner", &appsv1.Deployment{ObjectMeta: metaOf("shop", "owner")})
			c.put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", "web", owned("Deployment", "deployments/shop/owner"))})
		}, nil, ""},
		"an owner that is gone": {web, func(c *cluster) {
			c.put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", "web", owned("Deployment", "deployments/shop/web"))})
		}, nil, "its owner, Deployment web, no longer exists"},
		"an owner that was made again": {web, func(c *cluster) {
			c.put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: metaOf("shop", "web", owned("Deployment", "deployments/shop/owner"))})
		}, func(c *cluster) {
			c.put("deployments/shop/owner", &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "owner", UID: "new"}})
		}, "its owner, Deployment owner, no longer exists"},
		"a claim and its released volume": {claim, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound)
			c.put("persistentvolumes/disk", volume("persistentvolumeclaims/shop/data", false))
		}, nil, ""},
		"a claim whose volume is gone": {claim, func(c *cluster) { c.put("persistentvolumeclaims/shop/data", bound) }, nil, "its volume disk no longer exists"},
		"a claim whose volume is going": {claim, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound)
			c.put("persistentvolumes/disk", volume("persistentvolumeclaims/shop/data", true))
		}, nil, "its volume disk is being deleted"},
		"a claim whose volume was given away": {claim, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound)
			c.put("persistentvolumes/disk", volume("another", false))
		}, nil, "its volume disk belongs to another claim"},
		"a claim whose volume waits for a new one": {claim, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound)
			waiting := volume("", false)
			waiting.Spec.ClaimRef.Namespace, waiting.Spec.ClaimRef.Name = "shop", "data"
			c.put("persistentvolumes/disk", waiting)
		}, nil, "its volume disk waits for a new claim"},
		"a volume whose disk would be deleted": {disk, func(c *cluster) { c.put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimDelete)) },
			nil, "its claim shop/data no longer exists"},
		"a volume that was released": {disk, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound) // which came back
			released := claimed(corev1.PersistentVolumeReclaimDelete)
			released.Status.Phase = corev1.VolumeReleased
			c.put("persistentvolumes/disk", released)
		}, nil, "it was released with the reclaim policy Delete"},
		"a volume that is retained": {disk, func(c *cluster) { c.put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimRetain)) }, nil, ""},
		"a volume and its claim": {disk, func(c *cluster) {
			c.put("persistentvolumeclaims/shop/data", bound)
			c.put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimDelete))
		}, nil, ""},
		"somebody's own EndpointSlice": {slice, func(c *cluster) {
			own := &discoveryv1.EndpointSlice{ObjectMeta: metaOf("shop", "own")}
			own.Labels = map[string]string{discoveryv1.LabelManagedBy: "staff"}
			c.put("endpointslices/shop/own", own)
		}, nil, ""},
		"a value that can't be read": {secret, func(c *cluster) { c.putValue("secrets/shop/s", "{") }, nil, "its value can't be read"},
		"a key that no other ClusterRole is encrypted by": {role, func(c *cluster) {
			c.putValue("clusterroles/r", "k8s:enc:aescbc:v1:key1:x")
			c.putValue("clusterroles/other", "k8s:enc:aescbc:v1:key2:y")
		}, nil, `it is encrypted by "k8s:enc:aescbc:v1:key1"`},
		"an encrypted Pod, which may have a controller": {NewTarget("/registry", "", registry.Object{Resource: "pods", Namespace: "shop", Name: "p"}),
			func(c *cluster) { c.putValue("pods/shop/p", "k8s:enc:aescbc:v1:key1:x") }, nil, "it is encrypted"},
		"an IP that is taken": {front, func(c *cluster) { c.put("services/specs/shop/front", service("shop", "front", "10.96.0.9", 0)) },
			func(c *cluster) { c.put("services/specs/other/x", service("other", "x", "10.96.0.9", 0)) }, "its IP 10.96.0.9 belongs to Service other/x"},
		"a node port that is taken": {front, func(c *cluster) { c.put("services/specs/shop/front", service("shop", "front", "10.96.0.9", 30080)) },
			func(c *cluster) { c.put("services/specs/other/x", service("other", "x", "10.96.0.8", 30080)) }, "its node port 30080 belongs to Service other/x"},
		"services without IPs": {front, func(c *cluster) { c.put("services/specs/shop/front", service("shop", "front", "None", 0)) },
			func(c *cluster) { c.put("services/specs/other/x", service("other", "x", "None", 0)) }, ""},
		"a token of an account that is there": {secret, func(c *cluster) {
			c.put("serviceaccounts/shop/robot", &corev1.ServiceAccount{ObjectMeta: metaOf("shop", "robot")})
			c.put("secrets/shop/s", token)
		}, nil, ""},
		"a token of another account": {secret, func(c *cluster) {
			c.put("serviceaccounts/shop/robot", &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "robot", UID: "new"}})
			c.put("secrets/shop/s", token)
		}, nil, "its ServiceAccount robot is another one now"},
		"a key that others are encrypted by": {secret, func(c *cluster) {
			c.putValue("secrets/shop/s", "k8s:enc:aescbc:v1:key1:x")
			c.putValue("secrets/other/s", "k8s:enc:aescbc:v1:key1:y")
		}, nil, ""},
		"a key that nothing else is encrypted by": {secret, func(c *cluster) {
			c.putValue("secrets/shop/s", "k8s:enc:aescbc:v1:key1:x")
			c.putValue("secrets/other/s", "k8s:enc:aescbc:v1:key2:y")
		}, nil, `it is encrypted by "k8s:enc:aescbc:v1:key1"`},
		"no key, though others have one": {secret, func(c *cluster) {
			c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")})
			c.putValue("secrets/other/s", "k8s:enc:aescbc:v1:key1:y")
		}, nil, "it is not encrypted, and all other secrets are"},
		"no key, as one of the others": {secret, func(c *cluster) {
			c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")})
			c.putValue("secrets/a/s", "k8s:enc:aescbc:v1:key1:y")
			c.put("secrets/other/s", &corev1.Secret{ObjectMeta: metaOf("other", "s")})
		}, nil, ""},
		"a namespace that is gone": {secret, func(c *cluster) { c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")}) },
			func(c *cluster) { c.delete("namespaces/shop") }, "namespace shop does not exist"},
		"a name that exists again": {secret, func(c *cluster) { c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")}) },
			func(c *cluster) {
				c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s", UID: "another"}})
			}, "it exists again"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
			test.before(c)
			path := registry.Key("", test.target.Group, test.target.Object)[1:]
			c.delete(path)
			if test.after != nil {
				test.after(c)
			}
			plan := c.plan(test.target)
			left := slices.Concat(plan.Left, plan.NewUID)
			switch {
			case test.reason == "" && (len(plan.Objects) != 1 || len(left) != 0):
				t.Errorf("it stays out: %+v", left)
			case test.reason != "" && (len(plan.Objects) != 0 || len(left) != 1):
				t.Errorf("%v come back, and %v stay deleted", plan.Objects, left)
			case test.reason != "" && !strings.HasPrefix(left[0].Reason.String(), test.reason):
				t.Errorf("got %d objects, and left out: %+v", len(plan.Objects), left)
			}
		})
	}
}

// A claim comes back though Kubernetes has begun to delete its disk, because that may save the disk. The plan says so.
func TestReleasedVolume(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("persistentvolumeclaims/shop/data", &corev1.PersistentVolumeClaim{
		ObjectMeta: metaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"},
	})
	for policy, risk := range map[corev1.PersistentVolumeReclaimPolicy]bool{corev1.PersistentVolumeReclaimRetain: false, corev1.PersistentVolumeReclaimDelete: true} {
		c.put("persistentvolumes/disk", &corev1.PersistentVolume{
			ObjectMeta: metaOf("", "disk"),
			Spec:       corev1.PersistentVolumeSpec{PersistentVolumeReclaimPolicy: policy, ClaimRef: &corev1.ObjectReference{UID: "persistentvolumeclaims/shop/data"}},
			Status:     corev1.PersistentVolumeStatus{Phase: corev1.VolumeReleased},
		})
		c.delete("persistentvolumeclaims/shop/data")
		plan := c.plan(NewTarget("/registry", "", registry.Object{Resource: "persistentvolumeclaims", Namespace: "shop", Name: "data"}))
		if len(plan.Objects) != 1 || strings.Contains(plan.Objects[0].Risk, "its data may be gone") != risk {
			t.Errorf("%s: %+v", policy, plan)
		}
	}
}

// The garbage collector's memory is filled with owners that never existed, and nothing is left of it.
func TestForget(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	client := fake.NewClientset().CoreV1()
	ended := make(chan error, 1)
	go func() {
		garbage, err := forgetOwners(t.Context(), client)
		if err == nil {
			err = garbage.Wait(t.Context())
		}
		ended <- err
	}()
	var made *corev1.ConfigMapList
	for made == nil || len(made.Items) == 0 {
		var err error
		if made, err = client.ConfigMaps("kube-system").List(t.Context(), metav1.ListOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	owners := map[types.UID]bool{}
	for _, owner := range made.Items[0].OwnerReferences {
		owners[owner.UID] = true
	}
	select {
	case err := <-ended:
		t.Errorf("it did not wait: %v", err)
	case <-time.After(time.Second):
	}
	if err := client.ConfigMaps("kube-system").Delete(t.Context(), made.Items[0].Name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil || len(owners) != 500 {
		t.Errorf("%d owners, %v", len(owners), err)
	}
}

// When a controller recreates a Pod, the Pod's dependents are recreated too. Without an owner, an old dependent would
// stay forever or get in the way of the new one.
func TestOwnedByRebuilt(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	definition := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "ciliumendpoints.cilium.io")
	definition.Object["status"] = map[string]any{"storedVersions": []any{"v2"}}
	c.put("apiextensions.k8s.io/customresourcedefinitions/ciliumendpoints.cilium.io", definition)
	endpoint := custom("cilium.io/v2", "CiliumEndpoint", "shop", "web-1-a")
	endpoint.SetOwnerReferences([]metav1.OwnerReference{owned("Pod", "pods/shop/web-1-a")})
	c.put("cilium.io/ciliumendpoints/shop/web-1-a", endpoint)
	objects["cilium.io/ciliumendpoints/shop/web-1-a"] = false
	c.deleteShop(objects)
	plan := c.plan(shop)
	isEndpoint := func(left Left) bool { return left.Kind == "CiliumEndpoint" }
	if !slices.ContainsFunc(plan.Rebuilt, isEndpoint) || slices.ContainsFunc(plan.NewUID, isEndpoint) {
		t.Errorf("made again: %+v; by the API server: %+v", plan.Rebuilt, plan.NewUID)
	}
}

// A namespace that had an owner comes back with its owner, and with everything in it.
func TestOwnedNamespace(t *testing.T) {
	c := newCluster(t)
	c.put("clusterroles/tenant", &rbacv1.ClusterRole{ObjectMeta: metaOf("", "tenant")})
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop", owned("ClusterRole", "clusterroles/tenant"))})
	c.put("configmaps/shop/settings", &corev1.ConfigMap{ObjectMeta: metaOf("shop", "settings")})
	c.delete("clusterroles/tenant", "configmaps/shop/settings", "namespaces/shop")
	plan := c.plan(NewTarget("/registry", "rbac.authorization.k8s.io", registry.Object{Resource: "clusterroles", Name: "tenant"}))
	if len(plan.Objects) != 3 || plan.Objects[1].Resource != "namespaces" {
		t.Errorf("the namespace is not the second of %+v", plan.Objects)
	}
	c.run(plan)
	if diff := cmp.Diff(c.stored, c.now()); diff != "" {
		t.Errorf("(-before +now)\n%s", diff)
	}
}

// API servers may keep their keys under any prefix.
func TestOtherPrefix(t *testing.T) {
	c := newCluster(t)
	c.put("k8s/namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("k8s/secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")})
	c.delete("k8s/secrets/shop/s", "k8s/namespaces/shop")
	c.put("k8s/namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "new"}})
	secret := NewTarget("/registry/k8s", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	if plan := c.plan(secret); len(plan.Objects) != 1 || secret.Name != "s" {
		t.Errorf("of %+v %d come back", secret, len(plan.Objects))
	}
}

// There is no way to tell when the deletion of an encrypted definition began, so nothing is guessed.
func TestEncryptedDefinition(t *testing.T) {
	c := newCluster(t)
	c.putValue("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", "k8s:enc:aescbc:v1:key1:x")
	c.delete("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com")
	target := NewTarget("/registry", "apiextensions.k8s.io", registry.Object{Resource: "customresourcedefinitions", Name: "widgets.example.com"})
	if _, err := planFrom(c.Context(), past.Live{Client: c.client}, target, 0); !errors.Is(err, registry.ErrEncrypted) {
		t.Errorf("got %v", err)
	}
}

func TestNeverDeleted(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	if plan, err := planFrom(c.Context(), past.Live{Client: c.client}, shop, 0); !errors.Is(err, past.ErrNotDeleted) {
		t.Errorf("got %+v, %v", plan, err)
	}
}

// lossy loses the answers to the first writes.
type lossy struct {
	past.Live
	created, rewritten atomic.Bool
}

func (l *lossy) Create(ctx context.Context, kvs []etcd.KeyValue) (int64, error) {
	revision, err := l.Live.Create(ctx, kvs)
	if !l.created.Swap(true) {
		return 0, errors.New("the answer was lost")
	}
	return revision, err
}

func (l *lossy) Rewrite(ctx context.Context, kv etcd.KeyValue, revision int64) error {
	err := l.Live.Rewrite(ctx, kv, revision)
	if !l.rewritten.Swap(true) {
		return errors.New("the answer was lost")
	}
	return err
}

func TestLostAnswers(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	done, err := plan.writeToEtcd(c.Context(), &lossy{Live: past.Live{Client: c.client}}, nil)
	if err != nil || done.Written != len(plan.Objects) || len(done.Conflict) != 0 {
		t.Errorf("of %d: %+v, %v", len(plan.Objects), done, err)
	}
	if again := c.plan(shop); len(again.Objects) != 0 {
		t.Errorf("%d were not written once more", len(again.Objects))
	}
}

// silent is an etcd that accepts no writes for a while.
type silent struct {
	past.Live
	times int
}

func (s *silent) Create(ctx context.Context, kvs []etcd.KeyValue) (int64, error) {
	if s.times--; s.times >= 0 {
		return 0, errors.New("no leader")
	}
	return s.Live.Create(ctx, kvs)
}

// The plan may hold the only copy, so it outlives an etcd that is down.
func TestOutage(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	var said []string
	plan.say = func(text string) { said = append(said, text) }
	done, err := plan.writeToEtcd(c.Context(), &silent{past.Live{Client: c.client}, 6}, nil)
	if err != nil || done.Written != len(plan.Objects) || len(said) != 1 || !strings.HasPrefix(said[0], "no leader") {
		t.Errorf("of %d: %+v, %v, %q", len(plan.Objects), done, err, said)
	}
}

// A namespace that somebody deletes again after the plan was made stays deleted.
func TestDeletedAgain(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: &metav1.Time{Time: time.Now()}}})
	before := len(c.now())
	if _, err := plan.writeToEtcd(c.Context(), past.Live{Client: c.client}, nil); !errors.Is(err, ErrTerminating) || len(c.now()) != before {
		t.Errorf("%d keys were written, %v", len(c.now())-before, err)
	}
}

// The history of another cluster is not written into this one.
func TestOtherCluster(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/kube-system", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "theirs"}})
	c.deleteShop(c.shopObjects())
	c.put("namespaces/kube-system", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: "ours"}})
	plan := c.plan(shop)
	if _, err := plan.writeToEtcd(c.Context(), past.Live{Client: c.client}, nil); !plan.OtherCluster || !errors.Is(err, ErrOtherCluster) {
		t.Errorf("other %t, %v", plan.OtherCluster, err)
	}
}

// interrupted is an etcd whose current state can't be read at first.
type interrupted struct {
	past.Live
	asked atomic.Bool
}

func (i *interrupted) Range(ctx context.Context, span past.Span, revision int64) iter.Seq2[past.KeyValue, error] {
	if revision == 0 && !i.asked.Swap(true) {
		return func(yield func(past.KeyValue, error) bool) { yield(past.KeyValue{}, errors.New("no leader")) }
	}
	return i.Live.Range(ctx, span, revision)
}

// A namespace may be recreated as soon as it is gone, before anybody looks. Its old contents are only in memory, so an
// outage doesn't end the wait.
func TestAwaitNamespaceThatIsMadeAgain(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("secrets/shop/s", &corev1.Secret{ObjectMeta: metaOf("shop", "s")})
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: &metav1.Time{Time: time.Now()}}})
	ctx, cancel := context.WithTimeout(c.Context(), 30*time.Second)
	defer cancel()
	waited := c.hold(shop)
	waited.live = &interrupted{Live: past.Live{Client: c.client}}
	c.delete("secrets/shop/s", "namespaces/shop")
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "new"}})
	if err := waited.wait(ctx, waitOptions{Say: func(string) {}}); err != nil {
		t.Fatal(err)
	}
	plan, err := c.planAfter(waited)
	if err != nil || len(plan.Objects) != 1 || len(plan.Left) != 1 {
		t.Errorf("got %+v, %v", plan, err)
	}
}

// A namespace that is still being deleted comes back once the deletion ends, even if etcd has been compacted by then,
// and its volumes' disks are not destroyed in between.
func TestAwait(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	c.put("persistentvolumeclaims/shop/ours", &corev1.PersistentVolumeClaim{ObjectMeta: metaOf("shop", "ours")})
	objects["persistentvolumeclaims/shop/ours"] = true
	whole := c.stored["namespaces/shop"]
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", DeletionTimestamp: &metav1.Time{Time: time.Now()}}})
	c.delete("deployments/shop/web")
	claimed := func(name, namespace string, policy corev1.PersistentVolumeReclaimPolicy) *corev1.PersistentVolume {
		return &corev1.PersistentVolume{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       corev1.PersistentVolumeSpec{PersistentVolumeReclaimPolicy: policy, ClaimRef: &corev1.ObjectReference{Namespace: namespace, Name: name}},
			Status:     corev1.PersistentVolumeStatus{Phase: corev1.VolumeBound},
		}
	}
	api := fake.NewClientset(claimed("ours", "shop", corev1.PersistentVolumeReclaimDelete), claimed("going", "shop", corev1.PersistentVolumeReclaimDelete),
		claimed("other", "other", corev1.PersistentVolumeReclaimDelete), claimed("already-gone", "shop", corev1.PersistentVolumeReclaimDelete))
	api.PrependReactor("patch", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		_ = api.Tracker().Delete(a.GetResource(), "", "already-gone") // after it was listed
		return false, nil, nil
	})
	volumes := api.CoreV1().PersistentVolumes()
	policy := func(name string) corev1.PersistentVolumeReclaimPolicy {
		volume, err := volumes.Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return volume.Spec.PersistentVolumeReclaimPolicy
	}
	waiting := make(chan string, 1)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		<-waiting
		if got := policy("ours"); got != corev1.PersistentVolumeReclaimRetain {
			t.Errorf("while it is deleted its volume has the policy %s", got)
		}
		for path := range objects {
			c.delete(path)
		}
		head, err := c.raw.Put(c.Context(), "/x", "")
		if err != nil {
			t.Error(err)
			return
		}
		if _, err := c.raw.Compact(c.Context(), head.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
			t.Error(err)
		}
	}()
	hear := func(text string) { waiting <- text }
	wait := waitOptions{Volumes: volumes, Say: hear, Step: hear}
	waited := c.hold(shop)
	if err := waited.wait(c.Context(), wait); err != nil {
		t.Fatal(err)
	}
	<-ended
	plan, err := c.planAfter(waited)
	if err != nil {
		t.Fatal(err)
	}
	c.run(plan)
	if now := c.now(); now["namespaces/shop"] != whole || now["deployments/shop/web"] != c.stored["deployments/shop/web"] {
		t.Error("the namespace is not as it was")
	}
	if err := volumes.Delete(c.Context(), "going", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := waited.Release(c.Context()); err != nil || len(waited.Retained()) != 0 || policy("ours") != corev1.PersistentVolumeReclaimDelete || policy("other") != corev1.PersistentVolumeReclaimDelete {
		t.Errorf("the policies are not as before: %v, %v", waited.Retained(), err)
	}
}

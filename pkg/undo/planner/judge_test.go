package planner_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/plantest"
)

// Only what revert can bring back is named, or the advice would never end.
func TestNodeThatRegisteredAgain(t *testing.T) {
	c := plantest.NewCluster(t)
	node := func(uid, addresses string, taints ...string) *corev1.Node {
		n := &corev1.Node{ObjectMeta: plantest.MetaOf("", "a"), Spec: corev1.NodeSpec{PodCIDR: addresses, PodCIDRs: []string{addresses}}}
		n.UID = types.UID(uid)
		for _, key := range taints {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
		}
		return n
	}
	c.Put("minions/a", node("old", "10.0.1.0/24", "gpu", corev1.TaintNodeUnreachable))
	c.Delete("minions/a")
	for _, test := range []struct{ taints, want []string }{
		{[]string{corev1.TaintNodeNotReady}, []string{".spec.taints"}},
		{[]string{"gpu", corev1.TaintNodeNotReady}, nil},
	} {
		c.Put("minions/a", node("new", "10.0.2.0/24", test.taints...))
		plan := c.Plan(planner.NewTarget("/registry", "", registry.Object{Resource: "nodes", Name: "a"}))
		if len(plan.Left) != 1 || !slices.Equal(plan.Left[0].Differs, test.want) {
			t.Errorf("with the taints %q: got %+v, want %q", test.taints, plan.Left, test.want)
		}
	}
}

// A claim is written before its volume, which would be reclaimed without it.
func TestClaimBeforeVolume(t *testing.T) {
	c := plantest.NewCluster(t)
	c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	c.Put("priorityclasses/owner", &corev1.ConfigMap{ObjectMeta: plantest.MetaOf("", "owner")}) // any cluster-scoped owner
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: plantest.MetaOf("shop", "data", plantest.Owned("PriorityClass", "priorityclasses/owner")),
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "a"},
	}
	volume := &corev1.PersistentVolume{ObjectMeta: plantest.MetaOf("", "a", plantest.Owned("PriorityClass", "priorityclasses/owner"))}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data", UID: "persistentvolumeclaims/shop/data"}
	volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	c.Put("persistentvolumeclaims/shop/data", claim)
	c.Put("persistentvolumes/a", volume)
	c.Delete("priorityclasses/owner", "persistentvolumeclaims/shop/data", "persistentvolumes/a")
	var order []string
	for _, o := range c.Plan(planner.NewTarget("/registry", "scheduling.k8s.io", registry.Object{Resource: "priorityclasses", Name: "owner"})).Objects {
		order = append(order, o.Resource)
	}
	if want := []string{"priorityclasses", "persistentvolumeclaims", "persistentvolumes"}; !slices.Equal(order, want) {
		t.Errorf("got %q, want %q", order, want)
	}
}

// A finished Job that has a time to live would be deleted as soon as it is back.
func TestExpiredJob(t *testing.T) {
	c := plantest.NewCluster(t)
	c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	ttl := int32(600)
	job := func(name string, ttl *int32, ended time.Duration) {
		t.Helper()
		condition := batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(time.Now().Add(-ended))}
		c.Put("jobs/shop/"+name, &batchv1.Job{
			ObjectMeta: plantest.MetaOf("shop", name), Spec: batchv1.JobSpec{TTLSecondsAfterFinished: ttl},
			Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{condition}},
		})
	}
	job("expired", &ttl, time.Hour)
	job("young", &ttl, time.Minute)
	job("kept", nil, time.Hour)
	c.DeleteShop(map[string]bool{"jobs/shop/expired": true, "jobs/shop/young": true, "jobs/shop/kept": true})
	if plan := c.Plan(plantest.Shop); len(plan.Left) != 1 || plan.Left[0].Name != "expired" || len(plan.Objects) != 3 {
		t.Errorf("got %+v", plan)
	}
}

// A value whose key API servers no longer have is created again if it can be decrypted.
func TestRotatedKey(t *testing.T) {
	c := plantest.NewCluster(t)
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	c.PutValue("secrets/other/s", "k8s:enc:aesgcm:v1:key2:x")
	c.PutValue("secrets/shop/s", string(registrytest.Encrypted(t, "/registry/secrets/shop/s",
		registrytest.Stored(t, &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")}))))
	c.Delete("secrets/shop/s")
	secret := planner.NewTarget("/registry", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	plan, err := plantest.PlanFrom(t.Context(), past.Decrypt(past.Live{Client: c.Client}, keys), secret, 0)
	if err != nil || len(plan.Objects) != 0 || len(plan.NewUID) != 1 {
		t.Errorf("got %+v, %v", plan, err)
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
			c := plantest.NewCluster(t)
			c.Put("namespaces/a", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "a")})
			c.Put("namespaces/b", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "b")})
			definition := plantest.Custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "widgets.example.com")
			definition.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
			definition.Object["spec"] = map[string]any{"versions": []any{
				map[string]any{"name": "v1", "served": true}, map[string]any{"name": "v2", "served": true}, map[string]any{"name": "v3", "served": false},
			}}
			c.Put("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", definition)
			for path, owner := range test.objects {
				part := strings.Split(path, "/")
				object := plantest.Custom("example.com/v1", "Widget", "", part[len(part)-1])
				if part[0] == "configmaps" {
					object.SetAPIVersion("v1")
					object.SetKind("ConfigMap")
				}
				if owner != nil {
					object.SetOwnerReferences([]metav1.OwnerReference{*owner})
				}
				object.SetUID(types.UID(path))
				c.Put(path, object)
			}
			c.Delete("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com")
			c.Delete(slices.Collect(maps.Keys(test.objects))...)
			plan := c.Plan(planner.NewTarget("/registry", "apiextensions.k8s.io", registry.Object{Resource: "customresourcedefinitions", Name: "widgets.example.com"}))
			if plan.Checked != test.want || len(plan.Objects) != len(test.objects)+1 {
				t.Errorf("of %d objects %d are checked, want %d", len(plan.Objects), plan.Checked, test.want)
			}
		})
	}
}

// Owners are written before what they own, and a namespace before what is in it.
func TestOrder(t *testing.T) {
	c := plantest.NewCluster(t)
	c.DeleteShop(c.ShopObjects())
	var order []string
	for _, o := range c.Plan(plantest.Shop).Objects {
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

// Objects that would do harm, or be deleted again immediately, are left out with a reason.
func TestLeft(t *testing.T) {
	web := planner.NewTarget("/registry", "apps", registry.Object{Resource: "replicasets", Namespace: "shop", Name: "web"})
	claim := planner.NewTarget("/registry", "", registry.Object{Resource: "persistentvolumeclaims", Namespace: "shop", Name: "data"})
	bound := &corev1.PersistentVolumeClaim{ObjectMeta: plantest.MetaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
	volume := func(claim types.UID, deleted bool) *corev1.PersistentVolume {
		v := &corev1.PersistentVolume{ObjectMeta: plantest.MetaOf("", "disk"), Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{UID: claim}}}
		if deleted {
			v.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		}
		return v
	}
	disk := planner.NewTarget("/registry", "", registry.Object{Resource: "persistentvolumes", Name: "disk"})
	claimed := func(policy corev1.PersistentVolumeReclaimPolicy) *corev1.PersistentVolume {
		v := volume("persistentvolumeclaims/shop/data", false)
		v.Spec.ClaimRef.Namespace, v.Spec.ClaimRef.Name, v.Spec.PersistentVolumeReclaimPolicy = "shop", "data", policy
		return v
	}
	slice := planner.NewTarget("/registry", "discovery.k8s.io", registry.Object{Resource: "endpointslices", Namespace: "shop", Name: "own"})
	role := planner.NewTarget("/registry", "rbac.authorization.k8s.io", registry.Object{Resource: "clusterroles", Name: "r"})
	service := func(namespace, name, ip string, port int32) *corev1.Service {
		return &corev1.Service{
			ObjectMeta: plantest.MetaOf(namespace, name), Spec: corev1.ServiceSpec{ClusterIPs: []string{ip}, Ports: []corev1.ServicePort{{NodePort: port}}},
		}
	}
	node := func(name string) *corev1.Node {
		return &corev1.Node{ObjectMeta: plantest.MetaOf("", name), Spec: corev1.NodeSpec{PodCIDRs: []string{"10.244.0.0/24"}}}
	}
	front := planner.NewTarget("/registry", "", registry.Object{Resource: "services", Namespace: "shop", Name: "front"})
	secret := planner.NewTarget("/registry", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	token := &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")}
	token.Annotations = map[string]string{corev1.ServiceAccountNameKey: "robot", corev1.ServiceAccountUIDKey: "serviceaccounts/shop/robot"}
	for name, test := range map[string]struct {
		target planner.Target
		before func(c *plantest.Cluster)
		after  func(c *plantest.Cluster) // runs after the deletion
		reason string                    // empty: it comes back
	}{
		"an owner that is there": {web, func(c *plantest.Cluster) {
			c.Put("deployments/shop/owner", &appsv1.Deployment{ObjectMeta: plantest.MetaOf("shop", "owner")})
			c.Put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: plantest.MetaOf("shop", "web", plantest.Owned("Deployment", "deployments/shop/owner"))})
		}, nil, ""},
		"an owner that is gone": {web, func(c *plantest.Cluster) {
			c.Put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: plantest.MetaOf("shop", "web", plantest.Owned("Deployment", "deployments/shop/web"))})
		}, nil, "its owner, Deployment web, no longer exists"},
		"an owner that was made again": {web, func(c *plantest.Cluster) {
			c.Put("replicasets/shop/web", &appsv1.ReplicaSet{ObjectMeta: plantest.MetaOf("shop", "web", plantest.Owned("Deployment", "deployments/shop/owner"))})
		}, func(c *plantest.Cluster) {
			c.Put("deployments/shop/owner", &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "owner", UID: "new"}})
		}, "its owner, Deployment owner, no longer exists"},
		"a claim and its released volume": {claim, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound)
			c.Put("persistentvolumes/disk", volume("persistentvolumeclaims/shop/data", false))
		}, nil, ""},
		"a claim whose volume is gone": {
			claim, func(c *plantest.Cluster) { c.Put("persistentvolumeclaims/shop/data", bound) }, nil, "its volume disk no longer exists",
		},
		"a claim whose volume is going": {claim, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound)
			c.Put("persistentvolumes/disk", volume("persistentvolumeclaims/shop/data", true))
		}, nil, "its volume disk is being deleted"},
		"a claim whose volume was given away": {claim, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound)
			c.Put("persistentvolumes/disk", volume("another", false))
		}, nil, "its volume disk belongs to another claim"},
		"a claim whose volume waits for a new one": {claim, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound)
			waiting := volume("", false)
			waiting.Spec.ClaimRef.Namespace, waiting.Spec.ClaimRef.Name = "shop", "data"
			c.Put("persistentvolumes/disk", waiting)
		}, nil, "its volume disk waits for a new claim"},
		"a volume whose disk would be deleted": {disk, func(c *plantest.Cluster) {
			c.Put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimDelete))
		},
			nil, "its claim shop/data no longer exists"},
		"a volume that was released": {disk, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound) // which came back
			released := claimed(corev1.PersistentVolumeReclaimDelete)
			released.Status.Phase = corev1.VolumeReleased
			c.Put("persistentvolumes/disk", released)
		}, nil, "it was released with the reclaim policy Delete"},
		"a volume that is retained": {disk, func(c *plantest.Cluster) {
			c.Put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimRetain))
		}, nil, ""},
		"a volume and its claim": {disk, func(c *plantest.Cluster) {
			c.Put("persistentvolumeclaims/shop/data", bound)
			c.Put("persistentvolumes/disk", claimed(corev1.PersistentVolumeReclaimDelete))
		}, nil, ""},
		"somebody's own EndpointSlice": {slice, func(c *plantest.Cluster) {
			own := &discoveryv1.EndpointSlice{ObjectMeta: plantest.MetaOf("shop", "own")}
			own.Labels = map[string]string{discoveryv1.LabelManagedBy: "staff"}
			c.Put("endpointslices/shop/own", own)
		}, nil, ""},
		"a value that can't be read": {secret, func(c *plantest.Cluster) { c.PutValue("secrets/shop/s", "{") }, nil, "its value can't be read"},
		"a key that no other ClusterRole is encrypted by": {role, func(c *plantest.Cluster) {
			c.PutValue("clusterroles/r", "k8s:enc:aescbc:v1:key1:x")
			c.PutValue("clusterroles/other", "k8s:enc:aescbc:v1:key2:y")
		}, nil, `it is encrypted by "k8s:enc:aescbc:v1:key1"`},
		"an encrypted Pod, which may have a controller": {planner.NewTarget("/registry", "", registry.Object{Resource: "pods", Namespace: "shop", Name: "p"}),
			func(c *plantest.Cluster) { c.PutValue("pods/shop/p", "k8s:enc:aescbc:v1:key1:x") }, nil, "it is encrypted"},
		"an IP that is taken": {front, func(c *plantest.Cluster) {
			c.Put("services/specs/shop/front", service("shop", "front", "10.96.0.9", 0))
		},
			func(c *plantest.Cluster) { c.Put("services/specs/other/x", service("other", "x", "10.96.0.9", 0)) }, "its IP 10.96.0.9 belongs to Service other/x"},
		"a node port that is taken": {front, func(c *plantest.Cluster) {
			c.Put("services/specs/shop/front", service("shop", "front", "10.96.0.9", 30080))
		},
			func(c *plantest.Cluster) { c.Put("services/specs/other/x", service("other", "x", "10.96.0.8", 30080)) }, "its node port 30080 belongs to Service other/x"},
		"a range of Pod addresses that is taken": {planner.NewTarget("/registry", "", registry.Object{Resource: "nodes", Name: "a"}),
			func(c *plantest.Cluster) { c.Put("minions/a", node("a")) }, func(c *plantest.Cluster) { c.Put("minions/b", node("b")) },
			"its range of Pod addresses 10.244.0.0/24 belongs to Node b"},
		"services without IPs": {front, func(c *plantest.Cluster) { c.Put("services/specs/shop/front", service("shop", "front", "None", 0)) },
			func(c *plantest.Cluster) { c.Put("services/specs/other/x", service("other", "x", "None", 0)) }, ""},
		"a token of an account that is there": {secret, func(c *plantest.Cluster) {
			c.Put("serviceaccounts/shop/robot", &corev1.ServiceAccount{ObjectMeta: plantest.MetaOf("shop", "robot")})
			c.Put("secrets/shop/s", token)
		}, nil, ""},
		"a token of another account": {secret, func(c *plantest.Cluster) {
			c.Put("serviceaccounts/shop/robot", &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: "robot", UID: "new"}})
			c.Put("secrets/shop/s", token)
		}, nil, "its ServiceAccount robot is another one now"},
		"a key that others are encrypted by": {secret, func(c *plantest.Cluster) {
			c.PutValue("secrets/shop/s", "k8s:enc:aescbc:v1:key1:x")
			c.PutValue("secrets/other/s", "k8s:enc:aescbc:v1:key1:y")
		}, nil, ""},
		"a key that nothing else is encrypted by": {secret, func(c *plantest.Cluster) {
			c.PutValue("secrets/shop/s", "k8s:enc:aescbc:v1:key1:x")
			c.PutValue("secrets/other/s", "k8s:enc:aescbc:v1:key2:y")
		}, nil, `it is encrypted by "k8s:enc:aescbc:v1:key1"`},
		"no key, though others have one": {secret, func(c *plantest.Cluster) {
			c.Put("secrets/shop/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")})
			c.PutValue("secrets/other/s", "k8s:enc:aescbc:v1:key1:y")
		}, nil, "it is not encrypted, and all other secrets are"},
		"no key, as one of the others": {secret, func(c *plantest.Cluster) {
			c.Put("secrets/shop/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")})
			c.PutValue("secrets/a/s", "k8s:enc:aescbc:v1:key1:y")
			c.Put("secrets/other/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("other", "s")})
		}, nil, ""},
		"a namespace that is gone": {secret, func(c *plantest.Cluster) {
			c.Put("secrets/shop/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")})
		},
			func(c *plantest.Cluster) { c.Delete("namespaces/shop") }, "namespace shop does not exist"},
		"a name that exists again": {secret, func(c *plantest.Cluster) {
			c.Put("secrets/shop/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")})
		},
			func(c *plantest.Cluster) {
				c.Put("secrets/shop/s", &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "s", UID: "another"}})
			}, "it exists again"},
	} {
		t.Run(name, func(t *testing.T) {
			c := plantest.NewCluster(t)
			c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
			test.before(c)
			path := registry.Key("", test.target.Group, test.target.Object)[1:]
			c.Delete(path)
			if test.after != nil {
				test.after(c)
			}
			plan := c.Plan(test.target)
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
	c := plantest.NewCluster(t)
	c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	c.Put("persistentvolumeclaims/shop/data", &corev1.PersistentVolumeClaim{
		ObjectMeta: plantest.MetaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"},
	})
	risks := map[corev1.PersistentVolumeReclaimPolicy]bool{corev1.PersistentVolumeReclaimRetain: false, corev1.PersistentVolumeReclaimDelete: true}
	for policy, risk := range risks {
		c.Put("persistentvolumes/disk", &corev1.PersistentVolume{
			ObjectMeta: plantest.MetaOf("", "disk"),
			Spec:       corev1.PersistentVolumeSpec{PersistentVolumeReclaimPolicy: policy, ClaimRef: &corev1.ObjectReference{UID: "persistentvolumeclaims/shop/data"}},
			Status:     corev1.PersistentVolumeStatus{Phase: corev1.VolumeReleased},
		})
		c.Delete("persistentvolumeclaims/shop/data")
		plan := c.Plan(planner.NewTarget("/registry", "", registry.Object{Resource: "persistentvolumeclaims", Namespace: "shop", Name: "data"}))
		if len(plan.Objects) != 1 || strings.Contains(plan.Objects[0].Risk, "its data may be gone") != risk {
			t.Errorf("%s: %+v", policy, plan)
		}
	}
}

// When a controller recreates a Pod, the Pod's dependents are recreated too. Without an owner, an old dependent would
// stay forever or get in the way of the new one.
func TestOwnedByRebuilt(t *testing.T) {
	c := plantest.NewCluster(t)
	objects := c.ShopObjects()
	definition := plantest.Custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "ciliumendpoints.cilium.io")
	definition.Object["status"] = map[string]any{"storedVersions": []any{"v2"}}
	c.Put("apiextensions.k8s.io/customresourcedefinitions/ciliumendpoints.cilium.io", definition)
	endpoint := plantest.Custom("cilium.io/v2", "CiliumEndpoint", "shop", "web-1-a")
	endpoint.SetOwnerReferences([]metav1.OwnerReference{plantest.Owned("Pod", "pods/shop/web-1-a")})
	c.Put("cilium.io/ciliumendpoints/shop/web-1-a", endpoint)
	objects["cilium.io/ciliumendpoints/shop/web-1-a"] = false
	c.DeleteShop(objects)
	plan := c.Plan(plantest.Shop)
	isEndpoint := func(left planner.Left) bool { return left.Kind == "CiliumEndpoint" }
	if !slices.ContainsFunc(plan.Rebuilt, isEndpoint) || slices.ContainsFunc(plan.NewUID, isEndpoint) {
		t.Errorf("made again: %+v; by the API server: %+v", plan.Rebuilt, plan.NewUID)
	}
}

// API servers may keep their keys under any prefix.
func TestOtherPrefix(t *testing.T) {
	c := plantest.NewCluster(t)
	c.Put("k8s/namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	c.Put("k8s/secrets/shop/s", &corev1.Secret{ObjectMeta: plantest.MetaOf("shop", "s")})
	c.Delete("k8s/secrets/shop/s", "k8s/namespaces/shop")
	c.Put("k8s/namespaces/shop", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "new"}})
	secret := planner.NewTarget("/registry/k8s", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	if plan := c.Plan(secret); len(plan.Objects) != 1 || secret.Name != "s" {
		t.Errorf("of %+v %d come back", secret, len(plan.Objects))
	}
}

func TestNeverDeleted(t *testing.T) {
	c := plantest.NewCluster(t)
	c.Put("namespaces/shop", &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})
	if plan, err := plantest.PlanFrom(c.Context(), past.Live{Client: c.Client}, plantest.Shop, 0); !errors.Is(err, past.ErrNotDeleted) {
		t.Errorf("got %+v, %v", plan, err)
	}
}

// On OpenShift a namespace comes back without what a second API server had in it, and the plan says so.
func TestOpenShift(t *testing.T) {
	c := plantest.NewCluster(t)
	const route = "/openshift.io/routes/shop/web"
	etcdtest.Put(t, c.Raw, "/kubernetes.io/namespaces/shop", string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: plantest.MetaOf("", "shop")})))
	etcdtest.Put(t, c.Raw, "/openshift.io/routes/other/web", "x")
	etcdtest.Put(t, c.Raw, route, "x")
	for _, key := range []string{"/kubernetes.io/namespaces/shop", route, "/openshift.io/routes/other/web"} {
		if _, err := c.Raw.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	etcdtest.Put(t, c.Raw, "/kubernetes.io/namespaces/other", "x")
	plan := c.Plan(planner.NewTarget("/kubernetes.io", "", registry.Object{Resource: "namespaces", Name: "shop"}))
	if len(plan.Objects) != 1 || len(plan.Left) != 1 || plan.Left[0].String() != "routes shop/web" {
		t.Errorf("%v come back, %v stay deleted", plan.Objects, plan.Left)
	}
}

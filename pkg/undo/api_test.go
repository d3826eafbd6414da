package undo

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/scheme"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// served has the types of an API server.
type served struct{ *apimeta.DefaultRESTMapper }

func (served) Reset() {}

// createCopies sends objects to an API server that gets no time to change its mind.
func createCopies(t *testing.T, api API, objects []Object) (Outcome, error) {
	c := newCopier(api, &Plan{}, func(progress) {})
	err := c.send(WithLimits(t.Context(), Limits{Passing: time.Nanosecond, Noticed: time.Nanosecond}), objects)
	return c.outcome(), err
}

// A webhook without a server behind it refuses some objects, and the others are created.
func TestCreateRefused(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("configmaps/shop/a", &corev1.ConfigMap{ObjectMeta: metaOf("shop", "a")})
	c.put("secrets/shop/b", &corev1.Secret{ObjectMeta: metaOf("shop", "b")})
	c.deleteShop(map[string]bool{"configmaps/shop/a": true, "secrets/shop/b": true})
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}, apimeta.RESTScopeNamespace)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Secret"}, apimeta.RESTScopeNamespace)
	client := fake.NewSimpleDynamicClient(scheme.Scheme)
	client.PrependReactor("create", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewInternalError(errors.New("failed calling webhook"))
	})
	done, err := createCopies(t, API{Client: client, Mapper: served{mapper}}, c.plan(shop).Objects)
	if err != nil || done.Written != 2 || len(done.Conflict) != 1 {
		t.Fatalf("got %+v, %v", done, err)
	}
	if why := done.Conflict[0].Reason.String(); !strings.Contains(why, "failed calling webhook") {
		t.Error(why)
	}
}

// A dry run tries the objects whose namespace exists, and reports those that are refused.
func TestRehearse(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("configmaps/shop/a", &corev1.ConfigMap{ObjectMeta: metaOf("shop", "a")})
	c.put("secrets/shop/b", &corev1.Secret{ObjectMeta: metaOf("shop", "b")})
	c.deleteShop(map[string]bool{"configmaps/shop/a": true, "secrets/shop/b": true})
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}, apimeta.RESTScopeNamespace)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Secret"}, apimeta.RESTScopeNamespace)
	client := fake.NewSimpleDynamicClient(scheme.Scheme)
	client.PrependReactor("create", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewInternalError(errors.New("failed calling webhook"))
	})
	api := API{Client: client, Mapper: served{mapper}}

	plan := c.plan(shop)
	refused, err := api.rehearsePlan(t.Context(), plan)
	if err != nil || len(refused) != 0 || len(plan.Notes) != 1 || len(plan.Notes[0].Objects) != 2 {
		t.Errorf("without the namespace: %+v, %+v, %v", refused, plan.Notes, err)
	}
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	plan = c.plan(shop)
	refused, err = api.rehearsePlan(t.Context(), plan)
	if err != nil || len(refused) != 1 || refused[0].Name != "a" || len(plan.Notes) != 1 || !strings.Contains(plan.Notes[0].Text, "failed calling webhook") {
		t.Errorf("with the namespace: %+v, %+v, %v", refused, plan.Notes, err)
	}
	for _, action := range client.Actions() {
		if create, ok := action.(clienttesting.CreateActionImpl); !ok || len(create.CreateOptions.DryRun) == 0 {
			t.Errorf("this is no dry run: %+v", action)
		}
	}
}

// An etcd that was found through an API server may belong to another cluster, as a tenant's does.
func TestOwns(t *testing.T) {
	c := newCluster(t)
	system := func(uid types.UID) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system", UID: uid}}
	}
	api := API{Client: fake.NewSimpleDynamicClient(scheme.Scheme, system("ours"))}
	for uid, want := range map[types.UID]error{"ours": nil, "theirs": ErrOtherCluster} {
		c.put("namespaces/kube-system", system(uid))
		if err := api.checkSource(t.Context(), past.Live{Client: c.client}, shop, 0); !errors.Is(err, want) {
			t.Errorf("%s: %v", uid, err)
		}
	}
}

// anything serves every type.
type anything struct{ apimeta.ResettableRESTMapper }

func (anything) ResourceFor(r schema.GroupVersionResource) (schema.GroupVersionResource, error) {
	return r, nil
}

// late is an API server that serves a new type only after it has been asked several times.
type late struct {
	served
	again func()
}

func (l late) Reset() { l.again() }

// Custom resources are written when every API server serves them: their definition first, even if it has an owner.
func TestServed(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/a", &corev1.Namespace{ObjectMeta: metaOf("", "a")})
	composite := custom("apiextensions.crossplane.io/v1", "CompositeResourceDefinition", "", "widgets")
	c.put("apiextensions.crossplane.io/compositeresourcedefinitions/widgets", composite)
	definition := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "widgets.example.com")
	definition.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
	definition.SetOwnerReferences([]metav1.OwnerReference{owned("CompositeResourceDefinition", "apiextensions.crossplane.io/compositeresourcedefinitions/widgets")})
	const its = "apiextensions.k8s.io/customresourcedefinitions/"
	parent := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "compositeresourcedefinitions.apiextensions.crossplane.io")
	parent.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
	c.put(its+parent.GetName(), parent)
	c.put(its+"widgets.example.com", definition)
	c.put("example.com/widgets/a/one", custom("example.com/v1", "Widget", "a", "one"))
	c.delete("apiextensions.crossplane.io/compositeresourcedefinitions/widgets", "example.com/widgets/a/one", its+"widgets.example.com")

	types := apimeta.NewDefaultRESTMapper(nil)
	asked := 0
	slow := late{served{types}, func() {
		now, err := c.raw.Get(t.Context(), "/registry/", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			t.Error(err)
			return
		}
		var keys []string
		for _, kv := range now.Kvs {
			keys = append(keys, strings.TrimPrefix(string(kv.Key), "/registry/"))
		}
		if !slices.Contains(keys, its+"widgets.example.com") || slices.Contains(keys, "example.com/widgets/a/one") {
			t.Errorf("while it is not served there are %q", keys)
		}
		if asked++; asked == 3 {
			types.Add(schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Widget"}, apimeta.RESTScopeNamespace)
		}
	}}
	plan := c.plan(NewTarget("/registry", "apiextensions.crossplane.io", registry.Object{Resource: "compositeresourcedefinitions", Name: "widgets"}))
	done, err := plan.writeToEtcd(t.Context(), past.Live{Client: c.client}, Servers{"a": anything{}, "b": slow})
	if err != nil || done.Written != 3 || asked != 3 {
		t.Errorf("asked %d times: %+v, %v", asked, done, err)
	}
}

// A claim that is created again binds to the volume of the old one, and an object of a type that is gone does
// not keep the others from coming back.
func TestCreateAnew(t *testing.T) {
	c := newCluster(t)
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
	claim.Annotations = map[string]string{"pv.kubernetes.io/bind-completed": "yes", "pv.kubernetes.io/bound-by-controller": "yes", "mine": "yes"}
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	definition := custom("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "widgets.example.com")
	definition.Object["status"] = map[string]any{"storedVersions": []any{"v1"}}
	c.put("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", definition)
	c.put("example.com/widgets/shop/w", custom("example.com/v1", "Widget", "shop", "w"))
	c.put("persistentvolumeclaims/shop/data", claim)
	volume := &corev1.PersistentVolume{ObjectMeta: metaOf("", "disk")}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data", UID: "persistentvolumeclaims/shop/data"}
	c.put("persistentvolumes/disk", volume)
	c.deleteShop(map[string]bool{"persistentvolumeclaims/shop/data": true, "example.com/widgets/shop/w": true})

	mapper := apimeta.NewDefaultRESTMapper(nil)
	for kind, scope := range map[string]apimeta.RESTScope{"Namespace": apimeta.RESTScopeRoot, "PersistentVolume": apimeta.RESTScopeRoot, "PersistentVolumeClaim": apimeta.RESTScopeNamespace} {
		mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: kind}, scope)
	}
	client := fake.NewSimpleDynamicClient(scheme.Scheme, volume)
	done, err := createCopies(t, API{Client: client, Mapper: served{mapper}}, c.plan(shop).Objects)
	if err != nil || done.Written != 2 || len(done.Conflict) != 1 || done.Conflict[0].Kind != "Widget" {
		t.Fatalf("got %+v, %v", done, err)
	}
	get := func(resource, namespace, name string) *unstructured.Unstructured {
		t.Helper()
		object, err := client.Resource(schema.GroupVersionResource{Version: "v1", Resource: resource}).Namespace(namespace).Get(t.Context(), name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return object
	}
	if got := get("persistentvolumeclaims", "shop", "data"); len(got.GetAnnotations()) != 1 || got.GetUID() != "" {
		t.Errorf("the claim still says that it is bound: %v", got.Object)
	}
	if uid, _, _ := unstructured.NestedString(get("persistentvolumes", "", "disk").Object, "spec", "claimRef", "uid"); uid != "" {
		t.Errorf("the volume waits for the old claim %s", uid)
	}
}

// Fields that an API server or a controller set on the original object are not copied.
func TestCreatedClean(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	labels := map[string]string{"app": "web", "controller-uid": "old", "batch.kubernetes.io/controller-uid": "old"}
	job := &batchv1.Job{ObjectMeta: metaOf("shop", "runs"), Spec: batchv1.JobSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}}}
	job.Labels, job.Spec.Template.Labels = labels, labels
	c.put("jobs/shop/runs", job)
	c.put("jobs/shop/done", &batchv1.Job{
		ObjectMeta: metaOf("shop", "done"),
		Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobComplete,
			Status: corev1.ConditionTrue}}},
	})
	c.put("services/specs/shop/web", &corev1.Service{ObjectMeta: metaOf("shop", "web"), Spec: corev1.ServiceSpec{
		ClusterIP: "10.96.0.7", ClusterIPs: []string{"10.96.0.7"}, HealthCheckNodePort: 30081, Ports: []corev1.ServicePort{{Port: 80, NodePort: 30080}},
	}})
	token := &corev1.Secret{ObjectMeta: metaOf("shop", "token"), Type: corev1.SecretTypeServiceAccountToken, Data: map[string][]byte{"token": []byte("old")}}
	token.Annotations = map[string]string{corev1.ServiceAccountNameKey: "robot", corev1.ServiceAccountUIDKey: "serviceaccounts/shop/robot"}
	c.put("serviceaccounts/shop/robot", &corev1.ServiceAccount{ObjectMeta: metaOf("shop", "robot")})
	c.put("secrets/shop/token", token)
	c.deleteShop(map[string]bool{"jobs/shop/runs": true, "jobs/shop/done": true, "services/specs/shop/web": true, "serviceaccounts/shop/robot": true, "secrets/shop/token": true})

	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	for _, kind := range []string{"Service", "ServiceAccount", "Secret"} {
		mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: kind}, apimeta.RESTScopeNamespace)
	}
	mapper.Add(schema.GroupVersionKind{Group: "batch", Version: "v1", Kind: "Job"}, apimeta.RESTScopeNamespace)
	client := fake.NewSimpleDynamicClient(scheme.Scheme)
	var refused []string // the tries of the Service with its address or its ports
	client.PrependReactor("create", "services", func(action clienttesting.Action) (bool, runtime.Object, error) {
		text, err := json.Marshal(action.(clienttesting.CreateAction).GetObject())
		if !strings.Contains(string(text), "3008") {
			return false, nil, nil
		}
		refused = append(refused, string(text))
		return true, nil, errors.Join(err, apierrors.NewInvalid(schema.GroupKind{Kind: "Service"}, "web", nil))
	})
	done, err := createCopies(t, API{Client: client, Mapper: served{mapper}}, c.plan(shop).Objects)
	if len(refused) == 0 || !strings.Contains(refused[0], "10.96.0.7") {
		t.Errorf("the Service doesn't ask for its address and its port: %s", refused)
	}
	if err != nil || done.Written != 5 || len(done.Conflict) != 1 || done.Conflict[0].Name != "done" {
		t.Errorf("got %+v, %v", done, err)
	}
	for _, action := range client.Actions() {
		create, ok := action.(clienttesting.CreateAction)
		if !ok {
			continue
		}
		text, err := json.Marshal(create.GetObject())
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(refused, string(text)) {
			continue
		}
		for _, old := range []string{`"old"`, "b2xk", "10.96.0.7", "3008", `"uid"`, "serviceaccounts/shop/robot"} {
			if strings.Contains(string(text), old) {
				t.Errorf("%s is in %s", old, text)
			}
		}
	}
}

// A claim that names no volume would get an empty one, before its own is back.
func TestClaimKeepsVolumeThatComesBackWithIt(t *testing.T) {
	target := Several("/registry/", nil)
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metaOf("shop", "data"), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}}
	var objects []Object
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "PersistentVolumeClaim"}, apimeta.RESTScopeNamespace)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "PersistentVolume"}, apimeta.RESTScopeRoot)
	for _, kv := range []past.KeyValue{
		{Key: "/registry/persistentvolumeclaims/shop/data", Value: registrytest.Stored(t, claim)},
		{Key: "/registry/persistentvolumes/disk", Value: registrytest.Stored(t, &corev1.PersistentVolume{ObjectMeta: metaOf("", "disk")})},
	} {
		objects = append(objects, *target.lostObject(past.Lost{KeyValue: kv}))
	}
	for count, want := range map[int]string{1: "", 2: "disk"} {
		client := fake.NewSimpleDynamicClient(scheme.Scheme)
		if done, err := createCopies(t, API{Client: client, Mapper: served{mapper}}, objects[:count]); err != nil || done.Written != count {
			t.Fatalf("got %+v, %v", done, err)
		}
		made, err := client.Resource(corev1.SchemeGroupVersion.WithResource(claimType)).Namespace("shop").Get(t.Context(), "data", metav1.GetOptions{})
		if err != nil || claimedVolume(made) != want {
			t.Errorf("got %v, %v; want a claim for the volume %q", made, err, want)
		}
	}
}

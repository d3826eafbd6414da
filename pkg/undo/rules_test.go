package undo

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/fake"
	metadatafake "k8s.io/client-go/metadata/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
)

// The plan can still run if etcd is compacted while the user reviews it.
func TestForgottenMeanwhile(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	answer, err := c.raw.Put(t.Context(), "/x", "")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.raw.Compact(t.Context(), answer.Header.Revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}
	if done := c.run(plan); done.Written != len(plan.Objects) || c.now()["deployments/shop/web"] != c.stored["deployments/shop/web"] {
		t.Errorf("of %d objects: %+v", len(plan.Objects), done)
	}
}

// recording is an etcd that takes only so many keys at once, and remembers them.
type recording struct {
	past.Live
	most    int
	created [][]string
}

func (r *recording) Create(ctx context.Context, kvs []etcd.KeyValue) (int64, error) {
	if len(kvs) > r.most {
		return 0, etcd.ErrTooLarge
	}
	var keys []string
	for _, kv := range kvs {
		keys = append(keys, strings.TrimPrefix(kv.Key, "/registry/"))
	}
	r.created = append(r.created, keys)
	return r.Live.Create(ctx, kvs)
}

// Objects that controllers create in a new namespace are written together with it, however many other objects there
// are. Large objects, and an etcd that takes fewer operations than others, get more transactions.
func TestTransactions(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	for i := range 200 {
		path := fmt.Sprintf("serviceaccounts/shop/a%03d", i)
		c.put(path, &corev1.ServiceAccount{ObjectMeta: metaOf("shop", path[len("serviceaccounts/shop/"):])})
		objects[path] = true
	}
	for i := range 3 {
		path := fmt.Sprintf("configmaps/shop/large%d", i)
		c.put(path, &corev1.ConfigMap{ObjectMeta: metaOf("shop", path[len("configmaps/shop/"):]), Data: map[string]string{"a": strings.Repeat("a", 900<<10)}})
		objects[path] = true
	}
	c.deleteShop(objects)
	client := &recording{Live: past.Live{Client: c.client}, most: 50}
	plan := c.plan(shop)
	done, err := plan.writeToEtcd(t.Context(), client, nil)
	if err != nil || done.Written != len(plan.Objects) {
		t.Fatalf("of %d: %+v, %v", len(plan.Objects), done, err)
	}
	for _, path := range []string{"namespaces/shop", "serviceaccounts/shop/default", "configmaps/shop/kube-root-ca.crt"} {
		if !slices.Contains(client.created[0], path) {
			t.Errorf("%s is not in the first transaction", path)
		}
	}
}

// A claim is written before its volume, which would be reclaimed without it.
func TestClaimBeforeVolume(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("priorityclasses/owner", &corev1.ConfigMap{ObjectMeta: metaOf("", "owner")}) // any cluster-scoped owner
	claim := &corev1.PersistentVolumeClaim{
		ObjectMeta: metaOf("shop", "data", owned("PriorityClass", "priorityclasses/owner")), Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "a"},
	}
	volume := &corev1.PersistentVolume{ObjectMeta: metaOf("", "a", owned("PriorityClass", "priorityclasses/owner"))}
	volume.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "shop", Name: "data", UID: "persistentvolumeclaims/shop/data"}
	volume.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	c.put("persistentvolumeclaims/shop/data", claim)
	c.put("persistentvolumes/a", volume)
	c.delete("priorityclasses/owner", "persistentvolumeclaims/shop/data", "persistentvolumes/a")
	var order []string
	for _, o := range c.plan(NewTarget("/registry", "scheduling.k8s.io", registry.Object{Resource: "priorityclasses", Name: "owner"})).Objects {
		order = append(order, o.Resource)
	}
	if want := []string{"priorityclasses", "persistentvolumeclaims", "persistentvolumes"}; !slices.Equal(order, want) {
		t.Errorf("got %q, want %q", order, want)
	}
}

// If a Service's IP is taken between planning and confirmation, only that Service is skipped.
func TestAddressTakenMeanwhile(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	c.put("ipaddresses/10.96.0.7", &networkingv1.IPAddress{ObjectMeta: metav1.ObjectMeta{Name: "10.96.0.7", UID: "another's"}})
	done := c.run(plan)
	now := c.now()
	if now["services/specs/shop/web"] != "" || now["services/specs/shop/external"] == "" || done.Written != len(plan.Objects)-2 || len(done.Conflict) != 2 {
		t.Errorf("got %+v", done)
	}
	if now["ipaddresses/10.96.0.7"] != c.stored["ipaddresses/10.96.0.7"] {
		t.Error("the other Service lost its address")
	}
}

// A node port may be reassigned, or a claim deleted, between planning and confirmation. A second Service on the port
// would get its traffic, and without its claim the volume would lose its disk.
func TestHarmfulMeanwhile(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	c.put("persistentvolumeclaims/other/data", &corev1.PersistentVolumeClaim{ObjectMeta: metaOf("other", "data")})
	disk := &corev1.PersistentVolume{ObjectMeta: metaOf("", "disk")}
	disk.Spec.ClaimRef = &corev1.ObjectReference{Namespace: "other", Name: "data", UID: "persistentvolumeclaims/other/data"}
	disk.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimDelete
	c.put("persistentvolumes/disk", disk)
	c.delete("persistentvolumes/disk")
	plan, volume := c.plan(shop), c.plan(NewTarget("/registry", "", registry.Object{Resource: "persistentvolumes", Name: "disk"}))
	c.put("services/specs/other/x", &corev1.Service{ObjectMeta: metaOf("other", "x"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{NodePort: 30080}}}})
	c.delete("persistentvolumeclaims/other/data")
	for path, done := range map[string]Outcome{"services/specs/shop/web": c.run(plan), "persistentvolumes/disk": c.run(volume)} {
		if c.now()[path] != "" || len(done.Conflict) != 1 || done.Conflict[0].Reason.Code == 0 {
			t.Errorf("%s: %+v", path, done)
		}
	}
	if c.now()["ipaddresses/10.96.0.7"] != "" {
		t.Error("an IP address without its Service is back")
	}
}

// meddled is an etcd in which something happens after the first transaction.
type meddled struct {
	past.Live
	then func()
}

func (m *meddled) Create(ctx context.Context, kvs []etcd.KeyValue) (int64, error) {
	revision, err := m.Live.Create(ctx, kvs)
	m.then()
	m.then = func() {}
	return revision, err
}

// Nothing more is written into a namespace that somebody deletes while it is coming back.
func TestDeletedMeanwhile(t *testing.T) {
	c := newCluster(t)
	objects := c.shopObjects()
	for i := range 200 {
		path := fmt.Sprintf("configmaps/shop/c%03d", i)
		c.put(path, &corev1.ConfigMap{ObjectMeta: metaOf("shop", path[len("configmaps/shop/"):])})
		objects[path] = true
	}
	c.deleteShop(objects)
	done, err := c.plan(shop).writeToEtcd(t.Context(), &meddled{past.Live{Client: c.client}, func() { c.delete("namespaces/shop") }}, nil)
	if err == nil || done.Written > 128 {
		t.Errorf("got %+v, %v", done, err)
	}
}

// No other Service gets the node port of a restored Service, in whatever form API servers store their values.
func TestPortStaysTaken(t *testing.T) {
	for name, test := range map[string]struct{ before, after string }{
		"protobuf":  {string(registrytest.Stored(t, &corev1.RangeAllocation{Range: "30000-32767", Data: []byte{1}})), "AQAAAAAAAAAAAAE="}, // 30000 belongs to another Service
		"JSON":      {`{"kind": "RangeAllocation", "apiVersion": "v1", "range": "30000-32767", "data": "AQ=="}`, "AQAAAAAAAAAAAAE="},      // bits 80 and 0
		"encrypted": {"k8s:enc:aescbc:v1:key1:x", ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.putValue("ranges/servicenodeports", test.before)
			c.deleteShop(c.shopObjects())
			c.run(c.plan(shop)) // with 30080
			now := c.now()["ranges/servicenodeports"]
			if test.after == "" {
				if now != test.before {
					t.Errorf("it is %q now", now)
				}
				return
			}
			object, err := registry.Decode([]byte(now))
			if err != nil {
				t.Fatal(err)
			}
			if got := object.Object["data"]; got != test.after {
				t.Errorf("got %v, want %v", got, test.after)
			}
		})
	}
}

// The plan says what starts again, what was deleted outside of the cluster, and who will refuse requests.
func TestNotes(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("configmaps/shop/owner", &corev1.ConfigMap{ObjectMeta: metaOf("shop", "owner")})
	belongs := func(name string, finalizers ...string) metav1.ObjectMeta {
		its := metaOf("shop", name, owned("ConfigMap", "configmaps/shop/owner"))
		its.Finalizers = finalizers
		return its
	}
	c.put("jobs/shop/runs", &batchv1.Job{ObjectMeta: belongs("runs")})
	c.put("jobs/shop/done", &batchv1.Job{ObjectMeta: belongs("done"), Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{{Type: batchv1.JobComplete, Status: corev1.ConditionTrue}}}})
	c.put("cronjobs/shop/nightly", &batchv1.CronJob{ObjectMeta: belongs("nightly")})
	c.put("secrets/shop/a", &corev1.Secret{ObjectMeta: belongs("a", "example.com/bucket", "kubernetes.io/pvc-protection")})
	c.put("secrets/shop/b", &corev1.Secret{ObjectMeta: belongs("b", "example.com/bucket")})
	c.put("services/specs/shop/front", &corev1.Service{ObjectMeta: belongs("front", "service.kubernetes.io/load-balancer-cleanup"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}})
	webhook := func(service string, policy admissionv1.FailurePolicyType) admissionv1.ValidatingWebhook {
		return admissionv1.ValidatingWebhook{FailurePolicy: &policy, ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: "shop", Name: service}}}
	}
	c.put("validatingwebhookconfigurations/checks", &admissionv1.ValidatingWebhookConfiguration{ObjectMeta: belongs("checks"),
		Webhooks: []admissionv1.ValidatingWebhook{webhook("front", admissionv1.Fail), webhook("gone", admissionv1.Fail), webhook("optional", admissionv1.Ignore)}})
	gone := map[string]any{"namespace": "shop", "name": "gone"}
	server := custom("apiregistration.k8s.io/v1", "APIService", "", "v1.example.com")
	server.Object["spec"] = map[string]any{"service": gone}
	definition := custom("apiextensions.k8s.io/v1beta1", "CustomResourceDefinition", "", "widgets.example.com") // as Kubernetes stores it
	definition.Object["spec"] = map[string]any{"conversion": map[string]any{"strategy": "Webhook", "webhookClientConfig": map[string]any{"service": gone}}}
	for path, object := range map[string]*unstructured.Unstructured{
		"apiregistration.k8s.io/apiservices/v1.example.com": server, "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com": definition,
	} {
		object.SetOwnerReferences([]metav1.OwnerReference{owned("ConfigMap", "configmaps/shop/owner")})
		c.put(path, object)
	}
	c.delete("configmaps/shop/owner", "apiregistration.k8s.io/apiservices/v1.example.com", "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com",
		"jobs/shop/runs", "jobs/shop/done", "cronjobs/shop/nightly", "secrets/shop/a", "secrets/shop/b", "services/specs/shop/front", "validatingwebhookconfigurations/checks")

	got := map[string]string{}
	for _, note := range c.plan(NewTarget("/registry", "", registry.Object{Resource: "configmaps", Namespace: "shop", Name: "owner"})).Notes {
		var names []string
		for _, o := range note.Objects {
			names = append(names, o.Name)
		}
		got[strings.Join(names, ",")] = note.Text
	}
	want := map[string]string{
		"runs": "was running", "nightly": "may start at once", "a,b": "what the finalizer example.com/bucket deleted", "front": "gets a new load balancer",
		"checks": "its Service shop/gone does not exist, so the API server refuses", "v1.example.com": "its Service shop/gone does not exist, so no namespace",
		"widgets.example.com": "its Service shop/gone does not exist, so its custom resources",
	}
	for names, text := range want {
		if !strings.HasPrefix(got[names], text) {
			t.Errorf("%s: %q, want %q", names, got[names], text)
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %q", got)
	}
}

// A finished Job that has a time to live would be deleted as soon as it is back.
func TestExpiredJob(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	ttl := int32(600)
	job := func(name string, ttl *int32, ended time.Duration) {
		t.Helper()
		condition := batchv1.JobCondition{Type: batchv1.JobComplete, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(time.Now().Add(-ended))}
		c.put("jobs/shop/"+name, &batchv1.Job{
			ObjectMeta: metaOf("shop", name), Spec: batchv1.JobSpec{TTLSecondsAfterFinished: ttl},
			Status: batchv1.JobStatus{Conditions: []batchv1.JobCondition{condition}},
		})
	}
	job("expired", &ttl, time.Hour)
	job("young", &ttl, time.Minute)
	job("kept", nil, time.Hour)
	c.deleteShop(map[string]bool{"jobs/shop/expired": true, "jobs/shop/young": true, "jobs/shop/kept": true})
	if plan := c.plan(shop); len(plan.Left) != 1 || plan.Left[0].Name != "expired" || len(plan.Objects) != 3 {
		t.Errorf("got %+v", plan)
	}
}

// Objects that users delete after an undelete stay deleted, with their dependents. Objects that the garbage collector
// deleted although their owner exists come back.
func TestOnlyCollected(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	plan := c.plan(shop)
	c.run(plan)
	c.delete("replicasets/shop/web-1", "configmaps/shop/kube-root-ca.crt", "services/specs/shop/web", "ipaddresses/10.96.0.7")
	for _, want := range []int{1, 0} {
		again, err := planFrom(t.Context(), past.Live{Client: c.client}, shop, plan.Revision)
		if err != nil {
			t.Fatal(err)
		}
		if again.keepOnlyCollected(); len(again.Objects) != want || want == 1 && again.Objects[0].Name != "web-1" {
			t.Errorf("got %+v, want %d", again.Objects, want)
		}
		c.delete("deployments/shop/web")
	}
}

type countingMapper struct {
	apimeta.RESTMapper
	asked int
}

func (m *countingMapper) ResourceFor(r schema.GroupVersionResource) (schema.GroupVersionResource, error) {
	m.asked++
	return m.RESTMapper.ResourceFor(r)
}

// Objects that the API server doesn't show afterwards are reported.
func TestMissing(t *testing.T) {
	c := newCluster(t)
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.put("secrets/shop/a", &corev1.Secret{ObjectMeta: metaOf("shop", "a")})
	c.put("secrets/shop/b", &corev1.Secret{ObjectMeta: metaOf("shop", "b")})
	c.deleteShop(map[string]bool{"secrets/shop/a": true, "secrets/shop/b": true})
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Secret"}, apimeta.RESTScopeNamespace)
	scheme := metadatafake.NewTestScheme()
	if err := metav1.AddMetaToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	shown := func(kind, namespace, name string) runtime.Object {
		return &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: kind}, ObjectMeta: metaOf(namespace, name)}
	}
	client := metadatafake.NewSimpleMetadataClient(scheme, shown("Namespace", "", "shop"), shown("Secret", "shop", "b"))
	counted := &countingMapper{RESTMapper: mapper}
	missing, err := c.plan(shop).missingOnServer(t.Context(), client, counted)
	if counted.asked != 2 {
		t.Errorf("2 types were looked up %d times", counted.asked)
	}
	if err != nil || len(missing) != 1 || missing[0].Name != "a" {
		t.Errorf("got %+v, %v", missing, err)
	}
}

// Direct writes are in no audit log: an Event says who wrote, and what.
func TestRecord(t *testing.T) {
	c := newCluster(t)
	c.deleteShop(c.shopObjects())
	client := fake.NewClientset()
	c.plan(shop).recordEvent(t.Context(), client.CoreV1(), nil)
	list, err := client.CoreV1().Events("default").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(list.Items) != 1 || list.Items[0].InvolvedObject.Name != "shop" || list.Items[0].InvolvedObject.Kind != "Namespace" || list.Items[0].Source.Component != "kubectl-etcd" {
		t.Errorf("got %+v, %v", list, err)
	}
}

// If API servers encrypt everything, their keys make it possible to judge it. What is written back is what
// was stored, byte for byte.
func TestEncrypted(t *testing.T) {
	c := newCluster(t)
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	source := past.Decrypt(past.Live{Client: c.client}, keys)
	objects := c.shopObjects()
	for path, value := range c.now() { // as an API server with this configuration would
		c.putValue(path, string(registrytest.Encrypted(t, "/registry/"+path, []byte(value))))
	}
	c.putValue("namespaces/kube-system", string(registrytest.Encrypted(t, "/registry/namespaces/kube-system",
		registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metaOf("", "kube-system")}))))
	c.deleteShop(objects)
	plan, err := planFrom(t.Context(), source, shop, 0)
	if err != nil {
		t.Fatal(err)
	}
	client := struct {
		past.Source
		Writer
	}{source, past.Live{Client: c.client}}
	for range 2 { // and once more, as after an interruption
		if done, err := plan.writeToEtcd(t.Context(), client, nil); err != nil || len(done.Conflict) != 0 {
			t.Fatalf("got %+v, %v", done, err)
		}
	}
	now := c.now()
	for path, back := range objects {
		if value, there := now[path]; path != "secrets/shop/encrypted" && (there != back || back && value != c.stored[path]) {
			t.Errorf("%s: there %t, want %t", path, there, back)
		}
	}
}

// A value whose key API servers no longer have is created again if it can be decrypted.
func TestRotatedKey(t *testing.T) {
	c := newCluster(t)
	keys, err := registry.ParseKeys([]byte(registrytest.EncryptionConfig))
	if err != nil {
		t.Fatal(err)
	}
	c.put("namespaces/shop", &corev1.Namespace{ObjectMeta: metaOf("", "shop")})
	c.putValue("secrets/other/s", "k8s:enc:aesgcm:v1:key2:x")
	c.putValue("secrets/shop/s", string(registrytest.Encrypted(t, "/registry/secrets/shop/s",
		registrytest.Stored(t, &corev1.Secret{ObjectMeta: metaOf("shop", "s")}))))
	c.delete("secrets/shop/s")
	secret := NewTarget("/registry", "", registry.Object{Resource: "secrets", Namespace: "shop", Name: "s"})
	plan, err := planFrom(t.Context(), past.Decrypt(past.Live{Client: c.client}, keys), secret, 0)
	if err != nil || len(plan.Objects) != 0 || len(plan.NewUID) != 1 {
		t.Errorf("got %+v, %v", plan, err)
	}
}

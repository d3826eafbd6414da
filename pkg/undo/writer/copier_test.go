package writer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/plantest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

var copiedKinds = map[string]string{
	"Namespace": "v1", "ConfigMap": "v1", "Secret": "v1", "Service": "v1", "Deployment": "apps/v1", "ReplicaSet": "apps/v1", "StatefulSet": "apps/v1",
	"ControllerRevision": "apps/v1", "Widget": "example.com/v1", "ValidatingWebhookConfiguration": "admissionregistration.k8s.io/v1",
}

func isClusterWide(kind string) bool {
	return kind == "Namespace" || kind == "ValidatingWebhookConfiguration"
}

func CopiedTypes() plantest.Mapper {
	mapper := apimeta.NewDefaultRESTMapper(nil)
	for kind, version := range copiedKinds {
		scope := map[bool]apimeta.RESTScope{false: apimeta.RESTScopeNamespace, true: apimeta.RESTScopeRoot}[isClusterWide(kind)]
		mapper.Add(schema.FromAPIVersionAndKind(version, kind), scope)
	}
	return plantest.Mapper{DefaultRESTMapper: mapper}
}

// Thing returns an object of the namespace shop, such as "Secret/db", with that as its UID. The first owner is its controller.
func Thing(id string, owners ...string) *unstructured.Unstructured {
	kind, name, _ := strings.Cut(id, "/")
	object := plantest.Custom(copiedKinds[kind], kind, map[bool]string{false: "shop"}[isClusterWide(kind)], name)
	object.SetUID(types.UID(id))
	var references []metav1.OwnerReference
	for i, owner := range owners {
		kind, name, _ := strings.Cut(owner, "/")
		references = append(references, metav1.OwnerReference{APIVersion: copiedKinds[kind], Kind: kind, Name: name, UID: types.UID(owner), Controller: new(i == 0)})
	}
	object.SetOwnerReferences(references)
	return object
}

func ManagedBy(manager string) []metav1.ManagedFieldsEntry {
	return []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:data":{}}`)}}
}

func WithField(object *unstructured.Unstructured, field string, value any) *unstructured.Unstructured {
	object.Object[field] = value
	return object
}

func ResourceOf(object *unstructured.Unstructured) schema.GroupVersionResource {
	resource, _ := apimeta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return resource
}

func KeyOfThing(object *unstructured.Unstructured) string {
	resource := ResourceOf(object)
	return registry.Key("/registry/", resource.Group, registry.Object{Resource: resource.Resource, Namespace: object.GetNamespace(), Name: object.GetName()})
}

func deletedThings(t *testing.T, things ...*unstructured.Unstructured) (objects []planner.Object) {
	t.Helper()
	for _, object := range things {
		value, err := object.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, *plantest.Shop.LostObject(past.Lost{KeyValue: past.KeyValue{Key: KeyOfThing(object), Value: value}}))
	}
	return objects
}

// CopySite is an API server in memory, in which a copy gets its name as its UID. Widgets have a status subresource.
type CopySite struct {
	*fake.FakeDynamicClient
	t *testing.T
	// Refuse may return the answer to a request, such as "create db". lose may replace the answer to a creation that has worked.
	Refuse, lose func(request string) error
	// Stored gets each object that is created or updated.
	Stored  func(*unstructured.Unstructured)
	Created []string
	posts   int
	events  []EventKind
}

func NewCopySite(t *testing.T) *CopySite {
	lists := map[schema.GroupVersionResource]string{{Group: "discovery.k8s.io", Version: "v1", Resource: "endpointslices"}: "EndpointSliceList"}
	never := func(string) error { return nil }
	s := &CopySite{FakeDynamicClient: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists), t: t, Refuse: never, lose: never}
	s.Stored = func(*unstructured.Unstructured) {}
	s.PrependReactor("*", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		if named, ok := action.(interface{ GetName() string }); ok {
			err := s.Refuse(action.GetVerb() + " " + named.GetName())
			return err != nil, nil, err
		}
		create, ok := action.(clienttesting.CreateActionImpl)
		if update, ok := action.(clienttesting.UpdateActionImpl); ok {
			s.Stored(update.Object.(*unstructured.Unstructured))
		}
		if !ok || len(create.CreateOptions.DryRun) > 0 {
			return ok, create.Object, nil
		}
		s.posts++
		object := create.Object.(*unstructured.Unstructured).DeepCopy()
		if err := s.Refuse("create " + object.GetName()); err != nil {
			return true, nil, err
		}
		delete(object.Object, "status")
		object.SetUID(types.UID(object.GetName()))
		object.SetManagedFields(ManagedBy(FieldManager))
		if err := s.Tracker().Create(action.GetResource(), object, action.GetNamespace()); err != nil {
			return true, nil, err
		}
		s.Created = append(s.Created, object.GetName())
		s.Stored(object)
		return true, object, s.lose(object.GetName())
	})
	return s
}

// Put creates an object as another client does.
func (s *CopySite) Put(object *unstructured.Unstructured) {
	object.SetUID("another")
	if err := s.Tracker().Create(ResourceOf(object), object, object.GetNamespace()); err != nil {
		s.t.Error(err)
	}
}

func (s *CopySite) Get(id string) *unstructured.Unstructured {
	s.t.Helper()
	wanted := Thing(id)
	object, err := s.Tracker().Get(ResourceOf(wanted), wanted.GetNamespace(), wanted.GetName())
	if err != nil {
		s.t.Fatal(err)
	}
	return object.(*unstructured.Unstructured)
}

func (s *CopySite) api() API { return API{Client: s, Mapper: CopiedTypes(), WithoutEtcd: true} }

func (s *CopySite) copy(things ...*unstructured.Unstructured) *copier {
	s.t.Helper()
	plan := &planner.Plan{Objects: deletedThings(s.t, things...)}
	c := newCopier(s.api(), plan, func(e Event) {
		if e.Text == "" {
			s.events = append(s.events, e.Kind)
		}
	})
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Hour) // of a simulated clock
	defer cancel()
	if err := c.send(ctx, inCopyOrder(plan)); err != nil {
		s.t.Fatal(err)
	}
	return c
}

// wantOutcome checks how many objects were written, and the reasons of the others by their names.
func wantOutcome(t *testing.T, done Outcome, written int, want map[string]reason.Code) {
	t.Helper()
	wrong := slices.ContainsFunc(done.Conflict, func(left planner.Left) bool { return want[left.Name] != left.Reason.Code })
	if wrong || done.Written != written || len(done.Conflict) != len(want) {
		t.Errorf("%d were written, want %d", done.Written, written)
		for _, left := range done.Conflict {
			t.Errorf("%s: %s", left.Name, left.Reason)
		}
	}
}

// onCopySite runs a test with a simulated clock.
func onCopySite(t *testing.T, name string, test func(*testing.T, *CopySite)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, NewCopySite(t)) }) })
}

// Until answers requests that begin with start with an error, for some time.
func Until(end time.Duration, start string, err error) func(string) error {
	began := time.Now()
	return func(request string) error {
		if strings.HasPrefix(request, start) && time.Since(began) < end {
			return err
		}
		return nil
	}
}

const ForEver = 24 * time.Hour

var (
	errCut      = &url.Error{Op: "Post", Err: io.EOF}
	errElection = apierrors.NewInternalError(errors.New("etcdserver: leader changed"))
)

func manyThings(count int) (things []*unstructured.Unstructured) {
	for i := range count {
		things = append(things, Thing(fmt.Sprint("ConfigMap/item-", i)))
	}
	return things
}

func TestCopiesGoOnWhereTheyStopped(t *testing.T) {
	for name, failure := range map[string]error{"cut": errCut, "election": errElection, "overload": apierrors.NewTooManyRequests("", 0)} {
		onCopySite(t, name+" before each tenth write", func(t *testing.T, s *CopySite) {
			s.Refuse = func(string) error { return map[bool]error{true: failure}[s.posts%10 == 0] }
			wantOutcome(t, s.copy(manyThings(100)...).outcome(), 100, nil)
			if s.posts != 111 || s.Created[9] != "item-9" {
				t.Errorf("%d writes, in the order %v", s.posts, s.Created)
			}
		})
		onCopySite(t, name+" after each tenth write", func(t *testing.T, s *CopySite) {
			s.lose = func(string) error { return map[bool]error{true: failure}[s.posts%10 == 0] }
			wantOutcome(t, s.copy(manyThings(100)...).outcome(), 100, nil)
		})
	}
	onCopySite(t, "a long outage", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(10*time.Minute, "", errCut)
		wantOutcome(t, s.copy(manyThings(3)...).outcome(), 3, nil)
	})
	onCopySite(t, "one object breaks the connection", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(ForEver, "create item-1", errCut)
		wantOutcome(t, s.copy(manyThings(3)...).outcome(), 2, map[string]reason.Code{"item-1": reason.Refused})
	})
	onCopySite(t, "a type is broken", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(ForEver, "create item", errElection)
		if done := s.copy(append(manyThings(50), Thing("Secret/db"))...).outcome(); done.Written != 1 || done.Took > 30*time.Second {
			t.Errorf("%d were written in %s", done.Written, done.Took)
		}
	})
}

func TestDependentsWaitForTheirOwner(t *testing.T) {
	onCopySite(t, "the owner is refused", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(time.Minute, "create web", ErrForbidden)
		c := s.copy(Thing("Secret/below", "ConfigMap/owned"), Thing("ConfigMap/owned", "Deployment/web"), Thing("Deployment/web"), Thing("Secret/other"))
		wantOutcome(t, c.outcome(), 1, map[string]reason.Code{"web": reason.Refused, "owned": reason.NeedsMissing, "below": reason.NeedsMissing})
		time.Sleep(time.Minute)
		if err := c.sendAgain(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantOutcome(t, c.outcome(), 4, nil)
		for id, owner := range map[string]types.UID{"Secret/below": "owned", "ConfigMap/owned": "web"} {
			if owners := s.Get(id).GetOwnerReferences(); len(owners) != 1 || owners[0].UID != owner {
				t.Errorf("%s has the owners %v", id, owners)
			}
		}
	})
	onCopySite(t, "the namespace is refused", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(ForEver, "create shop", ErrForbidden)
		wantOutcome(t, s.copy(Thing("Namespace/shop"), Thing("Secret/db")).outcome(), 0, map[string]reason.Code{"shop": reason.Refused, "db": reason.NeedsMissing})
	})
	onCopySite(t, "they own each other", func(t *testing.T, s *CopySite) {
		wantOutcome(t, s.copy(Thing("Secret/a", "Secret/b"), Thing("Secret/b", "Secret/a")).outcome(), 2, nil)
	})
	onCopySite(t, "admission needs a later object", func(t *testing.T, s *CopySite) {
		s.Refuse = func(request string) error {
			return map[bool]error{true: ErrForbidden}[request == "create first" && len(s.Created) == 0]
		}
		wantOutcome(t, s.copy(Thing("Secret/first"), Thing("Secret/second")).outcome(), 2, nil)
	})
}

func TestTheClusterDecidesAboutARefusedObject(t *testing.T) {
	onCopySite(t, "its controller makes it", func(t *testing.T, s *CopySite) {
		s.Refuse = Until(ForEver, "create db-", ErrForbidden)
		time.AfterFunc(4*time.Second, func() { s.Put(Thing("ControllerRevision/db-2", "StatefulSet/db")) })
		c := s.copy(Thing("StatefulSet/db"), Thing("ControllerRevision/db-1", "StatefulSet/db"), Thing("ControllerRevision/db-2", "StatefulSet/db"))
		wantOutcome(t, c.outcome(), 1, map[string]reason.Code{"db-1": reason.Refused, "db-2": reason.ExistsAgain})
		if back := c.outcome().Back(); back != 2 {
			t.Errorf("%d count as back", back)
		}
	})
	onCopySite(t, "an earlier command has changed it", func(t *testing.T, s *CopySite) {
		other := WithField(Thing("Widget/a"), "spec", "new")
		other.SetManagedFields(ManagedBy(FieldManager))
		s.Put(other)
		wantOutcome(t, s.copy(WithField(Thing("Widget/a"), "spec", "old")).outcome(), 0, map[string]reason.Code{"a": reason.Replaced})
	})
}

func TestCopyWaitsForItsWebhook(t *testing.T) {
	down := func(namespace string) error {
		if namespace == "" {
			return apierrors.NewInternalError(errors.New(`failed calling webhook "a": the server is currently unable to handle the request`))
		}
		return apierrors.NewInternalError(fmt.Errorf(`failed calling webhook "a": Post "https://hook.%s.svc:443/": connection refused`, namespace))
	}
	for name, test := range map[string]struct {
		namespace string
		down      time.Duration
		want      map[string]reason.Code
	}{
		"it comes back":       {"shop", time.Minute, nil},
		"it has no endpoints": {"", time.Minute, nil},
		"it never starts":     {"shop", ForEver, map[string]reason.Code{"checked": reason.Refused}},
		"it restarts":         {"other", 5 * time.Second, nil},
		"it is not in a plan": {"other", time.Minute, map[string]reason.Code{"checked": reason.Refused}},
	} {
		onCopySite(t, name, func(t *testing.T, s *CopySite) {
			s.Refuse = Until(test.down, "create checked", down(test.namespace))
			began := time.Now()
			s.Stored = func(object *unstructured.Unstructured) {
				if object.GetName() == "hook" && time.Since(began) > 0 {
					t.Error("the webhook's own Deployment had to wait")
				}
			}
			wantOutcome(t, s.copy(Thing("ConfigMap/checked"), Thing("Deployment/hook")).outcome(), 2-len(test.want), test.want)
		})
	}
	onCopySite(t, "its configuration waits for the Pods", func(t *testing.T, s *CopySite) {
		service := map[string]any{"clientConfig": map[string]any{"service": map[string]any{"namespace": "shop", "name": "hook"}}}
		slice := WithField(plantest.Custom("discovery.k8s.io/v1", "EndpointSlice", "shop", "hook-a"), "endpoints", []any{map[string]any{}})
		slice.SetLabels(map[string]string{"kubernetes.io/service-name": "hook"})
		time.AfterFunc(7500*time.Millisecond, func() { s.Put(slice) })
		done := s.copy(WithField(Thing("ValidatingWebhookConfiguration/guard"), "webhooks", []any{service}), Thing("Service/hook")).outcome()
		if done.Took != 8*time.Second || !slices.Equal(s.Created, []string{"hook", "guard"}) {
			t.Errorf("%v were created in %s", s.Created, done.Took)
		}
	})
}

func TestAFieldThatTheSchemaDropsIsReported(t *testing.T) {
	for name, want := range map[string][]EventKind{"storage": {EventFieldDropped}, "absent": nil} {
		onCopySite(t, name, func(t *testing.T, s *CopySite) {
			s.Stored = func(o *unstructured.Unstructured) { unstructured.RemoveNestedField(o.Object, "spec", name) }
			s.copy(WithField(Thing("Widget/a"), "spec", map[string]any{"size": "2", "storage": "fast"}))
			if !slices.Equal(s.events, want) {
				t.Errorf("the events are %v, and should be %v", s.events, want)
			}
		})
	}
}

func TestCopyKeepsTheStatusOfACustomResource(t *testing.T) {
	for name, test := range map[string]struct {
		refusal error
		lasts   time.Duration
		events  []EventKind
	}{
		"allowed": {}, "after an election": {errElection, 3 * time.Second, nil}, "after an outage": {errCut, time.Minute, nil},
		"forbidden": {ErrForbidden, ForEver, []EventKind{EventStatusRefused}}, "broken": {errElection, ForEver, []EventKind{EventStatusFailed}},
	} {
		onCopySite(t, name, func(t *testing.T, s *CopySite) {
			s.Refuse = Until(test.lasts, "patch", test.refusal)
			status := map[string]any{"id": "net-4711"}
			wantOutcome(t, s.copy(WithField(Thing("Widget/a"), "status", status), WithField(Thing("Deployment/web"), "status", status)).outcome(), 2, nil)
			kept := s.Get("Widget/a").Object["status"] != nil
			if kept != (test.events == nil) || !slices.Equal(s.events, test.events) || s.Get("Deployment/web").Object["status"] != nil {
				t.Errorf("the status is kept: %t, with the events %v", kept, s.events)
			}
		})
	}
}

func TestARepeatWritesTheStatusThatACopyLacks(t *testing.T) {
	onCopySite(t, "after a kill", func(t *testing.T, s *CopySite) {
		unfinished := Thing("Widget/a")
		unfinished.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: FieldManager}})
		s.Put(unfinished)
		wantOutcome(t, s.copy(WithField(Thing("Widget/a"), "status", map[string]any{"id": "net-4711"})).outcome(), 1, nil)
		if s.Get("Widget/a").Object["status"] == nil {
			t.Error("the status is missing")
		}
	})
}

func TestARepeatGivesACopyItsManagersDespiteAFailedRequest(t *testing.T) {
	managedBy := func(manager string) *unstructured.Unstructured {
		thing := Thing("Deployment/web")
		thing.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:replicas":{}}}`)}})
		return thing
	}
	onCopySite(t, "after a kill", func(t *testing.T, s *CopySite) {
		s.Put(managedBy(FieldManager))
		reads := 0
		s.Refuse = func(request string) error {
			if request == "get web" {
				reads++
			}
			return map[int]error{2: errElection}[reads] // the first has found the copy
		}
		wantOutcome(t, s.copy(managedBy("helm")).outcome(), 1, nil)
		if entries := s.Get("Deployment/web").GetManagedFields(); len(entries) != 1 || entries[0].Manager != "helm" {
			t.Errorf("the managers are %v", entries)
		}
	})
}

func TestHelmRecordsComeBackOnlyWithTheirRelease(t *testing.T) {
	const first, second, other = "sh.helm.release.v1.app.v9", "sh.helm.release.v1.app.v10", "sh.helm.release.v1.other.v1"
	things := []*unstructured.Unstructured{Thing("Secret/" + first), Thing("Secret/" + second), Thing("Secret/" + other), Thing("Deployment/web")}
	things[3].SetAnnotations(map[string]string{"meta.helm.sh/release-namespace": "shop", "meta.helm.sh/release-name": "app"})
	for refused, want := range map[string]map[string]reason.Code{
		"nothing": nil,
		"web":     {"web": reason.Refused, first: reason.ReleaseIncomplete, second: reason.ReleaseIncomplete},
		second:    {second: reason.Refused, first: reason.ReleaseIncomplete},
	} {
		onCopySite(t, refused, func(t *testing.T, s *CopySite) {
			s.Refuse = Until(ForEver, "create "+refused, ErrForbidden)
			wantOutcome(t, s.copy(things...).outcome(), 4-len(want), want)
			if want == nil && !slices.Equal(s.Created, []string{"web", second, first, other}) {
				t.Errorf("the order is %v", s.Created)
			}
		})
	}
}

func TestInterruptedCopiesNameTheRest(t *testing.T) {
	site := NewCopySite(t)
	ctx, cancel := context.WithCancel(t.Context())
	site.Stored = func(*unstructured.Unstructured) { cancel() }
	plan := &planner.Plan{Objects: deletedThings(t, manyThings(3)...)}
	w := &copies{Options: Options{Plan: plan}, latest: plan, copier: newCopier(site.api(), plan, nil)}
	if _, partly := errors.AsType[*PartialError](w.Write(ctx)); !partly || len(site.Created) != 1 {
		t.Errorf("%v were created, and the error says so: %t", site.Created, partly)
	}
}

func TestACopyGetsTheManagersOfItsOriginal(t *testing.T) {
	managedBy := func(manager string) *corev1.Namespace {
		fields := metav1.NewFieldsV1(`{"f:metadata":{"f:labels":{"f:chart":{}}}}`)
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", ManagedFields: []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: fields}}}}
	}
	c := NewCluster(t)
	c.Put("namespaces/shop", managedBy("helm"))
	c.DeleteShop(nil)
	mapper := apimeta.NewDefaultRESTMapper(nil)
	mapper.Add(schema.GroupVersionKind{Version: "v1", Kind: "Namespace"}, apimeta.RESTScopeRoot)
	api := API{Client: fake.NewSimpleDynamicClient(scheme.Scheme, managedBy(FieldManager)), Mapper: plantest.Mapper{DefaultRESTMapper: mapper}}
	if err := api.giveBackAll(t.Context(), c.Plan(plantest.Shop).Objects, nil); err != nil {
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

package undo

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

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

var copiedKinds = map[string]string{
	"Namespace": "v1", "ConfigMap": "v1", "Secret": "v1", "Service": "v1", "Deployment": "apps/v1", "ReplicaSet": "apps/v1", "StatefulSet": "apps/v1",
	"ControllerRevision": "apps/v1", "Widget": "example.com/v1", "ValidatingWebhookConfiguration": "admissionregistration.k8s.io/v1",
}

func isClusterWide(kind string) bool {
	return kind == "Namespace" || kind == "ValidatingWebhookConfiguration"
}

func copiedTypes() served {
	mapper := apimeta.NewDefaultRESTMapper(nil)
	for kind, version := range copiedKinds {
		scope := map[bool]apimeta.RESTScope{false: apimeta.RESTScopeNamespace, true: apimeta.RESTScopeRoot}[isClusterWide(kind)]
		mapper.Add(schema.FromAPIVersionAndKind(version, kind), scope)
	}
	return served{mapper}
}

// thing returns an object of the namespace shop, such as "Secret/db", with that as its UID. The first owner is its controller.
func thing(id string, owners ...string) *unstructured.Unstructured {
	kind, name, _ := strings.Cut(id, "/")
	object := custom(copiedKinds[kind], kind, map[bool]string{false: "shop"}[isClusterWide(kind)], name)
	object.SetUID(types.UID(id))
	var references []metav1.OwnerReference
	for i, owner := range owners {
		kind, name, _ := strings.Cut(owner, "/")
		references = append(references, metav1.OwnerReference{APIVersion: copiedKinds[kind], Kind: kind, Name: name, UID: types.UID(owner), Controller: new(i == 0)})
	}
	object.SetOwnerReferences(references)
	return object
}

func managedBy(manager string) []metav1.ManagedFieldsEntry {
	return []metav1.ManagedFieldsEntry{{Manager: manager, FieldsV1: metav1.NewFieldsV1(`{"f:data":{}}`)}}
}

func withField(object *unstructured.Unstructured, field string, value any) *unstructured.Unstructured {
	object.Object[field] = value
	return object
}

func resourceOf(object *unstructured.Unstructured) schema.GroupVersionResource {
	resource, _ := apimeta.UnsafeGuessKindToResource(object.GroupVersionKind())
	return resource
}

func keyOfThing(object *unstructured.Unstructured) string {
	resource := resourceOf(object)
	return registry.Key("/registry/", resource.Group, registry.Object{Resource: resource.Resource, Namespace: object.GetNamespace(), Name: object.GetName()})
}

func deletedThings(t *testing.T, things ...*unstructured.Unstructured) (objects []Object) {
	t.Helper()
	for _, object := range things {
		value, err := object.MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, *shop.lostObject(past.Lost{KeyValue: past.KeyValue{Key: keyOfThing(object), Value: value}}))
	}
	return objects
}

// copySite is an API server in memory, in which a copy gets its name as its UID. Widgets have a status subresource.
type copySite struct {
	*fake.FakeDynamicClient
	t *testing.T
	// refuse may return the answer to a request, such as "create db". lose may replace the answer to a creation that has worked.
	refuse, lose func(request string) error
	// stored gets each object that is created or updated.
	stored  func(*unstructured.Unstructured)
	created []string
	posts   int
	events  []progressKind
}

func newCopySite(t *testing.T) *copySite {
	lists := map[schema.GroupVersionResource]string{{Group: "discovery.k8s.io", Version: "v1", Resource: "endpointslices"}: "EndpointSliceList"}
	never := func(string) error { return nil }
	s := &copySite{FakeDynamicClient: fake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists), t: t, refuse: never, lose: never}
	s.stored = func(*unstructured.Unstructured) {}
	s.PrependReactor("*", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		if named, ok := action.(interface{ GetName() string }); ok {
			err := s.refuse(action.GetVerb() + " " + named.GetName())
			return err != nil, nil, err
		}
		create, ok := action.(clienttesting.CreateActionImpl)
		if update, ok := action.(clienttesting.UpdateActionImpl); ok {
			s.stored(update.Object.(*unstructured.Unstructured))
		}
		if !ok || len(create.CreateOptions.DryRun) > 0 {
			return ok, create.Object, nil
		}
		s.posts++
		object := create.Object.(*unstructured.Unstructured).DeepCopy()
		if err := s.refuse("create " + object.GetName()); err != nil {
			return true, nil, err
		}
		delete(object.Object, "status")
		object.SetUID(types.UID(object.GetName()))
		object.SetManagedFields(managedBy(fieldManager))
		if err := s.Tracker().Create(action.GetResource(), object, action.GetNamespace()); err != nil {
			return true, nil, err
		}
		s.created = append(s.created, object.GetName())
		s.stored(object)
		return true, object, s.lose(object.GetName())
	})
	return s
}

// put creates an object as another client does.
func (s *copySite) put(object *unstructured.Unstructured) {
	object.SetUID("another")
	if err := s.Tracker().Create(resourceOf(object), object, object.GetNamespace()); err != nil {
		s.t.Error(err)
	}
}

func (s *copySite) get(id string) *unstructured.Unstructured {
	s.t.Helper()
	wanted := thing(id)
	object, err := s.Tracker().Get(resourceOf(wanted), wanted.GetNamespace(), wanted.GetName())
	if err != nil {
		s.t.Fatal(err)
	}
	return object.(*unstructured.Unstructured)
}

func (s *copySite) api() API { return API{Client: s, Mapper: copiedTypes(), WithoutEtcd: true} }

func (s *copySite) copy(things ...*unstructured.Unstructured) *copier {
	s.t.Helper()
	plan := &Plan{Objects: deletedThings(s.t, things...)}
	c := newCopier(s.api(), plan, func(e progress) { s.events = append(s.events, e.Kind) })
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
	wrong := slices.ContainsFunc(done.Conflict, func(left Left) bool { return want[left.Name] != left.Reason.Code })
	if wrong || done.Written != written || len(done.Conflict) != len(want) {
		t.Errorf("%d were written, want %d", done.Written, written)
		for _, left := range done.Conflict {
			t.Errorf("%s: %s", left.Name, left.Reason)
		}
	}
}

// onCopySite runs a test with a simulated clock.
func onCopySite(t *testing.T, name string, test func(*testing.T, *copySite)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newCopySite(t)) }) })
}

// until answers requests that begin with start with an error, for some time.
func until(end time.Duration, start string, err error) func(string) error {
	began := time.Now()
	return func(request string) error {
		if strings.HasPrefix(request, start) && time.Since(began) < end {
			return err
		}
		return nil
	}
}

const forEver = 24 * time.Hour

var (
	errCut      = &url.Error{Op: "Post", Err: io.EOF}
	errElection = apierrors.NewInternalError(errors.New("etcdserver: leader changed"))
)

func manyThings(count int) (things []*unstructured.Unstructured) {
	for i := range count {
		things = append(things, thing(fmt.Sprint("ConfigMap/item-", i)))
	}
	return things
}

func TestCopiesGoOnWhereTheyStopped(t *testing.T) {
	for name, failure := range map[string]error{"cut": errCut, "election": errElection, "overload": apierrors.NewTooManyRequests("", 0)} {
		onCopySite(t, name+" before each tenth write", func(t *testing.T, s *copySite) {
			s.refuse = func(string) error { return map[bool]error{true: failure}[s.posts%10 == 0] }
			wantOutcome(t, s.copy(manyThings(100)...).outcome(), 100, nil)
			if s.posts != 111 || s.created[9] != "item-9" {
				t.Errorf("%d writes, in the order %v", s.posts, s.created)
			}
		})
		onCopySite(t, name+" after each tenth write", func(t *testing.T, s *copySite) {
			s.lose = func(string) error { return map[bool]error{true: failure}[s.posts%10 == 0] }
			wantOutcome(t, s.copy(manyThings(100)...).outcome(), 100, nil)
		})
	}
	onCopySite(t, "a long outage", func(t *testing.T, s *copySite) {
		s.refuse = until(10*time.Minute, "", errCut)
		wantOutcome(t, s.copy(manyThings(3)...).outcome(), 3, nil)
	})
	onCopySite(t, "one object breaks the connection", func(t *testing.T, s *copySite) {
		s.refuse = until(forEver, "create item-1", errCut)
		wantOutcome(t, s.copy(manyThings(3)...).outcome(), 2, map[string]reason.Code{"item-1": reason.Refused})
	})
	onCopySite(t, "a type is broken", func(t *testing.T, s *copySite) {
		s.refuse = until(forEver, "create item", errElection)
		if done := s.copy(append(manyThings(50), thing("Secret/db"))...).outcome(); done.Written != 1 || done.Took > 30*time.Second {
			t.Errorf("%d were written in %s", done.Written, done.Took)
		}
	})
}

func TestDependentsWaitForTheirOwner(t *testing.T) {
	onCopySite(t, "the owner is refused", func(t *testing.T, s *copySite) {
		s.refuse = until(time.Minute, "create web", errForbidden)
		c := s.copy(thing("Secret/below", "ConfigMap/owned"), thing("ConfigMap/owned", "Deployment/web"), thing("Deployment/web"), thing("Secret/other"))
		wantOutcome(t, c.outcome(), 1, map[string]reason.Code{"web": reason.Refused, "owned": reason.NeedsMissing, "below": reason.NeedsMissing})
		time.Sleep(time.Minute)
		if err := c.sendAgain(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantOutcome(t, c.outcome(), 4, nil)
		for id, owner := range map[string]types.UID{"Secret/below": "owned", "ConfigMap/owned": "web"} {
			if owners := s.get(id).GetOwnerReferences(); len(owners) != 1 || owners[0].UID != owner {
				t.Errorf("%s has the owners %v", id, owners)
			}
		}
	})
	onCopySite(t, "the namespace is refused", func(t *testing.T, s *copySite) {
		s.refuse = until(forEver, "create shop", errForbidden)
		wantOutcome(t, s.copy(thing("Namespace/shop"), thing("Secret/db")).outcome(), 0, map[string]reason.Code{"shop": reason.Refused, "db": reason.NeedsMissing})
	})
	onCopySite(t, "they own each other", func(t *testing.T, s *copySite) {
		wantOutcome(t, s.copy(thing("Secret/a", "Secret/b"), thing("Secret/b", "Secret/a")).outcome(), 2, nil)
	})
	onCopySite(t, "admission needs a later object", func(t *testing.T, s *copySite) {
		s.refuse = func(request string) error {
			return map[bool]error{true: errForbidden}[request == "create first" && len(s.created) == 0]
		}
		wantOutcome(t, s.copy(thing("Secret/first"), thing("Secret/second")).outcome(), 2, nil)
	})
}

func TestTheClusterDecidesAboutARefusedObject(t *testing.T) {
	onCopySite(t, "its controller makes it", func(t *testing.T, s *copySite) {
		s.refuse = until(forEver, "create db-", errForbidden)
		time.AfterFunc(4*time.Second, func() { s.put(thing("ControllerRevision/db-2", "StatefulSet/db")) })
		c := s.copy(thing("StatefulSet/db"), thing("ControllerRevision/db-1", "StatefulSet/db"), thing("ControllerRevision/db-2", "StatefulSet/db"))
		wantOutcome(t, c.outcome(), 1, map[string]reason.Code{"db-1": reason.Refused, "db-2": reason.ExistsAgain})
		if back := (Result{Outcome: new(c.outcome())}).Back(); back != 2 {
			t.Errorf("%d count as back", back)
		}
	})
	onCopySite(t, "an earlier command has changed it", func(t *testing.T, s *copySite) {
		other := withField(thing("Widget/a"), "spec", "new")
		other.SetManagedFields(managedBy(fieldManager))
		s.put(other)
		wantOutcome(t, s.copy(withField(thing("Widget/a"), "spec", "old")).outcome(), 0, map[string]reason.Code{"a": reason.Replaced})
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
		"it never starts":     {"shop", forEver, map[string]reason.Code{"checked": reason.Refused}},
		"it restarts":         {"other", 5 * time.Second, nil},
		"it is not in a plan": {"other", time.Minute, map[string]reason.Code{"checked": reason.Refused}},
	} {
		onCopySite(t, name, func(t *testing.T, s *copySite) {
			s.refuse = until(test.down, "create checked", down(test.namespace))
			began := time.Now()
			s.stored = func(object *unstructured.Unstructured) {
				if object.GetName() == "hook" && time.Since(began) > 0 {
					t.Error("the webhook's own Deployment had to wait")
				}
			}
			wantOutcome(t, s.copy(thing("ConfigMap/checked"), thing("Deployment/hook")).outcome(), 2-len(test.want), test.want)
		})
	}
	onCopySite(t, "its configuration waits for the Pods", func(t *testing.T, s *copySite) {
		service := map[string]any{"clientConfig": map[string]any{"service": map[string]any{"namespace": "shop", "name": "hook"}}}
		slice := withField(custom("discovery.k8s.io/v1", "EndpointSlice", "shop", "hook-a"), "endpoints", []any{map[string]any{}})
		slice.SetLabels(map[string]string{"kubernetes.io/service-name": "hook"})
		time.AfterFunc(7500*time.Millisecond, func() { s.put(slice) })
		done := s.copy(withField(thing("ValidatingWebhookConfiguration/guard"), "webhooks", []any{service}), thing("Service/hook")).outcome()
		if done.Took != 8*time.Second || !slices.Equal(s.created, []string{"hook", "guard"}) {
			t.Errorf("%v were created in %s", s.created, done.Took)
		}
	})
}

func TestCopyKeepsTheStatusOfACustomResource(t *testing.T) {
	for name, test := range map[string]struct {
		refusal error
		lasts   time.Duration
		events  []progressKind
	}{
		"allowed": {}, "after an election": {errElection, 3 * time.Second, nil}, "after an outage": {errCut, time.Minute, nil},
		"forbidden": {errForbidden, forEver, []progressKind{eventStatusRefused}}, "broken": {errElection, forEver, []progressKind{eventStatusFailed}},
	} {
		onCopySite(t, name, func(t *testing.T, s *copySite) {
			s.refuse = until(test.lasts, "patch", test.refusal)
			status := map[string]any{"id": "net-4711"}
			wantOutcome(t, s.copy(withField(thing("Widget/a"), "status", status), withField(thing("Deployment/web"), "status", status)).outcome(), 2, nil)
			kept := s.get("Widget/a").Object["status"] != nil
			if kept != (test.events == nil) || !slices.Equal(s.events, test.events) || s.get("Deployment/web").Object["status"] != nil {
				t.Errorf("the status is kept: %t, with the events %v", kept, s.events)
			}
		})
	}
}

func TestHelmRecordsComeBackOnlyWithTheirRelease(t *testing.T) {
	const first, second, other = "sh.helm.release.v1.app.v9", "sh.helm.release.v1.app.v10", "sh.helm.release.v1.other.v1"
	things := []*unstructured.Unstructured{thing("Secret/" + first), thing("Secret/" + second), thing("Secret/" + other), thing("Deployment/web")}
	things[3].SetAnnotations(map[string]string{"meta.helm.sh/release-namespace": "shop", "meta.helm.sh/release-name": "app"})
	for refused, want := range map[string]map[string]reason.Code{
		"nothing": nil,
		"web":     {"web": reason.Refused, first: reason.ReleaseIncomplete, second: reason.ReleaseIncomplete},
		second:    {second: reason.Refused, first: reason.ReleaseIncomplete},
	} {
		onCopySite(t, refused, func(t *testing.T, s *copySite) {
			s.refuse = until(forEver, "create "+refused, errForbidden)
			wantOutcome(t, s.copy(things...).outcome(), 4-len(want), want)
			if want == nil && !slices.Equal(s.created, []string{"web", second, first, other}) {
				t.Errorf("the order is %v", s.created)
			}
		})
	}
}

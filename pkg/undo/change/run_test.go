package change

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// site is an API server's objects, and what an action has done to them.
type site struct {
	*testing.T
	client  *dynamicfake.FakeDynamicClient
	names   *metadatafake.FakeMetadataClient // shows the ConfigMaps of client
	steps   []Step
	planned func()     // is called between the plan and the run; may be nil
	mu      sync.Mutex // steps run side by side
	writes  []string   // the requests that have changed something, such as "delete web"
	refuse  func(verb, name string) error
}

func resourceFor(kind string) schema.GroupVersionResource {
	resource, _ := meta.UnsafeGuessKindToResource(schema.GroupVersionKind{Version: "v1", Kind: kind})
	return resource
}

func newSite(t *testing.T) *site {
	lists := map[schema.GroupVersionResource]string{}
	for _, kind := range []string{"PersistentVolumeClaim", "Namespace", "ConfigMap"} {
		lists[resourceFor(kind)] = kind + "List"
	}
	s := &site{T: t, client: dynamicfake.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), lists)}
	s.names = metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme())
	s.names.PrependReactor("list", "configmaps", func(action clienttesting.Action) (bool, runtime.Object, error) {
		all, err := s.client.Resource(action.GetResource()).Namespace(action.GetNamespace()).List(t.Context(), metav1.ListOptions{})
		names := &metav1.List{}
		for _, o := range all.Items {
			names.Items = append(names.Items, runtime.RawExtension{Object: meta.AsPartialObjectMetadata(&o)})
		}
		return true, names, err
	})
	s.refuse = func(string, string) error { return nil }
	s.client.PrependReactor("*", "*", func(action clienttesting.Action) (bool, runtime.Object, error) {
		name, dryRun := "", false
		switch a := action.(type) {
		case clienttesting.DeleteActionImpl:
			name = a.Name
		case clienttesting.CreateActionImpl:
			name = a.Object.(metav1.Object).GetName()
		case clienttesting.UpdateActionImpl:
			if apiwrite.UndoMark(a.Object.(metav1.Object).GetManagedFields()) != "" {
				return false, nil, nil
			}
			name, dryRun = a.Object.(metav1.Object).GetName(), len(a.UpdateOptions.DryRun) > 0
		default:
			return false, nil, nil
		}
		if err := s.refuse(action.GetVerb(), name); err != nil || dryRun {
			return true, &unstructured.Unstructured{}, err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.writes = append(s.writes, action.GetVerb()+" "+name)
		return false, nil, nil
	})
	return s
}

// object returns one like "ConfigMap/a", with some fields in YAML. It returns nil for the fields "".
func (s *site) object(path, fields string) *unstructured.Unstructured {
	if fields == "" {
		return nil
	}
	kind, name, _ := strings.Cut(path, "/")
	u := &unstructured.Unstructured{Object: treeOf(s.T, fields)}
	u.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: kind})
	u.SetName(name)
	if kind != "Namespace" {
		u.SetNamespace("shop")
	}
	if u.GetUID() == "" {
		u.SetUID("uid")
	}
	return u
}

func (s *site) put(u *unstructured.Unstructured) {
	_ = s.client.Tracker().Delete(resourceFor(u.GetKind()), u.GetNamespace(), u.GetName()) // it may not exist
	if err := s.client.Tracker().Create(resourceFor(u.GetKind()), u, u.GetNamespace()); err != nil {
		s.Fatal(err)
	}
}

// did adds an object that the action has taken through some states.
func (s *site) did(path string, states ...string) {
	stored := func(fields string) (kv past.KeyValue) {
		if u := s.object(path, fields); u != nil {
			kv.Value, _ = u.MarshalJSON()
		}
		return kv
	}
	last := s.object(path, states[len(states)-1])
	name := registry.Object{Resource: resourceFor(last.GetKind()).Resource, Namespace: last.GetNamespace(), Name: last.GetName()}
	life := history.Life{Object: history.Object{Object: name}}
	for i, state := range states[1:] {
		w := &history.Write{Verb: history.Changed, Before: stored(states[i]), After: stored(state)}
		if states[i] == "" {
			w.Verb = history.Created
		} else if state == "" {
			w.Verb = history.Deleted
		}
		life.Writes = append(life.Writes, w)
	}
	step, _ := StepFor(life)
	s.steps = append(s.steps, step)
	s.put(last)
}

func (s *site) cluster() *Cluster {
	c := &Cluster{Resource: func(kind schema.GroupVersionKind, namespace string) (dynamic.ResourceInterface, error) {
		if kind.Kind == "Namespace" {
			namespace = ""
		}
		return s.client.Resource(resourceFor(kind.Kind)).Namespace(namespace), nil
	}}
	c.Names, c.Types = s.names, func() ([]*metav1.APIResourceList, error) {
		only := metav1.APIResource{Name: "configmaps", Namespaced: true, Verbs: []string{"list", "delete"}}
		return []*metav1.APIResourceList{{GroupVersion: "v1", APIResources: []metav1.APIResource{only}}}, nil
	}
	return c
}

// undo plans and runs the steps. between is called after the plan. It returns the reasons of the objects that are not as they were.
func (s *site) undo(o RunOptions, between func()) map[string]reason.Code {
	s.Helper()
	c := s.cluster()
	s.writes = nil
	steps, err := c.Plan(s.Context(), s.steps, PlanOptions{})
	if err != nil || len(s.writes) > 0 {
		s.Fatalf("the plan has written %q: %v", s.writes, err)
	}
	if s.planned != nil {
		s.planned()
	}
	r := NewRunner(c, steps, o)
	err = r.Run(s.Context(), nil)
	if between != nil {
		between()
	}
	if err := errors.Join(err, r.Check(s.Context())); err != nil {
		s.Fatal(err)
	}
	if shown, _ := json.Marshal(r.Steps()); strings.Contains(string(shown), password) {
		s.Errorf("a Secret's value is shown: %s", shown)
	}
	left := map[string]reason.Code{}
	for _, step := range r.Steps() {
		if !step.Done {
			left[step.Name] = step.Reason.Code
		}
	}
	return left
}

func (s *site) want(left, want map[string]reason.Code, writes ...string) {
	s.Helper()
	if !maps.Equal(left, want) || !slices.Equal(s.writes, writes) {
		s.Errorf("left %v after %q, want %v after %q", left, s.writes, want, writes)
	}
}

const (
	password = "dG9wLXNlY3JldA"
	first    = "sh.helm.release.v1.shop.v1"
	second   = "sh.helm.release.v1.shop.v2"
	ofHelm   = `metadata: {annotations: {meta.helm.sh/release-name: shop, meta.helm.sh/release-namespace: shop}}`
)

func (s *site) upgrade() {
	s.did("Secret/"+first, `{metadata: {labels: {status: deployed}}}`, `{metadata: {labels: {status: superseded}}}`)
	s.did("Secret/"+second, "", `{metadata: {labels: {status: deployed}}}`)
	s.did("Service/new", "", `{`+ofHelm+`}`)
	s.did("Deployment/web", `{`+ofHelm+`, spec: {image: old}}`, `{`+ofHelm+`, spec: {image: new}}`)
	s.did("Secret/db", `{`+ofHelm+`, data: {p: `+password+`==}}`, `{`+ofHelm+`, data: {p: bmV3}}`)
	s.did("ValidatingWebhookConfiguration/hook", "", `{`+ofHelm+`}`)
}

func TestAnUpgradeGoesBackInOrder(t *testing.T) {
	s := newSite(t)
	s.upgrade()
	s.want(s.undo(RunOptions{}, nil), nil, "delete hook", "update db", "update web", "delete new", "delete "+second, "update "+first)
	s.want(s.undo(RunOptions{}, nil), nil)
}

func TestHelmsRecordsWaitForARefusedObject(t *testing.T) {
	s := newSite(t)
	s.upgrade()
	s.refuse = func(_, name string) error {
		if name == "db" {
			return apierrors.NewForbidden(schema.GroupResource{}, name, errors.New("denied the request: "+password))
		}
		return nil
	}
	held := map[string]reason.Code{"db": reason.Refused, first: reason.ReleaseHeld, second: reason.ReleaseHeld}
	s.want(s.undo(RunOptions{}, nil), held, "delete hook", "update web", "delete new")
	s.refuse = func(string, string) error { return nil }
	s.want(s.undo(RunOptions{}, nil), nil, "update db", "delete "+second, "update "+first)
}

func TestWhatOthersHaveChangedIsLeftAlone(t *testing.T) {
	s := newSite(t)
	s.upgrade()
	const edited = `managedFields: [{manager: kubectl-edit, operation: Update}]`
	s.put(s.object("Deployment/web", `{`+ofHelm+`, spec: {image: newer}}`))
	s.put(s.object("Service/new", `{metadata: {`+edited+`}, spec: {type: NodePort}}`))
	s.put(s.object("ValidatingWebhookConfiguration/hook", `{metadata: {uid: other}}`))
	s.put(s.object("Secret/"+second, `{metadata: {labels: {status: superseded}, `+edited+`}}`))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{
		"web": reason.ChangedLater, "new": reason.WrittenLater, "hook": reason.CreatedLater, second: reason.WrittenLater, first: reason.ReleaseHeld,
	}, "update db")
}

func TestDataNeedsItsOwnConsent(t *testing.T) {
	s := newSite(t)
	s.did("Namespace/shop", "", `{}`)
	s.did("Database/db", "", `{metadata: {uid: db}}`)
	s.did("ConfigMap/settings", "", `{}`)
	s.put(s.object("StatefulSet/db", `{metadata: {uid: set, ownerReferences: [{apiVersion: v1, kind: Database, name: db, uid: db}]}}`))
	s.put(s.object("PersistentVolumeClaim/disk", `{metadata: {ownerReferences: [{apiVersion: v1, kind: StatefulSet, name: db, uid: set}]}}`))
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"shop": reason.NeedsConsent, "db": reason.NeedsConsent}, "delete settings")
	s.want(s.undo(RunOptions{DeletesData: true}, nil), nil, "delete db", "delete shop")
}

func TestAReplacedObjectIsReplacedAgain(t *testing.T) {
	s := newSite(t)
	s.did("Deployment/web", `{spec: {selector: old}}`, "", `{metadata: {uid: new}, spec: {selector: new}}`)
	s.refuse = func(verb, name string) error {
		if verb == "update" {
			return apierrors.NewInvalid(schema.GroupKind{}, name, nil)
		}
		return nil
	}
	s.want(s.undo(RunOptions{}, nil), nil, "delete web", "create web")
	s.want(s.undo(RunOptions{}, nil), nil)
}

func TestTheClusterDecidesTheResult(t *testing.T) {
	s := newSite(t)
	for i := range listFrom { // so that they are listed
		s.did(fmt.Sprint("ConfigMap/", i), `{data: {a: old}}`, `{data: {a: new}}`)
	}
	s.did("Service/new", "", `{}`)
	left := s.undo(RunOptions{}, func() {
		s.put(s.object("ConfigMap/7", `{data: {a: new}}`))
		s.put(s.object("Service/new", `{metadata: {uid: again}}`))
	})
	if want := (map[string]reason.Code{"7": reason.ChangedAgain, "new": reason.CreatedAgain}); !maps.Equal(left, want) {
		t.Errorf("got %v, want %v", left, want)
	}
}

func TestClaimsThatCannotBeListedNeedConsentToo(t *testing.T) {
	s := newSite(t)
	s.did("Database/db", "", `{}`)
	s.steps[0].Group = "example.com"
	s.did("StatefulSet/deletes", "", `{spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}}`)
	s.did("StatefulSet/retains", "", `{spec: {}}`)
	s.client.PrependReactor("list", "persistentvolumeclaims", func(action clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(action.GetResource().GroupResource(), "", errors.New("no role allows that"))
	})
	s.want(s.undo(RunOptions{}, nil), map[string]reason.Code{"db": reason.NeedsConsent, "deletes": reason.NeedsConsent}, "delete retains")
}

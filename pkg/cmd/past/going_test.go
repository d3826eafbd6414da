package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/writer"
)

// prepare plans with the engine alone, so that a test can act between its calls.
func (s *stage) prepare(o undo.Options) *undo.Job {
	s.t.Helper()
	plan, err := undo.Prepare(writer.WithLimits(s.t.Context(), s.limits), o)
	if err != nil {
		s.t.Fatal(err)
	}
	return plan
}

// one returns the options to bring back a target.
func (s *stage) one(target planner.Target) undo.Options {
	return undotest.Options(s.live, undo.Selection{Target: target})
}

// bringBack runs a plan, after which nothing may be missing.
func (s *stage) bringBack(plan *undo.Job) *undo.Result {
	s.t.Helper()
	result, err := undo.Run(writer.WithLimits(s.t.Context(), s.limits), plan)
	if err != nil {
		s.t.Fatal(err)
	}
	return result
}

// undoWhile brings back a target that has to be waited for. meanwhile plays the controllers during the wait.
func (s *stage) undoWhile(target planner.Target, meanwhile func()) {
	s.t.Helper()
	s.bringBack(s.prepare(s.waitWhile(s.one(target), meanwhile)))
}

// waitWhile calls meanwhile when the wait for a deletion begins. The test fails unless there is one.
func (s *stage) waitWhile(o undo.Options, meanwhile func()) undo.Options {
	asked := false
	o.User.Step = func(text string) {
		if strings.HasPrefix(text, "waiting until the deletion") && !asked {
			asked = true
			meanwhile()
		}
	}
	s.t.Cleanup(func() {
		if !asked {
			s.t.Error("there was no wait")
		}
	})
	return o
}

// The owner is gone, and its claim waits for a Pod.
func TestDependentThatIsStillGoing(t *testing.T) {
	s := newStage(t)
	const owner, claim, below, role = "statefulsets/default/db", "persistentvolumeclaims/default/data", "configmaps/default/of-data", "clusterroles/reader"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(owner, `"labels": {"app": "db"}`)
	s.put(claim, ownedBy(owner))
	s.put(below, ownedBy(claim))
	s.put(role)
	s.run(0, "backup", "-f", file)
	at := s.remove(owner, role) - 1
	s.mark(claim, ownedBy(owner))
	for _, args := range []string{
		"sts/db", "sts -l app=db", "sts/db --from-file " + file, "--since 1 --from-file " + file, fmt.Sprint("sts/db clusterrole/reader --at ", at),
	} {
		s.says(0, "undelete -n default --dry-run "+args, "1 configmap, 1 persistentvolumeclaim, 1 statefulset",
			"still being deleted: persistentvolumeclaims default/data")
	}
	s.undoWhile(planner.NewTarget("/registry", "apps", registry.Object{Resource: "statefulsets", Namespace: "default", Name: "db"}), func() {
		s.remove(claim, below)
		s.compact()
	})
	s.want(true, owner, claim, below)

	s.remove(owner) // the keys are younger than the snapshot now
	s.mark(claim, ownedBy(owner))
	s.says(0, "undelete sts/db -n default --dry-run --from-file "+file, "1 configmap, 1 persistentvolumeclaim, 1 statefulset")
}

func TestNamedClaimThatIsStillGoing(t *testing.T) {
	s := newStage(t)
	const claim, below = "persistentvolumeclaims/default/data", "configmaps/default/of-data"
	file := filepath.Join(s.home, "snapshot.db")
	s.put(claim)
	s.put(below, ownedBy(claim))
	s.put("clusterroles/reader")
	at := s.remove("clusterroles/reader")
	s.run(0, "backup", "-f", file)
	s.mark(claim)
	archive := s.newArchive()
	for _, args := range []string{"", "--from-file " + file, "--archive " + archive, fmt.Sprint("--at ", at)} {
		s.says(0, "undelete pvc/data -n default --dry-run "+args, "1 configmap, 1 persistentvolumeclaim", "still being deleted: persistentvolumeclaims default/data")
	}
	s.undoWhile(planner.NewTarget("/registry", "", registry.Object{Resource: "persistentvolumeclaims", Namespace: "default", Name: "data"}), func() {
		s.remove(claim, below)
		s.compact()
	})
	s.want(true, claim, below)

	s.mark(claim, `"uid": "other"`) // the backup lacks this one, so its deletion must not be ended
	s.says(1, "undelete pvc/data -n default --yes --from-file "+file, "another object of this name is being deleted")
}

func TestTwoNamespacesThatAreStillGoing(t *testing.T) {
	s := newStage(t)
	all := []string{"configmaps/a/first", "configmaps/b/last", "namespaces/a", "namespaces/b"}
	for _, path := range all {
		s.put(path)
	}
	s.mark("namespaces/a")
	s.mark("namespaces/b")
	s.remove(all[0])
	s.says(0, "undelete ns/a ns/b --dry-run", "2 configmaps, 2 namespaces")
	target := planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces"})
	target.Selector.Names = []string{"a", "b"}
	s.undoWhile(target, func() {
		s.remove(all[1:]...)
		s.compact()
	})
	s.want(true, all...)
}

// The garbage collector deletes what a namespace owns only when that is gone.
func TestWhatAGoingNamespaceOwns(t *testing.T) {
	t.Parallel()
	for owned, compacted := range map[string]bool{"clusterroles/reader": true, "rolebindings/default/reader": false} {
		t.Run(owned, func(t *testing.T) {
			s := newStage(t)
			s.put("namespaces/shop")
			s.put(owned, ownedBy("namespaces/shop"))
			s.mark("namespaces/shop")
			s.undoWhile(planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}), func() {
				if s.remove("namespaces/shop", owned); compacted {
					s.compact()
				}
			})
			s.want(true, "namespaces/shop", owned)
		})
	}
}

func TestGoingNamespaceFromAnotherCluster(t *testing.T) {
	s := newStage(t)
	file := filepath.Join(s.home, "snapshot.db")
	s.put("namespaces/shop")
	s.run(0, "backup", "-f", file)
	s.put("namespaces/kube-system", `"uid": "other"`)
	s.mark("namespaces/shop")
	s.says(1, "undelete ns/shop --dry-run --from-file "+file, "from another cluster")
	for _, args := range []string{"ns/shop", "--since 1"} { // a wait would change things, and would not end
		s.says(1, "undelete "+args+" --from-file "+file+atOnce, "from another cluster", "nothing was changed")
	}
}

// Ending these deletions would remove the last copy of an object that can't come back.
func TestNoWaitForWhatCannotComeBack(t *testing.T) {
	s := newStage(t)
	const held = `"finalizers": ["example.com/cleanup"], "labels": {"app": "web"}`
	s.put("namespaces/shop")
	s.put("configmaps/shop/held", held)
	s.put("clusterroles/reader")
	s.mark("namespaces/shop")
	s.mark("configmaps/shop/held", held)
	at := s.remove("clusterroles/reader")
	for _, args := range []string{"--since 1", "configmaps -A"} {
		s.says(1, "undelete -l app=web "+args, "still deleted: configmaps shop/held: namespace shop is being deleted")
	}
	s.says(1, "undelete configmap/held -n shop", "still deleted: configmaps shop/held: namespace shop is being deleted")
	s.says(1, fmt.Sprint("undelete ns/shop --at ", at), "choose a time before its deletion")
	s.compact()
	s.mark("configmaps/shop/held", held) // its operator reports a failure
	s.says(1, fmt.Sprint("undelete --since ", at), "configmaps shop/held: its deletion began earlier")
}

// With --endpoints, the API servers are not known one by one. A webhook still must not refuse its own Pods.
func TestWebhookWaitsForItsPods(t *testing.T) {
	s := newStage(t)
	const service, webhook = "services/specs/default/guard", "validatingwebhookconfigurations/guard"
	s.put(service)
	s.put(webhook, `/"webhooks": [{"clientConfig": {"service": {"namespace": "default", "name": "guard"}}}]`)
	s.remove(service, webhook)
	o := undotest.Options(s.live, undotest.All())
	s.useAPIServer(&o)
	waited := false
	o.User.Step = func(text string) {
		if strings.Contains(text, "for a Pod of Service default/guard") {
			waited = true
			s.want(false, webhook)
			s.put("endpointslices/default/guard-1", `"labels": {"kubernetes.io/service-name": "guard"}`, `/"endpoints": [{}]`)
		}
	}
	s.bringBack(s.prepare(o))
	if !waited {
		t.Error("the webhook has not waited")
	}
	s.want(true, service, webhook)
}

// useAPIServer gives the options an API server of this etcd, which knows no other type than namespaces.
func (s *stage) useAPIServer(o *undo.Options) {
	system := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: ownUID}}
	api := writer.API{Client: dynamicfake.NewSimpleDynamicClient(scheme.Scheme, system), Mapper: meta.MultiRESTMapper{}}
	o.Access = undo.ByAPIServer
	o.Clients.API = func() (writer.API, error) { return api, nil }
	o.Clients.Core = func() (coreclient.CoreV1Interface, error) { return fake.NewClientset().CoreV1(), nil }
}

// overtaken is an etcd that has changed since it was asked for its revision, unless head is 0.
type overtaken struct {
	past.Live
	head int64
}

func (o *overtaken) Bounds(ctx context.Context) (floor, head int64, err error) {
	floor, head, err = o.Live.Bounds(ctx)
	return floor, cmp.Or(o.head, head), err
}

func TestNamespaceGoesWhileTheHistoryIsRead(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"period", "selector", "moment"} {
		t.Run(by, func(t *testing.T) {
			s := newStage(t)
			s.put("namespaces/shop")
			s.put("configmaps/shop/settings")
			s.mark("namespaces/shop")
			live := &overtaken{s.live, s.remove("configmaps/shop/settings", "namespaces/shop") - 1}
			var selection undo.Selection
			switch by {
			case "period":
				selection = undotest.All()
			case "selector":
				selection.Target = planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces"})
				selection.Target.Selector.Names = []string{"shop"}
			case "moment":
				selection.Target = planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})
				selection.At.Moment = source.AtRevision(live.head - 1)
			}
			s.bringBack(s.prepare(s.waitWhile(undotest.Options(live, selection), func() { live.head = 0 })))
			s.want(true, "namespaces/shop", "configmaps/shop/settings")
		})
	}
}

func (s *stage) list(o undo.Options) *undo.Deletions {
	s.t.Helper()
	list, err := undo.List(s.t.Context(), o)
	if err != nil {
		s.t.Fatal(err)
	}
	return list
}

// The collector is late with an object whose owner the user has added to the plan.
func TestCheckCoversWhatWasIncluded(t *testing.T) {
	s := newStage(t)
	const role, late = "clusterroles/reader", "configmaps/default/of-reader"
	s.put("namespaces/shop")
	s.put(role, `"annotations": {"meta.helm.sh/release-namespace": "shop"}`)
	s.put(late, ownedBy(role))
	s.remove(role, "namespaces/shop")
	o := s.one(planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}))
	o.Check = time.Second
	o.User.Include = func(context.Context, planner.Target, []planner.Object) (bool, error) { return true, nil }
	plan := s.prepare(o)
	s.remove(late)
	s.bringBack(plan)
	s.want(true, "namespaces/shop", role, late)
}

// However the objects are named, an encrypted one comes back only if it went with one of them.
func TestEncryptedBetweenTwoDeletions(t *testing.T) {
	s := newStage(t)
	const first, second, ofFirst, between, ofSecond = "deployments/default/a", "deployments/default/b", "secrets/default/of-a", "secrets/default/between", "secrets/default/of-b"
	s.put(first, `"labels": {"app": "web"}`)
	s.put(second, `"labels": {"app": "web"}`)
	s.put("clusterroles/reader")
	for _, secret := range []string{ofFirst, between, ofSecond, "secrets/default/stays"} {
		s.putValue(secret, "k8s:enc:aescbc:v1:key1:"+secret)
	}
	s.pass(time.Second)
	s.remove(first, ofFirst)
	s.pass(time.Second)
	s.pass(5 * time.Minute)
	s.remove(between)
	for range 1100 {
		s.pass(0)
	}
	s.remove(second, ofSecond, "clusterroles/reader")
	s.pass(time.Second)
	for _, args := range []string{"deploy -l app=web", "deploy/a deploy/b", "deploy/a deploy/b clusterrole/reader"} {
		s.says(0, "undelete -n default --dry-run "+args, "2 deployments, 2 secrets", "nothing shows that it went with the others")
	}
	s.says(0, "undelete deploy -n default -l app=web"+atOnce)
	s.want(true, first, second, ofFirst, ofSecond)
	s.want(false, between)
}

// The user has looked at the list for so long that etcd has forgotten what went with the namespace.
func TestChoiceOfAForgottenDeletion(t *testing.T) {
	s := newStage(t)
	s.put("namespaces/shop")
	s.put("configmaps/shop/settings")
	s.mark("namespaces/shop")
	list := s.list(undotest.Options(s.live, undotest.All()))
	s.remove("configmaps/shop/settings", "namespaces/shop")
	s.compact()
	if plan, err := list.PrepareNewest(t.Context()); !errors.Is(err, past.ErrForgotten) {
		t.Errorf("got %+v, %v", plan, err)
	}
}

// A tenant owns a namespace. That is emptied before the wait for the tenant's definition, or while the user reads the list.
func TestContentOfAnOwnedNamespace(t *testing.T) {
	t.Parallel()
	const tenant, namespace, settings = "example.com/widgets/tenant", "namespaces/shop", "configmaps/shop/settings"
	const stored = `/"status": {"storedVersions": ["v1"]}`
	for _, by := range []string{"name", "period"} {
		t.Run(by, func(t *testing.T) {
			s := newStage(t)
			s.put(widgets, stored)
			s.put(tenant)
			s.put(namespace, ownedBy(tenant))
			s.put(settings)
			s.mark(widgets, stored)
			s.remove(tenant)
			s.mark(namespace, ownedBy(tenant))
			definition := registry.Object{Resource: "customresourcedefinitions", Name: "widgets.example.com"}
			o := s.waitWhile(s.one(planner.NewTarget("/registry", "apiextensions.k8s.io", definition)), func() { s.remove(widgets) })
			prepare := func(ctx context.Context) (*undo.Job, error) { return undo.Prepare(ctx, o) }
			if by == "period" {
				o.Selection = undotest.All()
				prepare = s.list(o).PrepareNewest
			}
			s.remove(settings, namespace)
			plan, err := prepare(writer.WithLimits(t.Context(), s.limits))
			if err != nil {
				t.Fatal(err)
			}
			s.bringBack(plan)
			s.want(true, widgets, tenant, namespace, settings)
		})
	}
}

// A claim that is stuck doesn't make every later deletion a part of the accident.
func TestEncryptedLongAfterAStuckDeletion(t *testing.T) {
	s := newStage(t)
	const claim, later = "persistentvolumeclaims/default/data", "secrets/default/later"
	s.put("deployments/default/web")
	s.put(claim)
	s.putValue(later, "k8s:enc:aescbc:v1:key1:later")
	s.pass(time.Second)
	s.remove("deployments/default/web")
	s.mark(claim)
	s.pass(time.Second)
	s.pass(5 * time.Minute)
	s.remove(later)
	s.says(0, "undelete deploy/web pvc/data -n default --dry-run", "1 deployment, 1 persistentvolumeclaim\n", "nothing shows that it went with the others")
}

// etcd forgets why an encrypted object is in the plan, and then the collector deletes it.
func TestGuessOutlastsACompaction(t *testing.T) {
	s := newStage(t)
	const owner, secret = "deployments/default/web", "secrets/default/of-web"
	s.put(owner)
	s.putValue(secret, "k8s:enc:aescbc:v1:key1:of-web")
	s.remove(owner, secret)
	o := s.one(planner.NewTarget("/registry", "apps", registry.Object{Resource: "deployments", Namespace: "default", Name: "web"}))
	o.Check = time.Second
	o.User.Checking = func() {
		s.compact()
		s.remove(secret)
	}
	s.bringBack(s.prepare(o))
	s.want(true, owner, secret)
}

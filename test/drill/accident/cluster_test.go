//go:build linux && drills

package accident

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kubectl-etcd/kubectl-etcd/test/controlplane"
)

// cluster is a control plane that runs one drill after the other.
type cluster struct {
	*controlplane.ControlPlane
	api  dynamic.Interface
	etcd *clientv3.Client

	key     key // for Secrets, if they are encrypted
	keyFile string

	operator  string     // the kubeconfig of one who has no etcd
	recording *recording // is read in place of the cluster's own history, unless it is nil
}

func startCluster(t *testing.T, encrypted bool) *cluster {
	t.Helper()
	c, flags := &cluster{key: newKey(), keyFile: filepath.Join(t.TempDir(), "keys.yaml")}, []string{"--etcd-compaction-interval=0"}
	if *as != "" {
		flags[0] = "--etcd-compaction-interval=24h" // without a compactor, the API server doesn't notice a compaction
	}
	if encrypted {
		writeKeys(t, c.keyFile, c.key)
		flags = append(flags, "--encryption-provider-config="+c.keyFile, "--encryption-provider-config-automatic-reload")
	}
	c.ControlPlane = controlplane.Start(t, controlplane.Selected(), flags...)
	config, err := clientcmd.BuildConfigFromFlags("", c.Kubeconfig)
	must(t, err)
	config.QPS, config.Timeout, config.WarningHandler = -1, time.Minute, rest.NoWarnings{}
	c.api, err = dynamic.NewForConfig(config)
	must(t, err)
	c.etcd, err = clientv3.New(clientv3.Config{Endpoints: []string{c.Endpoint}})
	must(t, err)
	t.Cleanup(func() { _ = c.etcd.Close() })
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	err := wait.PollUntilContextTimeout(t.Context(), 500*time.Millisecond, 3*time.Minute, true, func(context.Context) (bool, error) { return done(), nil })
	if err != nil {
		t.Fatalf("the drill can't be set up: wait until %s: %v", what, err)
	}
}

func (c *cluster) of(k kind, namespace string) dynamic.ResourceInterface {
	return c.api.Resource(k.groupResource()).Namespace(namespace)
}

// all returns the objects of drills.
func (c *cluster) all(t *testing.T) (found []unstructured.Unstructured) {
	t.Helper()
	for _, k := range kinds() {
		await(t, k.resource+" can be listed", func() bool {
			list, err := c.of(k, "").List(t.Context(), metav1.ListOptions{LabelSelector: "drill"})
			if err == nil {
				found = append(found, list.Items...)
			}
			return err == nil || apierrors.IsNotFound(err) // its definition is gone
		})
	}
	return found
}

// checkListable checks rule 4.
func (c *cluster) checkListable(t *testing.T) {
	t.Helper()
	for _, k := range kinds() {
		var err error
		for range 10 { // a definition that has just come back is not served at once
			if _, err = c.of(k, "").List(t.Context(), metav1.ListOptions{}); err == nil || apierrors.IsNotFound(err) {
				break
			}
			time.Sleep(time.Second)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			t.Fatalf("rule 4: %s can't be listed: %v", k.resource, err)
		}
	}
}

// patch merges fields into an object.
func (c *cluster) patch(t *testing.T, o *thing, fields *unstructured.Unstructured) {
	t.Helper()
	text, err := fields.MarshalJSON()
	must(t, err)
	_, err = c.of(o.kind, o.namespace).Patch(t.Context(), o.name, types.MergePatchType, text, metav1.PatchOptions{})
	must(t, err)
}

// misown gives an object a controller that exists, with a reference that is invalid.
func (c *cluster) misown(t *testing.T, o *thing, how twist) {
	t.Helper()
	of, namespace := kindNamed("ServiceAccount"), "default"
	if how == staleOwner {
		of, namespace = kindNamed("Namespace"), ""
	}
	owner, err := c.of(of, namespace).Get(t.Context(), "default", metav1.GetOptions{})
	must(t, err)
	if how == staleOwner {
		owner.SetUID(types.UID("before-the-restore-of-" + o.name))
	}
	u := o.manifest("old")
	u.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: of.name, Name: "default", UID: owner.GetUID(), Controller: new(true)}})
	c.patch(t, o, u)
}

func (c *cluster) state(t *testing.T) state {
	t.Helper()
	s := state{}
	for _, u := range c.all(t) {
		s.add(&u)
	}
	return s
}

// quiet returns the state once it has not changed for a while.
func (c *cluster) quiet(t *testing.T, while time.Duration) (s state) {
	t.Helper()
	await(t, "nothing changes", func() bool {
		before := c.state(t)
		time.Sleep(while)
		s = c.state(t)
		return reflect.DeepEqual(before, s)
	})
	return s
}

func (t *thing) manifest(value string) *unstructured.Unstructured {
	u := &unstructured.Unstructured{}
	fields := strings.NewReplacer("NAME", t.name, "VALUE", value).Replace(t.kind.fields)
	if err := u.UnmarshalJSON(fmt.Appendf(nil, `{"apiVersion": %q, "kind": %q %s}`, t.kind.apiVersion, t.kind.name, strings.TrimSuffix(","+fields, ","))); err != nil {
		panic(err)
	}
	u.SetNamespace(t.namespace)
	u.SetName(t.name)
	return u
}

// create creates an object. uids has those of its owners, and gets its own.
func (c *cluster) create(t *testing.T, s story, o *thing, value string, uids map[*thing]types.UID) {
	t.Helper()
	u := o.manifest(value)
	isVictim := slices.ContainsFunc(s.deletions, func(d deletion) bool { return d.thing == o })
	u.SetLabels(map[string]string{"drill": "yes", "victim": strconv.FormatBool(isVictim)})
	u.SetFinalizers(strings.Fields(o.finalizer))
	for i, owner := range o.owners {
		u.SetOwnerReferences(append(u.GetOwnerReferences(), metav1.OwnerReference{
			APIVersion: owner.kind.apiVersion, Kind: owner.kind.name, Name: owner.name, UID: uids[owner],
			Controller: new(i == 0 && o.controlled), BlockOwnerDeletion: &o.blocks,
		}))
	}
	made, err := c.of(o.kind, o.namespace).Create(t.Context(), u, metav1.CreateOptions{})
	must(t, err)
	uids[o] = made.GetUID()
}

func (c *cluster) remove(t *testing.T, o *thing, policy metav1.DeletionPropagation) (existed bool) {
	t.Helper()
	err := c.of(o.kind, o.namespace).Delete(t.Context(), o.name, metav1.DeleteOptions{PropagationPolicy: &policy})
	if !apierrors.IsNotFound(err) {
		must(t, err)
	}
	return err == nil
}

// awaitControllers waits until every claim and volume is bound, and every Deployment has its ReplicaSet.
func (c *cluster) awaitControllers(t *testing.T) {
	t.Helper()
	await(t, "the controllers have done their part", func() bool {
		return !slices.ContainsFunc(c.all(t), func(u unstructured.Unstructured) bool {
			phase, _, _ := unstructured.NestedString(u.Object, "status", "phase")
			replicas, _, _ := unstructured.NestedInt64(u.Object, "status", "replicas")
			return strings.HasPrefix(u.GetKind(), "PersistentVolume") && phase != "Bound" || u.GetKind() == "Deployment" && replicas == 0
		})
	})
}

// operate removes the finalizer of the operator that works, until the test ends.
func (c *cluster) operate(t *testing.T, things []*thing) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		wait.UntilWithContext(t.Context(), func(ctx context.Context) {
			for _, o := range things {
				if o.finalizer != working {
					continue
				}
				if u, err := c.of(o.kind, o.namespace).Get(ctx, o.name, metav1.GetOptions{}); err == nil && u.GetDeletionTimestamp() != nil {
					u.SetFinalizers(slices.DeleteFunc(u.GetFinalizers(), func(name string) bool { return name == working }))
					_, _ = c.of(o.kind, o.namespace).Update(ctx, u, metav1.UpdateOptions{}) // after a conflict, the next round does it
				}
			}
		}, time.Second)
	})
}

// compact makes etcd forget its history, and returns its revision.
func (c *cluster) compact(t *testing.T) int64 {
	t.Helper()
	revision := c.advance(t)
	_, err := c.etcd.Compact(t.Context(), revision)
	must(t, err)
	return revision
}

// advance writes a key that is no object, and returns its revision.
func (c *cluster) advance(t *testing.T) int64 {
	t.Helper()
	now, err := c.etcd.Put(t.Context(), "drill", "")
	must(t, err)
	return now.Header.Revision
}

const definition = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "%[1]s.example.com", "labels": {"drill": "yes"}},
	"spec": {"group": "example.com", "scope": %[3]q, "names": {"plural": %[1]q, "kind": %[2]q}, "versions": [{"name": "v1", "served": true, "storage": true,
	"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

// clear deletes what an earlier drill has left, and waits until the garbage collector works on both custom resources.
func (c *cluster) clear(t *testing.T) {
	t.Helper()
	await(t, "the last drill's objects are gone", func() bool {
		left := slices.DeleteFunc(c.all(t), func(u unstructured.Unstructured) bool {
			return u.GetKind() == "CustomResourceDefinition" && u.GetDeletionTimestamp() == nil
		})
		for _, u := range left { // a request that fails is made again in the next round
			objects := c.of(kindNamed(u.GetKind()), u.GetNamespace())
			_ = objects.Delete(t.Context(), u.GetName(), metav1.DeleteOptions{})
			if u.GetKind() != "CustomResourceDefinition" && len(u.GetFinalizers()) > 0 {
				_, _ = objects.Patch(t.Context(), u.GetName(), types.MergePatchType, []byte(`{"metadata": {"finalizers": null}}`), metav1.PatchOptions{})
			}
		}
		return len(left) == 0
	})
	for name, scope := range map[string]string{"Widget": "Namespaced", "Gadget": "Cluster"} {
		k, u := kindNamed(name), &unstructured.Unstructured{}
		must(t, u.UnmarshalJSON(fmt.Appendf(nil, definition, k.resource, name, scope)))
		if _, err := c.of(kindNamed(u.GetKind()), "").Create(t.Context(), u, metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
			must(t, err)
		}
	}
	for _, probe := range []*thing{{kind: kindNamed("Widget"), name: "probe", namespace: "default"}, {kind: kindNamed("Gadget"), name: "probe"}} {
		objects, garbage := c.of(probe.kind, probe.namespace), probe.manifest("")
		garbage.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: "Namespace", Name: "none", UID: "none"}})
		await(t, probe.kind.resource+" are served", func() bool {
			_, err := objects.Create(t.Context(), garbage, metav1.CreateOptions{})
			return err == nil
		})
		await(t, "the garbage collector knows "+probe.kind.resource, func() bool {
			_, err := objects.Get(t.Context(), probe.name, metav1.GetOptions{})
			return apierrors.IsNotFound(err)
		})
	}
}

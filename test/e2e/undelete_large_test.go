//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	apiwatch "k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

var (
	configMaps = schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
	secrets    = schema.GroupVersionResource{Version: "v1", Resource: "secrets"}
	parts      = schema.GroupVersionResource{Group: "large.example.com", Version: "v1", Resource: "parts"}
)

// quickConfig is a client's configuration that is not throttled.
func quickConfig(t *testing.T) *rest.Config {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", shared.Kubeconfig())
	if err != nil {
		t.Fatal(err)
	}
	config.QPS = -1
	return config
}

func quickClient(t *testing.T) dynamic.Interface {
	t.Helper()
	client, err := dynamic.NewForConfig(quickConfig(t))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// inParallel calls each with 0 to n-1.
func inParallel(t *testing.T, n int, each func(i int) error) {
	t.Helper()
	var group errgroup.Group
	group.SetLimit(32)
	for i := range n {
		group.Go(func() error { return each(i) })
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}

// uidsOf are the UIDs of all objects of a type, by "namespace/name". namespace may be empty.
func uidsOf(t *testing.T, resource schema.GroupVersionResource, namespace string) map[string]types.UID {
	t.Helper()
	client, err := metadata.NewForConfig(quickConfig(t))
	if err != nil {
		t.Fatal(err)
	}
	list, err := client.Resource(resource).Namespace(namespace).List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]types.UID{}
	for _, o := range list.Items {
		if o.Name != "kube-root-ca.crt" {
			found[o.Namespace+"/"+o.Name] = o.UID
		}
	}
	return found
}

func timed(t *testing.T, what string, do func()) {
	t.Helper()
	began := time.Now()
	do()
	t.Logf("%s: %.1fs", what, time.Since(began).Seconds())
}

// TestUndeleteLargeDefinition deletes a definition with 1,000 custom resources in 20 namespaces. Each comes back
// as the same object, and can be changed.
func TestUndeleteLargeDefinition(t *testing.T) {
	const namespaces, each = 20, 50
	definition := `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "parts.large.example.com"},
		"spec": {"group": "large.example.com", "scope": "Namespaced", "names": {"plural": "parts", "singular": "part", "kind": "Part"},
		"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`
	if err := applyText(definition); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kubectl(t, "delete", "crd", "parts.large.example.com", "--ignore-not-found") })
	kubectl(t, "wait", "--for=condition=Established", "crd/parts.large.example.com")
	client := quickClient(t)
	var names, manifests []string
	for i := range namespaces {
		names = append(names, fmt.Sprintf("parts-%02d", i))
		manifests = append(manifests, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": %q}}`, names[i]))
	}
	if err := applyText(strings.Join(manifests, "\n")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kubectl(t, append([]string{"delete", "namespace", "--wait=false"}, names...)...) })
	timed(t, "create", func() {
		inParallel(t, namespaces*each, func(i int) error {
			part := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "large.example.com/v1", "kind": "Part", "spec": map[string]any{"number": int64(i)}}}
			part.SetName(fmt.Sprintf("part-%03d", i/namespaces))
			_, err := client.Resource(parts).Namespace(names[i%namespaces]).Create(t.Context(), part, metav1.CreateOptions{})
			return err
		})
	})
	before := uidsOf(t, parts, "")
	if len(before) != namespaces*each {
		t.Fatalf("%d were made", len(before))
	}
	timed(t, "delete", func() { kubectl(t, "delete", "crd", "parts.large.example.com", "--request-timeout=60s") })

	got := runWithCerts(t, "undelete", "crd/parts.large.example.com", "--yes", "--wait", "11s")
	got.wantExit(t, 0)
	t.Logf("%.1fs: %s%s", got.took.Seconds(), got.stdout, got.stderr)
	if after := uidsOf(t, parts, ""); !maps.Equal(before, after) {
		t.Errorf("%d are back, or have other UIDs", len(after))
	}
	timed(t, "change", func() {
		inParallel(t, namespaces*each, func(i int) error {
			patch := []byte(`{"spec": {"changed": true}}`)
			_, err := client.Resource(parts).Namespace(names[i%namespaces]).Patch(t.Context(), fmt.Sprintf("part-%03d", i/namespaces), types.MergePatchType, patch, metav1.PatchOptions{})
			return err
		})
	})
}

// TestUndeleteKilled kills an undelete of 2,000 objects while it writes. The same command completes it: every
// object keeps its identity, none is deleted again, and clients that watch throughout, or start watching
// midway, see every object.
func TestUndeleteKilled(t *testing.T) {
	const owners, each = 200, 9
	kubectl(t, "create", "namespace", "large")
	t.Cleanup(func() {
		// If the owners went first, the garbage collector would be busy for a minute of the next test.
		eventually(t, 3*time.Minute, "what is owned is deleted", func() error {
			_, err := tryKubectl("delete", "--raw", "/api/v1/namespaces/large/configmaps", "--request-timeout=60s")
			return err
		})
		kubectl(t, "delete", "namespace", "large", "--wait=false")
	})
	client := quickClient(t)
	create := func(resource schema.GroupVersionResource, kind, name string, owner *unstructured.Unstructured) (*unstructured.Unstructured, error) {
		object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": kind}}
		object.SetName(name)
		if owner != nil {
			object.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: "v1", Kind: owner.GetKind(), Name: owner.GetName(), UID: owner.GetUID()}})
		}
		return client.Resource(resource).Namespace("large").Create(t.Context(), object, metav1.CreateOptions{})
	}
	timed(t, "create", func() {
		inParallel(t, owners, func(i int) error {
			owner, err := create(secrets, "Secret", fmt.Sprintf("owner-%03d", i), nil)
			for j := 0; j < each && err == nil; j++ {
				_, err = create(configMaps, "ConfigMap", fmt.Sprintf("owned-%03d-%d", i, j), owner)
			}
			return err
		})
	})
	before, beforeOwners := uidsOf(t, configMaps, "large"), uidsOf(t, secrets, "large")
	if len(before) != owners*each || len(beforeOwners) != owners {
		t.Fatalf("%d and %d were made", len(before), len(beforeOwners))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	watchers := []*watcher{watch(ctx, t, "large", len(before))}
	for watchers[0].seen() == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	timed(t, "delete", func() { kubectl(t, "delete", "namespace", "large", "--request-timeout=90s") })
	for range 12 { // each begins with the first objects that come back
		watchers = append(watchers, watch(ctx, t, "large", 1))
	}

	undelete := append([]string{"undelete", "namespace/large", "--yes", "--wait", "11s"}, certFlags()...)
	c := pluginCommand([]string{"KUBECONFIG=" + shared.Kubeconfig()}, undelete...)
	wait := begin(t, c, undelete)
	for deadline := time.Now().Add(time.Minute); len(uidsOf(t, configMaps, "large")) < 500; {
		if time.Now().After(deadline) {
			_ = c.Process.Kill()
			t.Fatalf("nothing comes back: %+v", wait())
		}
	}
	if err := c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	wait()
	half := len(uidsOf(t, configMaps, "large"))
	t.Logf("%d of %d are back when it is killed", half, len(before))
	if half == len(before) {
		t.Fatal("it was killed too late")
	}

	got := run(t, undelete...)
	got.wantExit(t, 0)
	t.Logf("%.1fs: %s%s", got.took.Seconds(), got.stdout, got.stderr)
	if after := uidsOf(t, configMaps, "large"); !maps.Equal(before, after) {
		t.Errorf("%d are back, or have other UIDs", len(after))
	}
	if after := uidsOf(t, secrets, "large"); !maps.Equal(beforeOwners, after) {
		t.Errorf("%d owners are back, or have other UIDs", len(after))
	}
	for i, w := range watchers {
		if seen := w.seen(); seen != len(before) {
			t.Errorf("watching client %d sees %d of %d", i, seen, len(before))
		}
	}
}

// watcher knows the ConfigMaps of a namespace as client-go's informers do: from a list, and a watch from there on.
type watcher struct {
	sync.Mutex
	names map[string]bool
}

func (w *watcher) seen() int {
	w.Lock()
	defer w.Unlock()
	return len(w.names)
}

// watch lists until there are enough objects, and watches in the background until ctx ends.
func watch(ctx context.Context, t *testing.T, namespace string, enough int) *watcher {
	t.Helper()
	client, err := metadata.NewForConfig(quickConfig(t)) // a connection of its own, maybe to another API server
	if err != nil {
		t.Fatal(err)
	}
	resource := client.Resource(configMaps).Namespace(namespace)
	w := &watcher{}
	go func() {
		version := ""
		for version == "" && ctx.Err() == nil {
			list, err := resource.List(ctx, metav1.ListOptions{})
			if err != nil {
				continue
			}
			names := map[string]bool{}
			for _, o := range list.Items {
				names[o.Name] = true
			}
			delete(names, "kube-root-ca.crt")
			if len(names) >= enough {
				w.Lock()
				w.names, version = names, list.ResourceVersion
				w.Unlock()
			}
			time.Sleep(5 * time.Millisecond)
		}
		for ctx.Err() == nil {
			events, err := resource.Watch(ctx, metav1.ListOptions{ResourceVersion: version})
			if err != nil {
				continue
			}
			for event := range events.ResultChan() {
				o, ok := event.Object.(*metav1.PartialObjectMetadata)
				if !ok || o.Name == "kube-root-ca.crt" {
					continue
				}
				w.Lock()
				version = o.ResourceVersion
				if event.Type == apiwatch.Deleted {
					delete(w.names, o.Name)
				} else {
					w.names[o.Name] = true
				}
				w.Unlock()
			}
		}
	}()
	return w
}

package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/version"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
)

// remembered is how many missing owners the garbage collector of kube-controller-manager remembers. It never looks at
// them again: when it checks an object whose owners are all among them, it deletes the object, even if an owner has
// come back with its old UID. It forgets the oldest first (absentOwnerCache in Kubernetes'
// pkg/controller/garbagecollector, the same since 1.5).
const remembered = 500

// checked counts the objects that the garbage collector checks as soon as it sees them. It does not check
// an object whose owner it knows, if all is as it expects (addDependentToOwners in its graph_builder.go).
func (w *world) checked(ctx context.Context, objects []*Object) (count int, err error) {
	byUID := map[types.UID]*Object{}
	owns := map[types.UID]map[string]bool{} // the namespaces in which an object owns others
	for _, o := range objects {
		byUID[o.UID] = o
		for _, owner := range o.owners() {
			if owns[owner.UID] == nil {
				owns[owner.UID] = map[string]bool{}
			}
			owns[owner.UID][o.Namespace] = true
		}
	}
	mayOwn := slices.ContainsFunc(objects, (*Object).mayOwn)
	for _, o := range objects {
		if mayOwn && o.opaque() {
			count++
		}
		for _, reference := range o.owners() {
			owner := byUID[reference.UID]
			if owner == nil {
				continue
			}
			if owner.meta == nil { // its version is not known
				count++
				break
			}
			watched, err := w.watchedVersion(ctx, owner)
			if err != nil {
				return 0, err
			}
			if reference.APIVersion != watched || // the collector may treat this as a different owner
				len(owns[o.UID]) > 0 || // the collector checks o if it sees one of its dependents first
				owner.Namespace == "" && len(owns[owner.UID]) > 1 { // the collector initially assumes that the owner is namespaced
				count++
				break
			}
		}
	}
	return count, nil
}

// watchedVersion returns the API version in which the garbage collector watches objects like o. It is the preferred
// version. For custom resources that is the highest version that is served.
func (w *world) watchedVersion(ctx context.Context, o *Object) (string, error) {
	definition, err := w.definition(ctx, o.Object)
	if err != nil || definition == nil {
		return o.meta.APIVersion, unlessUnread(err)
	}
	highest := ""
	versions, _, _ := unstructured.NestedSlice(definition.Object, "spec", "versions")
	for _, v := range versions {
		if v, ok := v.(map[string]any); ok && v["served"] == true {
			if name, _ := v["name"].(string); highest == "" || version.CompareKubeAwareVersionStrings(name, highest) > 0 {
				highest = name
			}
		}
	}
	return o.Group + "/" + highest, nil
}

// ErrCollector means that the garbage collector did not delete an object without owners.
var ErrCollector = errors.New("the garbage collector of Kubernetes does not work")

// How long the garbage collector may take. By default it deletes at most 20 objects a second (--kube-api-qps).
const (
	patience  = 2 * time.Minute
	perObject = 100 * time.Millisecond
)

// garbageMap is a ConfigMap whose owners don't exist, so that the garbage collector deletes it.
type garbageMap struct {
	client coreclient.ConfigMapInterface
	name   string
	end    time.Time
}

// forgetOwners makes the garbage collector forget the owners that it found missing, by displacing them with the same number
// of other missing owners. The collector has forgotten them when the garbage is gone.
func forgetOwners(ctx context.Context, configMaps coreclient.ConfigMapsGetter) (*garbageMap, error) {
	return litter(ctx, configMaps, remembered, patience)
}

// catchUpCollector returns garbage that is gone when the garbage collector has checked all objects that were waiting for it.
// objects is how many came back: each of them may be waiting.
func catchUpCollector(ctx context.Context, configMaps coreclient.ConfigMapsGetter, objects int) (*garbageMap, error) {
	return litter(ctx, configMaps, 1, patience+time.Duration(objects)*perObject)
}

func litter(ctx context.Context, configMaps coreclient.ConfigMapsGetter, owners int, limit time.Duration) (*garbageMap, error) {
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "kubectl-etcd-undelete-"}}
	for i := range owners {
		name := fmt.Sprintf("kubectl-etcd-no-owner-%d", i)
		object.OwnerReferences = append(object.OwnerReferences, metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: name, UID: types.UID(name)})
	}
	client := configMaps.ConfigMaps(metav1.NamespaceSystem)
	made, err := client.Create(ctx, object, metav1.CreateOptions{FieldManager: fieldManager})
	if err != nil {
		return nil, fmt.Errorf("create a ConfigMap for Kubernetes' garbage collector: %w", err)
	}
	return &garbageMap{client: client, name: made.Name, end: time.Now().Add(limit)}, nil
}

// Gone reports whether the garbage collector has deleted the ConfigMap.
func (g *garbageMap) Gone(ctx context.Context) (bool, error) {
	_, err := g.client.Get(ctx, g.name, metav1.GetOptions{})
	if !apierrors.IsNotFound(err) && time.Now().After(g.end) {
		return false, ErrCollector
	}
	return apierrors.IsNotFound(err), nil
}

// Wait waits until the garbage collector has deleted the ConfigMap.
func (g *garbageMap) Wait(ctx context.Context) error {
	return wait.PollUntilContextCancel(ctx, 500*time.Millisecond, true, g.Gone)
}

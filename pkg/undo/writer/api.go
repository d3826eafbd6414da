package writer

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// FieldManager is the field manager of the objects that we create or change through the API server.
const FieldManager = apiwrite.FieldManager

// API creates and changes objects through the API server.
type API struct {
	Client  dynamic.Interface
	Mapper  meta.ResettableRESTMapper
	Servers Servers // all API servers that Client may reach
	// WithoutEtcd means that copies are the only way back, and that the user may have few rights.
	WithoutEtcd bool

	dropsUnseen bool // the owners that the user may not read are gone
}

// Resource returns the client for a kind.
func (a API) Resource(kind schema.GroupVersionKind, namespace string) (dynamic.ResourceInterface, error) {
	mapping, err := a.Mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil, err
	}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		return a.Client.Resource(mapping.Resource).Namespace(namespace), nil
	}
	return a.Client.Resource(mapping.Resource), nil
}

// ServesOnlyOtherVersions reports whether the API server has a kind, but not in its version.
func (a API) ServesOnlyOtherVersions(kind schema.GroupVersionKind) bool {
	_, exact := a.Mapper.RESTMapping(kind.GroupKind(), kind.Version)
	_, preferred := a.Mapper.RESTMapping(kind.GroupKind())
	return meta.IsNoMatchError(exact) && preferred == nil
}

// adopt points an object's owner references at the owners that were recreated, by us or by someone else, and drops the
// references to owners that are gone.
func (a API) adopt(ctx context.Context, object *unstructured.Unstructured, uids map[types.UID]types.UID) error {
	var owners []metav1.OwnerReference
	for _, owner := range object.GetOwnerReferences() {
		if uids[owner.UID] == "" {
			client, err := a.Resource(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind), object.GetNamespace())
			if meta.IsNoMatchError(err) {
				continue // its type no longer exists
			}
			if err != nil {
				return fmt.Errorf("find the type of its owner %s %s: %w", owner.Kind, owner.Name, err)
			}
			now, err := client.Get(ctx, owner.Name, metav1.GetOptions{})
			if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && a.dropsUnseen {
				continue
			}
			if apierrors.IsForbidden(err) && a.WithoutEtcd { // so it has not come back either; the garbage collector knows whether it exists
				owners = append(owners, owner)
				continue
			}
			if err != nil {
				return fmt.Errorf("read its owner %s %s: %w", owner.Kind, owner.Name, err)
			}
			uids[owner.UID] = now.GetUID()
		}
		owner.UID = uids[owner.UID]
		owners = append(owners, owner)
	}
	object.SetOwnerReferences(owners)
	return nil
}

// release lets a claim with a new UID bind to the old claim's volume: a released volume waits for the old UID forever.
func (a API) release(ctx context.Context, claim *unstructured.Unstructured) error {
	name := planner.ClaimedVolume(claim)
	if name == "" {
		return nil
	}
	volumes := a.Client.Resource(schema.GroupVersionResource{Version: "v1", Resource: "persistentvolumes"})
	volume, err := volumes.Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		unstructured.RemoveNestedField(claim.Object, "spec", "volumeName") // it gets a new volume
		return nil
	}
	if err != nil {
		return fmt.Errorf("read its volume: %w", err)
	}
	if uid, _, _ := unstructured.NestedString(volume.Object, "spec", "claimRef", "uid"); uid != string(claim.GetUID()) {
		return nil
	}
	unstructured.RemoveNestedField(volume.Object, "spec", "claimRef", "uid")
	unstructured.RemoveNestedField(volume.Object, "spec", "claimRef", "resourceVersion")
	if _, err := volumes.Update(ctx, volume, metav1.UpdateOptions{FieldManager: FieldManager}); err != nil {
		return fmt.Errorf("release its volume %s: %w", name, err)
	}
	return nil
}

// ErrGone means that the object to compare or change does not exist.
var ErrGone = hint.New("it does not exist now", hint.Plain.Say("bring it back: %s", command.New(command.Cluster, "undelete", "TYPE/NAME")))

// ReadNow returns the current state of an object, and a client to change it. then is an earlier state.
func (a API) ReadNow(ctx context.Context, then *unstructured.Unstructured) (*unstructured.Unstructured, dynamic.ResourceInterface, error) {
	client, err := a.Resource(then.GroupVersionKind(), then.GetNamespace())
	if err != nil {
		return nil, nil, err
	}
	now, err := client.Get(ctx, then.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil, ErrGone
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read %s %s: %w", then.GetKind(), then.GetName(), err)
	}
	return now, client, nil
}

package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// fieldManager is the field manager of the objects that we create or change through the API server.
const fieldManager = apiwrite.FieldManager

// API creates and changes objects through the API server.
type API struct {
	Client  dynamic.Interface
	Mapper  meta.ResettableRESTMapper
	Servers Servers // all API servers that Client may reach
	// WithoutEtcd means that copies are the only way back, and that the user may have few rights.
	WithoutEtcd bool

	dropsUnseen bool // the owners that the user may not read are gone
}

// createCopies creates copies of objects, with new UIDs. Owners must come before their dependents. The owner
// references of the copies refer to the new owners. If an object can't be created, it continues with the others. It
// stops only if the API server doesn't answer.
func (a API) createCopies(ctx context.Context, objects []Object) (Outcome, error) {
	began := time.Now()
	var done Outcome
	uids := map[types.UID]types.UID{}
	volumes := map[string]bool{}
	for _, o := range objects {
		if o.Resource == volumeType && o.Group == "" {
			volumes[o.Name] = true
		}
	}
	var defined []Object
	for i, o := range objects {
		if o.Resource == "ipaddresses" && o.Group == "" {
			continue // the API server creates it with its Service
		}
		left, err := a.create(ctx, o, uids, volumes)
		if o.Resource == crds && err == nil {
			defined = append(defined, o)
		}
		if len(defined) > 0 && (i == len(objects)-1 || objects[i+1].Resource != crds) { // one wait for all
			err, defined = cmp.Or(err, a.Servers.awaitServing(ctx, defined)), nil
			a.Mapper.Reset()
		}
		var unanswered *url.Error
		switch {
		case errors.As(err, &unanswered), err != nil && ctx.Err() != nil:
			return done, fmt.Errorf("create %s: %w", o, err)
		case err != nil:
			done.Conflict = append(done.Conflict, Left{Object: o, Reason: reason.Of(reason.Refused, err.Error())})
		case left != nil:
			left.Object = o
			done.Conflict = append(done.Conflict, *left)
		default:
			done.Written++
		}
	}
	done.Took = time.Since(began)
	return done, nil
}

// create creates a copy of an object, or returns why it is not as it was. uids maps old UIDs to new ones. volumes are
// those that get copies too, after their claims.
func (a API) create(ctx context.Context, o Object, uids map[types.UID]types.UID, volumes map[string]bool) (left *Left, err error) {
	object, err := registry.Decode(o.stored.Value)
	if errors.Is(err, registry.ErrEncrypted) {
		return &Left{Reason: reason.Of(reason.Encrypted)}, nil
	}
	if err != nil {
		return nil, err
	}
	if finished(object) {
		return &Left{Reason: reason.Of(reason.JobFinished)}, nil
	}
	client, err := a.resource(object.GroupVersionKind(), object.GetNamespace())
	if meta.IsNoMatchError(err) {
		return &Left{Reason: reason.Of(reason.NoType)}, nil
	}
	if err != nil {
		return nil, err
	}
	if err := a.adopt(ctx, object, uids); err != nil {
		return nil, err
	}
	if o.Resource == claimType && !volumes[claimedVolume(object)] {
		if err := a.release(ctx, object); apierrors.IsForbidden(err) && a.WithoutEtcd {
			left = &Left{Reason: reason.Of(reason.VolumeNeedsAdmin), Volume: claimedVolume(object)}
		} else if err != nil {
			return nil, err
		}
	}
	made, err := apiwrite.Create(ctx, client, object, apiwrite.Options{})
	if apierrors.IsAlreadyExists(err) { // for example because a controller has created it
		made, err = client.Get(ctx, object.GetName(), metav1.GetOptions{})
		if err == nil {
			left, err = a.meet(ctx, client, o, object, made)
		}
	}
	if err != nil {
		return nil, err
	}
	uids[o.UID] = made.GetUID()
	return left, nil
}

// meet returns how the object that has taken the name of a copy differs from it, or nil if it is the copy of an earlier try.
// The empty ServiceAccount that Kubernetes makes in a new namespace gets the content of the old one.
func (a API) meet(ctx context.Context, client dynamic.ResourceInterface, o Object, old, there *unstructured.Unstructured) (*Left, error) {
	if slices.ContainsFunc(there.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return f.Manager == fieldManager }) {
		return nil, nil
	}
	if !a.WithoutEtcd { // another undelete compares them
		return &Left{Reason: reason.Of(reason.ExistsAgain)}, nil
	}
	if o.Resource == "serviceaccounts" && o.Name == "default" && len(there.GetManagedFields()) == 0 {
		_, err := client.Update(ctx, revertedTo(there, old), metav1.UpdateOptions{FieldManager: fieldManager})
		return nil, err
	}
	value, err := there.MarshalJSON()
	return new(o.replaced(past.KeyValue{Value: value}, false)), err
}

func claimedVolume(claim *unstructured.Unstructured) string {
	name, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName")
	return name
}

// resource returns the client for a kind.
func (a API) resource(kind schema.GroupVersionKind, namespace string) (dynamic.ResourceInterface, error) {
	mapping, err := a.Mapper.RESTMapping(kind.GroupKind(), kind.Version)
	if err != nil {
		return nil, err
	}
	if mapping.Scope.Name() == meta.RESTScopeNameNamespace {
		return a.Client.Resource(mapping.Resource).Namespace(namespace), nil
	}
	return a.Client.Resource(mapping.Resource), nil
}

// adopt points an object's owner references at the owners that were recreated, by us or by someone else, and drops the
// references to owners that are gone.
func (a API) adopt(ctx context.Context, object *unstructured.Unstructured, uids map[types.UID]types.UID) error {
	var owners []metav1.OwnerReference
	for _, owner := range object.GetOwnerReferences() {
		if uids[owner.UID] == "" {
			client, err := a.resource(schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind), object.GetNamespace())
			if err != nil {
				continue // its type no longer exists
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
	name := claimedVolume(claim)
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
	if _, err := volumes.Update(ctx, volume, metav1.UpdateOptions{FieldManager: fieldManager}); err != nil {
		return fmt.Errorf("release its volume %s: %w", name, err)
	}
	return nil
}

func finished(object *unstructured.Unstructured) bool {
	if object.GetKind() != "Job" {
		return false
	}
	conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
	return slices.ContainsFunc(conditions, func(condition any) bool {
		c, ok := condition.(map[string]any)
		return ok && c["status"] == "True" && (c["type"] == "Complete" || c["type"] == "Failed")
	})
}

package apiwrite

import (
	"context"
	"encoding/json"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

// SetOwners writes the owner references of an existing object, unless it has changed since its resourceVersion.
func SetOwners(ctx context.Context, client dynamic.ResourceInterface, wanted *unstructured.Unstructured) error {
	object := wanted.DeepCopy()
	for {
		patch, err := json.Marshal(metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
			ResourceVersion: object.GetResourceVersion(), OwnerReferences: object.GetOwnerReferences(),
		}})
		if err != nil {
			return err
		}
		_, err = client.Patch(ctx, object.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: FieldManager})
		if !stopBlockingOwners(object, err) {
			return Conceal(err, wanted)
		}
	}
}

// stopBlockingOwners removes blockOwnerDeletion from an object if a refusal is about that, and reports whether it has done so. With
// the admission plugin OwnerReferencesPermissionEnforcement, as on OpenShift, the field needs a right that only controllers usually
// have. Without the field, a deletion of the owner in the foreground doesn't wait for this object.
func stopBlockingOwners(object *unstructured.Unstructured, refusal error) (changed bool) {
	if !apierrors.IsForbidden(refusal) || !strings.Contains(refusal.Error(), "blockOwnerDeletion") {
		return false
	}
	owners := object.GetOwnerReferences()
	for i := range owners {
		changed = changed || owners[i].BlockOwnerDeletion != nil
		owners[i].BlockOwnerDeletion = nil
	}
	object.SetOwnerReferences(owners)
	return changed
}

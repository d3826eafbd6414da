package apiwrite

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
)

// undoManager is in the managedFields of an object that an undo is about to delete. A deletion shows no client, so without this
// mark it would count as an accident, and the next undelete would bring back what the undo has taken away.
const undoManager = FieldManager + "-undo"

// MarkUndone gives an object the mark, and returns it as it is then. Its content stays. If the API server refuses the update, the
// result is the unmarked object, because a user may have the right to delete it all the same.
func MarkUndone(ctx context.Context, client dynamic.ResourceInterface, now *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	marked := now.DeepCopy()
	marked.SetManagedFields(append(slices.DeleteFunc(marked.GetManagedFields(), isUndoMark), metav1.ManagedFieldsEntry{
		Manager: undoManager, Operation: metav1.ManagedFieldsOperationUpdate, APIVersion: now.GetAPIVersion(),
		FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1(`{"f:metadata":{"f:annotations":{"f:` + undoManager + "-" + now.GetResourceVersion() + `":{}}}}`),
	}))
	written, err := client.Update(ctx, marked, metav1.UpdateOptions{FieldManager: undoManager})
	switch {
	case err == nil:
		return written, nil
	case apierrors.IsConflict(err) || IsUnanswered(err):
		return nil, err
	}
	return now, nil
}

// UndoMark returns the mark of [MarkUndone], or "" if an object has none. Each is different. If the deletion fails, the mark stays,
// so it counts only for a deletion that follows the write which has added it.
func UndoMark(managers []metav1.ManagedFieldsEntry) string {
	if i := slices.IndexFunc(managers, isUndoMark); i >= 0 {
		return string(managers[i].FieldsV1.GetRawBytes())
	}
	return ""
}

func isUndoMark(e metav1.ManagedFieldsEntry) bool {
	return e.Manager == undoManager && e.FieldsV1 != nil
}

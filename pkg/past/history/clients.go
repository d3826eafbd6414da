package history

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// This file finds out which client has made a write, from the object's managedFields.

const (
	statusPart = "status"
	scalePart  = "scale"
)

// findClient sets the client of a creation or a change, and its time if the object shows one. before is nil for a creation.
func (w *Write) findClient(before, after *metav1.PartialObjectMetadata) {
	if before == nil {
		w.setTime(after.CreationTimestamp.Time)
		isSystem := func(e metav1.ManagedFieldsEntry) bool { return past.IsSystemClient(e.Manager) } // an undelete in etcd keeps those entries
		w.Client = cmp.Or(newest(slices.DeleteFunc(slices.Clone(after.ManagedFields), isSystem)).Manager, newest(after.ManagedFields).Manager)
		return
	}
	editors := slices.DeleteFunc(past.Editors(before.ManagedFields, after.ManagedFields), func(e metav1.ManagedFieldsEntry) bool {
		return e.Subresource == statusPart && !past.IsSystemClient(e.Manager)
	})
	scaler := slices.IndexFunc(after.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return e.Subresource == scalePart })
	var entry metav1.ManagedFieldsEntry
	switch {
	case len(editors) > 0:
		entry = newest(editors)
	case scaler >= 0 && w.scales(): // that entry has no time, and another client would have taken its field
		entry = after.ManagedFields[scaler]
	case reflect.DeepEqual(before.ManagedFields, after.ManagedFields): // the same client has written twice in one second
		entry = newest(slices.DeleteFunc(slices.Clone(after.ManagedFields), func(e metav1.ManagedFieldsEntry) bool { return e.Subresource != "" }))
		ownsReplicas := entry.FieldsV1 != nil && bytes.Contains(entry.FieldsV1.GetRawBytes(), []byte(`"f:replicas"`))
		if entry.Time == nil || !ownsReplicas && w.scales() {
			return
		}
		w.inferred, entry.Time = entry.Time.Time, nil
	}
	if entry.Subresource != scalePart || past.IsSystemClient(entry.Manager) { // scaling to 0 leaves no entry, so no other number counts either
		w.Client = entry.Manager
	}
	if entry.Time != nil {
		w.setTime(entry.Time.Time)
	}
}

// newest returns the entry with the latest time, or a zero entry if there is none.
func newest(entries []metav1.ManagedFieldsEntry) (found metav1.ManagedFieldsEntry) {
	for _, e := range entries {
		if found.Time == nil || found.Time.Before(e.Time) {
			found = e
		}
	}
	return found
}

// dropOldClients takes the client from a write that is known to be later than the one that it was inferred from.
func (l *Log) dropOldClients() {
	for _, w := range l.writes {
		if !w.inferred.IsZero() && w.earliest.Sub(w.inferred) > actionPause {
			w.Client = ""
		}
	}
}

func (w *Write) scales() bool {
	return w.Verb == Changed && replicasOf(w.Before) != replicasOf(w.After)
}

func replicasOf(kv past.KeyValue) int64 {
	object, err := registry.Decode(kv.Value)
	if err != nil {
		return 0
	}
	replicas, _, _ := unstructured.NestedInt64(object.Object, "spec", "replicas")
	return replicas
}

// isReaction reports whether Kubernetes, or the object's own controller, has made a creation or a change.
func (w *Write) isReaction() bool {
	d := w.asDeletion()
	switch {
	case past.IsSystemClient(w.Client):
		return !w.takesEndpoints()
	case w.Client == "" && d.is("endpoints") && w.isOnlyBySystem(d):
		return true
	case w.Verb == Changed:
		return metav1.GetControllerOf(w.meta) != nil && slices.ContainsFunc(w.meta.ManagedFields, func(e metav1.ManagedFieldsEntry) bool {
			return e.Manager == w.Client && e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:ownerReferences"`))
		})
	case w.meta.Annotations[HookAnnotation] != "": // one that has failed stays; dropSpentHooks drops the others
		return metav1.GetControllerOf(w.meta) != nil
	case d.is("serviceaccounts"):
		return w.Name == "default" || d.isHousekeeping()
	case d.is("persistentvolumes"):
		return w.meta.Annotations["pv.kubernetes.io/provisioned-by"] != "" && w.Client != apiwrite.FieldManager
	}
	return d.isHousekeeping()
}

// takesEndpoints reports whether Kubernetes has overwritten Endpoints that somebody else had written, because their Service has got
// a selector. It doesn't write them back when the selector is removed.
func (w *Write) takesEndpoints() bool {
	if w.Verb != Changed || !w.asDeletion().is("endpoints") || !past.IsSystemClient(w.Client) {
		return false
	}
	before, err := registry.Metadata(w.Before.Value)
	return err == nil && len(before.ManagedFields) > 0 &&
		!slices.ContainsFunc(before.ManagedFields, func(e metav1.ManagedFieldsEntry) bool { return past.IsSystemClient(e.Manager) })
}

// dropSpentHooks drops the creations of the hooks that Helm has deleted after their work.
func (l *Log) dropSpentHooks() {
	spent := map[types.UID]bool{}
	for _, d := range l.deletions {
		if d.routine && d.meta != nil && strings.Contains(d.meta.Annotations[HookAnnotation+"-delete-policy"], "hook-succeeded") {
			spent[d.meta.UID] = true
		}
	}
	l.writes = slices.DeleteFunc(l.writes, func(w *Write) bool { return w.Verb == Created && w.meta != nil && spent[w.meta.UID] })
}

// undeletedAfter is the age from which an object can't have been created just now, even if clocks differ.
const undeletedAfter = time.Minute

// findUndeletions gives our name to the creations that an undelete has written to etcd. They have their old UIDs, times and managers.
func (l *Log) findUndeletions() {
	gone := map[types.UID]int64{}
	for _, d := range slices.Backward(l.deletions) {
		if d.meta != nil {
			gone[d.meta.UID] = d.began
		}
	}
	for _, w := range l.writes {
		if w.Verb == Deleted && w.meta != nil { // it may have been decrypted
			gone[w.meta.UID] = cmp.Or(gone[w.meta.UID], w.Revision)
		}
	}
	for i, w := range l.writes {
		if w.Verb != Created || w.meta == nil {
			continue
		}
		together := i > 0 && l.writes[i-1].Revision == w.Revision && l.writes[i-1].Client == apiwrite.FieldManager // in one transaction
		earliest, latest := l.timeAround(w.Revision)
		deleted := gone[w.meta.UID] > 0 && gone[w.meta.UID] < w.Revision
		old := w.dated && earliest.Sub(w.earliest) > undeletedAfter
		guessed := (old || together) && !l.in.Recorded
		if deleted || guessed {
			w.Client, w.earliest, w.latest, w.dated = apiwrite.FieldManager, earliest, latest, false
		}
	}
}

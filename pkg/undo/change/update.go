package change

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// This file decides what a step writes to an object that stays.

// decideUpdate returns the object as it has to be written, or nil if it stays as it is.
func (s *Step) decideUpdate(now *unstructured.Unstructured) *unstructured.Unstructured {
	wanted, _ := registry.Decode(s.wanted) // describe has checked both
	made, _ := registry.Decode(s.made)
	present := past.Content(now)
	merged, conflicts := takeBack(past.Content(wanted), past.Content(made), present)
	if s.is("persistentvolumes") { // KeepState decides about the claim
		conflicts = slices.DeleteFunc(conflicts, func(path string) bool { return strings.HasPrefix(path, ".spec.claimRef.") })
	}
	if len(conflicts) > 0 {
		s.Reason = reason.Of(reason.ChangedLater, s.editorOf(conflicts[0]), conflicts[0])
		return nil
	}
	update := withContent(now, merged)
	s.LeftOut = append(KeepState(now, update, now.GetUID() != wanted.GetUID()), s.removed.missing(now)...)
	if reflect.DeepEqual(past.Content(update), present) {
		s.finish()
		return nil
	}
	fields := past.Compare(present, past.Content(update))
	if client, path := s.setAgain(fields); path != "" {
		s.Reason = reason.Of(reason.ChangedLater, client, path)
		return nil
	}
	s.Fields = fields
	s.removed.restore(update)
	return update
}

// setAgain returns one of some fields that somebody has given the action's value again, and their client. The path is empty if
// there is none.
func (s *Step) setAgain(fields []past.Field) (client, path string) {
	open := map[string]bool{}
	for _, f := range fields {
		open[f.Path] = f.Path != lastApplied
	}
	for _, w := range slices.Backward(s.later) {
		before, after := contentOf(w.Before.Value), contentOf(w.After.Value)
		if before == nil || after == nil {
			continue
		}
		for _, f := range past.Compare(before, after) {
			if open[f.Path] && w.Client != apiwrite.FieldManager {
				return cmp.Or(w.Client, unknownClient), f.Path
			}
			delete(open, f.Path)
		}
	}
	return "", ""
}

// editorOf returns the client that has last changed a field since the action, as far as the history shows.
func (s *Step) editorOf(path string) string {
	overlaps := func(f past.Field) bool { return strings.HasPrefix(f.Path, path) || strings.HasPrefix(path, f.Path) }
	for _, w := range slices.Backward(s.later) {
		if slices.ContainsFunc(past.Compare(contentOf(w.Before.Value), contentOf(w.After.Value)), overlaps) {
			return cmp.Or(w.Client, unknownClient)
		}
	}
	return unknownClient
}

// acceptDefaults adds to the wanted object the fields that the API server has added to an update. No write can remove those.
func (s *Step) acceptDefaults(sent, answer *unstructured.Unstructured) (added bool) {
	defaults := additions(past.Content(sent), past.Content(answer))
	if len(defaults) == 0 {
		return false
	}
	wanted, _ := registry.Decode(s.wanted) // describe has checked it
	completed, _ := takeBack(defaults, tree{}, past.Content(wanted))
	s.wanted, _ = withContent(wanted, completed).MarshalJSON() // it was decoded from such a value
	return true
}

// additions returns the fields that only the second of two objects has.
func additions(before, after tree) tree {
	added := tree{}
	for name, value := range after {
		earlier, was := before[name].(tree)
		later, is := value.(tree)
		if was && is {
			if below := additions(earlier, later); len(below) > 0 {
				added[name] = below
			}
		} else if before[name] == nil {
			added[name] = value
		}
	}
	return added
}

// removed is the metadata that an action has dropped while it changed an object's content, as kubectl replace does.
type removed struct {
	finalizers []string
	owners     []metav1.OwnerReference
}

// add compares the stored values before and after a write.
func (r *removed) add(beforeValue, afterValue []byte) {
	before, beforeErr := registry.Metadata(beforeValue)
	after, afterErr := registry.Metadata(afterValue)
	if beforeErr != nil || afterErr != nil {
		return
	}
	for _, name := range before.Finalizers {
		if !slices.Contains(after.Finalizers, name) && !slices.Contains(r.finalizers, name) {
			r.finalizers = append(r.finalizers, name)
		}
	}
	for _, owner := range before.OwnerReferences {
		if !hasOwner(after, owner) {
			r.owners = append(r.owners, owner)
		}
	}
}

func hasOwner(object metav1.Object, owner metav1.OwnerReference) bool {
	return slices.ContainsFunc(object.GetOwnerReferences(), func(o metav1.OwnerReference) bool { return o.Kind == owner.Kind && o.Name == owner.Name })
}

// missing returns the path of the owners, if the object lacks one. They don't go back: Kubernetes deletes an object whose owner is gone.
func (r *removed) missing(now *unstructured.Unstructured) []string {
	if slices.ContainsFunc(r.owners, func(owner metav1.OwnerReference) bool { return !hasOwner(now, owner) }) {
		return []string{".metadata.ownerReferences"}
	}
	return nil
}

func (r *removed) restore(update *unstructured.Unstructured) {
	for _, name := range r.finalizers {
		if !slices.Contains(update.GetFinalizers(), name) {
			update.SetFinalizers(append(update.GetFinalizers(), name))
		}
	}
}

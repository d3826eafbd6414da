package undo

import (
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

const apiServices = "apiservices"

// Blocker is an object that keeps a deletion from ending, and that comes back afterwards if it is removed.
type Blocker struct {
	registry.Object
	// Finalizers are those that their operators have not removed. An APIService that doesn't answer has none.
	Finalizers []string

	now past.KeyValue
}

// blockers returns what the deletion waits for, except for what Kubernetes ends by itself. A Pod is never one: without its
// kubelet's word, it may still be running. Of those others, it remembers one for [heldDeletion.howToEnd].
func (w *heldDeletion) blockers(ctx context.Context, live past.Source, going []past.KeyValue) (found []Blocker, err error) {
	discovery := slices.ContainsFunc(going, func(kv past.KeyValue) bool {
		return hasCondition(kv.Value, "NamespaceDeletionDiscoveryFailure", "True")
	})
	foreground := slices.ContainsFunc(going, func(kv past.KeyValue) bool { // it also waits for what it owns elsewhere
		object, err := registry.Metadata(kv.Value)
		return err == nil && slices.Contains(object.Finalizers, "foregroundDeletion")
	})
	awaited := func(o registry.Object, key string) bool { return w.target.contains(o) || foreground && w.owned[key] }
	want := func(kv past.KeyValue) bool {
		o, ok := w.target.parse(kv.Key)
		return ok && (awaited(o, kv.Key) || discovery && o.Resource == apiServices)
	}
	w.other = nil
	filled := map[registry.Object]bool{} // a namespace or a definition goes only after its objects
	for kv, err := range past.Select(ctx, live, w.target.all(), 0, want) {
		if err != nil {
			return nil, err
		}
		o, _ := w.target.parse(kv.Key)
		if !awaited(o, kv.Key) {
			if w.readAt[kv.Key] > 0 && hasCondition(kv.Value, "Available", "False") {
				found = append(found, Blocker{Object: o, now: kv})
			}
			continue
		}
		filled[namespaceOf(o)], filled[definitionOf(o)] = true, true
		hasPod := w.other != nil && w.other.Resource == "pods" // claims wait for Pods
		if finalizers := operatorsOnly(kv.Value); finalizers != nil && (o.Resource != "pods" || o.Group != "") {
			found = append(found, Blocker{o, finalizers, kv})
		} else if deletedAt(&kv) != nil && !(Object{Object: o}).holdsOthers() && !hasPod {
			w.other = &Blocker{o, finalizers, kv}
		}
	}
	return slices.DeleteFunc(found, func(b Blocker) bool { return filled[b.Object] || discovery && b.Resource == namespaces }), nil
}

// operatorsOnly returns the finalizers of an object that is being deleted, unless one of them is Kubernetes' own.
func operatorsOnly(value []byte) []string {
	object, err := registry.Metadata(value)
	if err != nil || object.DeletionTimestamp == nil || slices.ContainsFunc(object.Finalizers, func(name string) bool {
		domain, _, _ := strings.Cut(name, "/")
		return name == "orphan" || name == "foregroundDeletion" || strings.HasSuffix("."+domain, ".kubernetes.io") || domain == "customresourcecleanup.apiextensions.k8s.io"
	}) {
		return nil
	}
	return object.Finalizers
}

func hasCondition(value []byte, kind, status string) bool {
	object, err := registry.Decode(value)
	if err != nil {
		return false
	}
	conditions, _, _ := unstructured.NestedSlice(object.Object, "status", "conditions")
	for _, condition := range conditions {
		if c, ok := condition.(map[string]any); ok && c["type"] == kind && c["status"] == status {
			return true
		}
	}
	return false
}

// describe says why one of the target's objects is still there.
func (w *heldDeletion) describe(kv past.KeyValue) string {
	object, _ := w.target.parse(kv.Key)
	return object.String() + ": " + blocking(kv.Value)
}

// unblock removes blockers, if that loses nothing and the user agrees.
func (w *heldDeletion) unblock(ctx context.Context, s past.Source, o *waitOptions, blockers []Blocker) (removed bool, err error) {
	var harm string
	err = retry(ctx, o.Say, func() (err error) {
		harm, err = w.harm(ctx, s, o.Preview, blockers)
		return err
	})
	switch {
	case err != nil:
		return false, err
	case harm != "":
		if text := "the deletion seems blocked, but ending it would " + harm; text != w.said {
			o.Say(text)
			w.said = text
		}
		return false, nil
	case !o.Blocked(blockers):
		o.Blocked = nil
		return false, nil
	}
	for _, b := range blockers {
		if b.Finalizers == nil && !slices.Contains(w.Removed, b.Object) {
			w.Removed = append(w.Removed, b.Object)
		}
		if err := retry(ctx, o.Say, func() error { return o.Remove(ctx, b.now) }); err != nil {
			return false, err
		}
	}
	return true, nil
}

// howToEnd returns the command that removes the first blocker, after a semicolon.
func (w *heldDeletion) howToEnd(blockers []Blocker) string {
	if len(blockers) == 0 && w.other == nil {
		return ""
	}
	if len(blockers) == 0 && w.other.Finalizers == nil {
		object := []string{w.other.ResourceName() + "/" + w.other.Name}
		if w.other.Namespace != "" {
			object = append(object, "-n", w.other.Namespace)
		}
		if w.other.Resource == "pods" {
			return "; if the node of this Pod is switched off, it ends with: " + command.Join(append([]string{"kubectl", "delete", "--force"}, object...))
		}
		return "; see what this waits for: " + command.Join(append([]string{"kubectl", "describe"}, object...))
	}
	b := w.other
	if len(blockers) > 0 {
		b = &blockers[0]
	}
	if b.Finalizers == nil {
		return "; it ends when this API answers again, or with: " + command.Join([]string{"kubectl", "delete", "apiservice/" + b.Name})
	}
	patch := []string{"kubectl", "patch", b.ResourceName() + "/" + b.Name, "--type=merge", "-p", `{"metadata":{"finalizers":null}}`}
	if b.Namespace != "" {
		patch = append(patch, "-n", b.Namespace)
	}
	return "; if the operator of " + strings.Join(b.Finalizers, ", ") + " is gone, it ends with: " + command.Join(patch)
}

package planner

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/change"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// judgeReplaced is judge for an object whose key has another one now. A claim's data may still be on its old volume.
func (w *world) judgeReplaced(ctx context.Context, o *Object, now past.KeyValue) (*Left, error) {
	left := o.CompareWithSuccessor(now, w.target.Object == o.Object)
	if left.Reason.Code == reason.ExistsAgain && !w.target.Cancels && o.awaitsWriter(now) {
		return nil, nil
	}
	compared := left.Reason.Code == reason.ExistsAgain || left.Reason.Code == reason.Replaced
	if o.Group != "" || o.Resource != ClaimType || !compared {
		return &left, nil
	}
	claim, err := registry.Decode(o.Lost.Value)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(left.Differs, ".spec.volumeName") {
		if successor, err := registry.Decode(now.Value); err != nil || !isBound(claim) || isBound(successor) {
			return &left, err
		}
		left.Differs, left.Reason = append(left.Differs, ".status.phase"), reason.Of(reason.Replaced) // it names the volume, and doesn't get it
	}
	volume, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName")
	switch obstacle, err := w.judgeClaim(ctx, o, claim); {
	case err != nil:
		return nil, err
	case obstacle != nil && !obstacle.NeedsNewUID:
		o.Risk = obstacle.Reason.String()
	case volume != "" && o.Risk == "":
		left.Volume = volume
	}
	return &left, nil
}

// awaitsWriter reports whether an object's successor is our copy, and still lacks its status or its field managers.
func (o *Object) awaitsWriter(now past.KeyValue) bool {
	old, oldErr := registry.Decode(o.Lost.Value)
	made, madeErr := registry.Decode(now.Value)
	if errors.Join(oldErr, madeErr) != nil || !apiwrite.IsUnfinished(made.GetManagedFields()) {
		return false
	}
	return o.IsCustom() && apiwrite.LacksStatus(made, old) || apiwrite.HasTakenFields(apiwrite.FieldManager, made, old)
}

func isBound(claim *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(claim.Object, "status", "phase")
	return phase == string(corev1.ClaimBound)
}

// CompareWithSuccessor says how an object differs from the one that has its key now. It counts as missing, unless the new one says the
// same, or Kubernetes has made it. A Service's new address counts only if the user has named just that Service.
func (o *Object) CompareWithSuccessor(now past.KeyValue, named bool) Left {
	left := Left{Object: *o, Reason: reason.Of(reason.ExistsAgain)}
	after, afterErr := registry.Decode(now.Value)
	byHand := afterErr == nil && len(after.GetOwnerReferences()) == 0
	made := o.Meta != nil && metav1.GetControllerOf(o.Meta) != nil
	disposable := made && history.IsReplaceable(o.Object) && !byHand
	routes := o.Group == "" && (o.Resource == "endpoints" || o.Resource == "ipaddresses")
	if disposable || routes || Rank(o.Object) == Rank(registry.Object{Resource: madeAtOnce}) {
		return left
	}
	if afterErr == nil && after.GetDeletionTimestamp() != nil {
		left.Reason = reason.Of(reason.ReplacedTerminating)
		return left
	}
	before, beforeErr := registry.Decode(o.Lost.Value)
	if beforeErr != nil || afterErr != nil {
		left.Reason = reason.Of(reason.ReplacedEncrypted)
		return left
	}
	if o.Group == "" && after.GetKind() == "Node" { // what describes the machine as it is now is no loss
		change.KeepState(after, before, true)
		before.SetAnnotations(nil)
		labels := before.GetLabels()
		for name, value := range after.GetLabels() {
			if _, had := labels[name]; had && strings.Contains(name, "kubernetes.io/") {
				labels[name] = value
			}
		}
		before.SetLabels(labels)
	}
	for _, object := range []*unstructured.Unstructured{before, after} {
		address, _, _ := unstructured.NestedString(object.Object, "spec", "clusterIP")
		if apiwrite.Clean(object); named && address != "" {
			_ = unstructured.SetNestedField(object.Object, address, "spec", "clusterIP")
		}
		delete(object.Object, "apiVersion")
	}
	left.Differs = slices.Concat(lostEntries("labels", before.GetLabels(), after.GetLabels()), lostEntries("annotations", before.GetAnnotations(), after.GetAnnotations()))
	delete(before.Object, "metadata")
	delete(after.Object, "metadata")
	for _, field := range past.Compare(before.Object, after.Object) {
		left.Differs = append(left.Differs, field.Path)
	}
	if slices.Sort(left.Differs); len(left.Differs) > 0 {
		left.Reason = reason.Of(reason.Replaced)
	}
	return left
}

// bookkeeping are the beginnings of the annotations in which Kubernetes and common tools keep their own records.
var bookkeeping = []string{
	corev1.LastAppliedConfigAnnotation, "deployment.kubernetes.io/", "deprecated.daemonset.template.generation", "batch.kubernetes.io/",
	"pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/", "control-plane.alpha.kubernetes.io/leader",
	"autoscaling.alpha.kubernetes.io/conditions", "autoscaling.alpha.kubernetes.io/current-metrics", "reconcile.fluxcd.io/", "cattle.io/status",
}

// lostEntries returns the paths of the labels or annotations that the new object lacks, or has with other values.
func lostEntries(field string, before, after map[string]string) (paths []string) {
	for name, value := range before {
		own := field == "annotations" && slices.ContainsFunc(bookkeeping, func(start string) bool { return strings.HasPrefix(name, start) })
		if now, kept := after[name]; !own && (!kept || now != value) {
			paths = append(paths, ".metadata."+field+"["+name+"]")
		}
	}
	return paths
}

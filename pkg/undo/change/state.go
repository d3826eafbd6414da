package change

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const reclaimPolicy = "persistentVolumeReclaimPolicy"

// KeepState gives wanted those fields of now in which Kubernetes records the present. The API server would take the old
// values, and they would do harm. It returns the paths of those that the user may miss.
func KeepState(now, wanted *unstructured.Unstructured, replaced bool) (leftOut []string) {
	switch now.GetAPIVersion() + " " + now.GetKind() {
	case "v1 Node":
		keepTaints(now, wanted)
		leftOut = keepField(now, wanted, "podCIDR") // another Node may have the old range by now
		keepField(now, wanted, "podCIDRs")          // the API server ignores a change of this alone
		// The network plugin and the storage drivers describe the machine in annotations.
		if replaced {
			keepAnnotations(now, wanted, func(name string) bool { return now.GetAnnotations()[name] != "" })
		}
	case "v1 PersistentVolumeClaim": // a claim that names the volume of another claim is lost
		keepAnnotations(now, wanted, func(name string) bool {
			return strings.HasPrefix(name, "pv.kubernetes.io/") || strings.HasPrefix(name, "volume.kubernetes.io/") || strings.HasPrefix(name, "volume.beta.kubernetes.io/")
		})
		leftOut = keepField(now, wanted, "volumeName")
	case "v1 PersistentVolume": // a volume that names a deleted claim is released, and may lose its disk
		phase, _, _ := unstructured.NestedString(now.Object, "status", "phase")
		claimed, _, _ := unstructured.NestedString(wanted.Object, "spec", "claimRef", "uid")
		rescued := phase == "Available" && claimed != ""
		unclaimed := phase == "Released" || phase == "Failed" || rescued
		if policy, _, _ := unstructured.NestedString(wanted.Object, "spec", reclaimPolicy); policy != "Retain" && unclaimed {
			leftOut = keepField(now, wanted, reclaimPolicy) // only this has saved its disk
		}
		if !replaced && phase != "Bound" && claimed == "" {
			break
		}
		keepAnnotations(now, wanted, func(name string) bool { return strings.HasPrefix(name, "pv.kubernetes.io/") })
		claim := fieldPath{"spec", "claimRef"}
		old, _, _ := unstructured.NestedStringMap(wanted.Object, claim...)
		if present, _, _ := unstructured.NestedStringMap(now.Object, claim...); old["namespace"] != present["namespace"] || old["name"] != present["name"] {
			leftOut = append(leftOut, ".spec.claimRef")
		}
		*wanted = *with(wanted, now, claim)
	}
	return leftOut
}

// keepField keeps a field of the spec, and returns its path if it had another text.
func keepField(now, wanted *unstructured.Unstructured, name string) (leftOut []string) {
	field := fieldPath{"spec", name}
	old, _, _ := unstructured.NestedString(wanted.Object, field...)
	if present, _, _ := unstructured.NestedString(now.Object, field...); old != present && old != "" {
		leftOut = []string{".spec." + name}
	}
	*wanted = *with(wanted, now, field)
	return leftOut
}

func keepAnnotations(now, wanted *unstructured.Unstructured, keep func(name string) bool) {
	all := map[string]string{}
	maps.Copy(all, wanted.GetAnnotations())
	maps.DeleteFunc(all, func(name, _ string) bool { return keep(name) })
	for name, value := range now.GetAnnotations() {
		if keep(name) {
			all[name] = value
		}
	}
	if len(all) == 0 {
		all = nil
	}
	wanted.SetAnnotations(all)
}

// keepTaints keeps the taints that follow from a Node's condition. An old "unreachable" would evict its Pods. So would
// "out-of-service", but people set that, so it can be taken back.
func keepTaints(now, wanted *unstructured.Unstructured) {
	const list = "taints"
	old, _, _ := unstructured.NestedSlice(wanted.Object, "spec", list)
	present, _, _ := unstructured.NestedSlice(now.Object, "spec", list)
	wasOut := slices.ContainsFunc(old, func(taint any) bool { return keyOf(taint) == corev1.TaintNodeOutOfService })
	taints := slices.DeleteFunc(old, isCondition)
	for i, taint := range present { // in their places, so that equal lists stay equal
		if isCondition(taint) && (keyOf(taint) != corev1.TaintNodeOutOfService || wasOut) {
			taints = slices.Insert(taints, min(i, len(taints)), taint)
		}
	}
	if unstructured.RemoveNestedField(wanted.Object, "spec", list); len(taints) > 0 {
		_ = unstructured.SetNestedSlice(wanted.Object, taints, "spec", list)
	}
}

func keyOf(taint any) string {
	fields, _ := taint.(map[string]any)
	key, _ := fields["key"].(string)
	return key
}

func isCondition(taint any) bool {
	key := keyOf(taint)
	return strings.HasPrefix(key, "node.kubernetes.io/") || strings.HasPrefix(key, "node.cloudprovider.kubernetes.io/")
}

// DropNulls removes null fields that mean the same as no field: each version of Kubernetes prints other ones. In a
// built-in type these are all. A custom resource can give null a meaning, except in the metadata of a template.
func DropNulls(value any, builtIn bool) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			if field == nil && (builtIn || name == "creationTimestamp") {
				delete(value, name)
			}
			DropNulls(field, builtIn)
		}
	case []any:
		for _, element := range value {
			DropNulls(element, builtIn)
		}
	}
}

// RevertedTo returns the object with its earlier content, and with its current status and the current metadata that the
// API server and controllers set.
func RevertedTo(now, then *unstructured.Unstructured) *unstructured.Unstructured {
	reverted := then.DeepCopy()
	reverted.SetGroupVersionKind(schema.FromAPIVersionAndKind(now.GetAPIVersion(), now.GetKind()))
	for _, field := range []string{
		"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields",
		"deletionTimestamp", "deletionGracePeriodSeconds", "ownerReferences", "finalizers",
	} {
		value, there, _ := unstructured.NestedFieldCopy(now.Object, "metadata", field)
		if !there {
			unstructured.RemoveNestedField(reverted.Object, "metadata", field)
			continue
		}
		_ = unstructured.SetNestedField(reverted.Object, value, "metadata", field)
	}
	if status, there := now.Object["status"]; there {
		reverted.Object["status"] = status
	} else {
		delete(reverted.Object, "status")
	}
	return reverted
}

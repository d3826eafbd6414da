package history

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

const (
	namespaces  = "namespaces"
	definitions = "customresourcedefinitions"
)

// understand finds the cause of each deletion, and what its key has now.
func (l *Log) understand(ctx context.Context) error {
	if err := l.findUndone(ctx); err != nil {
		return err
	}
	if err := l.findReleases(ctx); err != nil {
		return err
	}
	slices.SortFunc(l.deletions, func(a, b *deletion) int { return cmp.Or(cmp.Compare(a.began, b.began), cmp.Compare(a.key, b.key)) })
	l.link()
	for _, d := range l.deletions {
		if d.undone && d.parent == nil { // it is no accident, but it is a write that can be undone
			d.routine = d.routine || !l.in.Writes
			continue
		}
		uninstalled := d.whole > 0 && d.is("jobs") // without a finished Job, the release's next upgrade would run it again
		if d.parent == nil && !uninstalled {
			expired := d.began > l.To && d.expires()
			d.routine = d.routine || d.isHousekeeping() || expired
		}
	}
	l.spareDependents()
	l.skipHiddenMarks()
	changed := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool { // by controllers that saw the deletion, or by Helm
		return d.value.ModRevision <= d.revision() || d.revision() < l.From
	})
	if err := l.readValues(ctx, changed, (*deletion).revision); err != nil {
		return err
	}
	if err := l.lookNow(ctx); err != nil {
		return err
	}
	if err := l.findReinstalled(ctx); err != nil {
		return err
	}
	return l.spareDisowned(ctx, l.in.Now)
}

func (d *deletion) root() *deletion {
	for d.parent != nil {
		d = d.parent
	}
	return d
}

// revision returns the last revision before anything happened to the object, or to those that caused its deletion.
func (d *deletion) revision() int64 {
	own := cmp.Or(d.whole, d.began-1)
	if d.parent == nil {
		return own
	}
	return min(own, d.parent.revision())
}

// spareDependents counts an object as part of an accident if it was deleted shortly before its controller, as in
// "kubectl delete secrets,databases --all". Types that controllers replace all the time remain housekeeping.
func (l *Log) spareDependents() {
	controllers := map[types.UID]*deletion{}
	for _, d := range slices.Backward(l.deletions) {
		if d.meta == nil {
			continue
		}
		if owner := metav1.GetControllerOf(d.meta); owner != nil && d.parent == nil && !d.isReplaceable() {
			if p := controllers[owner.UID]; p != nil && !p.root().routine && !l.apart(d.began, p.began) {
				d.routine = false
			}
		}
		controllers[d.meta.UID] = d
	}
}

// IsReplaceable reports whether controllers make and delete objects of this type all the time.
func IsReplaceable(o registry.Object) bool { return (&deletion{Object: o}).isReplaceable() }

func (d *deletion) isReplaceable() bool {
	return d.is("pods", "replicasets", "controllerrevisions", "jobs", "endpointslices") || d.isEphemeral()
}

// skipHiddenMarks brings an encrypted object back as it was when its accident began. A later write may be the mark of its
// deletion, which can't be seen.
func (l *Log) skipHiddenMarks() {
	roots := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool { return d.parent != nil || d.routine })
	for _, group := range l.inGroups(roots) {
		for _, d := range group {
			if first := group[0].began; d.meta == nil && d.whole == 0 && d.value.CreateRevision < first {
				d.whole, d.older = first-1, d.value.ModRevision >= first
			}
		}
	}
}

// is reports whether the object is of a built-in resource.
func (d *deletion) is(resources ...string) bool {
	return d.Group == "" && slices.Contains(resources, d.Resource)
}

// places returns the namespace and the definition that an object may have.
func (d *deletion) places() []registry.Object {
	return []registry.Object{
		{Resource: namespaces, Name: d.Namespace},
		{Group: "apiextensions.k8s.io", Resource: definitions, Name: d.Resource + "." + d.Group},
	}
}

// link gives each deletion its parent: that of its owner, or else that of its namespace or its definition.
func (l *Log) link() {
	byUID, byName := map[types.UID][]*deletion{}, map[registry.Object][]*deletion{}
	for _, d := range l.deletions {
		if byName[d.Object] = append(byName[d.Object], d); d.meta != nil {
			byUID[d.meta.UID] = append(byUID[d.meta.UID], d)
		}
	}
	for _, d := range slices.Concat(l.deletions, l.deletions) { // a parent that went later may have got a cause of its own in the first round
		adopt := func(candidates []*deletion, owned bool) {
			for _, p := range candidates {
				if d.parent == nil && p.causes(d) {
					d.parent, d.owned = p, owned
				}
			}
		}
		if d.isReclaimed() {
			continue // nothing brings it back
		}
		if d.meta != nil {
			for _, owner := range d.meta.OwnerReferences {
				adopt(byUID[owner.UID], true)
			}
			for _, owner := range OwnerNames(d.Namespace, d.meta.OwnerReferences) { // an encrypted one has no UID
				adopt(slices.DeleteFunc(slices.Clone(byName[owner]), func(p *deletion) bool { return p.meta != nil || p.value.Key == "" }), true)
			}
		}
		adopt(byName[d.unnamedOwner()], true)
		places := d.places()
		adopt(byName[places[0]], false)
		for _, p := range byName[places[1]] {
			inNamespace := d.parent != nil && d.parent != p && !d.owned
			if inNamespace && p.causes(d) {
				d.also = p
			}
		}
		adopt(byName[places[1]], false)
	}
}

// causes reports whether a deletion, or the one that has caused it, was going on when another began.
func (d *deletion) causes(other *deletion) bool {
	root := d.root()
	existed := d.value.CreateRevision <= other.began && (d.again == 0 || d.again > other.began)
	return existed && root != other && root.began <= other.began
}

// unnamedOwner returns the object with which Kubernetes deletes this one, although no owner reference says so. It may be zero.
func (d *deletion) unnamedOwner() registry.Object {
	switch {
	case d.isToken():
		return registry.Object{Resource: "serviceaccounts", Namespace: d.Namespace, Name: d.meta.Annotations[corev1.ServiceAccountNameKey]}
	case d.is("endpoints"):
		return registry.Object{Resource: "services", Namespace: d.Namespace, Name: d.Name}
	case d.is("ipaddresses"):
		return registry.Object{Resource: "services", Namespace: d.field("spec", "parentRef", "namespace"), Name: d.field("spec", "parentRef", "name")}
	}
	return registry.Object{}
}

// isToken reports whether the object is a Secret with the token of a ServiceAccount.
func (d *deletion) isToken() bool {
	return d.is("secrets") && d.meta != nil && d.meta.Annotations[corev1.ServiceAccountUIDKey] != ""
}

// field returns a text of the object, or "".
func (d *deletion) field(path ...string) string {
	object, err := registry.Decode(d.value.Value)
	if err != nil {
		return ""
	}
	text, _, _ := unstructured.NestedString(object.Object, path...)
	return text
}

// isEphemeral reports whether only programs create and delete objects of this type.
func (d *deletion) isEphemeral() bool {
	switch d.Group {
	case "":
		return transient(d.Object) || d.is("certificatesigningrequests", "podcertificaterequests", "ipaddresses", "volumeattachments", "csistoragecapacities")
	case "crd.projectcalico.org":
		return slices.Contains([]string{"ipamhandles", "ipamblocks", "blockaffinities"}, d.Resource)
	case "cilium.io":
		return slices.Contains([]string{"ciliumidentities", "ciliumendpoints", "ciliumendpointslices"}, d.Resource)
	case "kyverno.io":
		return d.Resource == "updaterequests" || strings.HasSuffix(d.Resource, "reports")
	}
	return slices.Contains([]string{"wgpolicyk8s.io", "openreports.io", "reports.kyverno.io", "aquasecurity.github.io"}, d.Group)
}

// isHousekeeping reports whether an object is of those that go away in a healthy cluster.
func (d *deletion) isHousekeeping() bool {
	switch {
	case d.isEphemeral():
		return true
	case d.is("secrets") && d.Namespace == metav1.NamespaceSystem && strings.HasPrefix(d.Name, "bootstrap-token-"):
		return true
	case d.meta == nil:
		return false
	case metav1.GetControllerOf(d.meta) != nil:
		return true
	case strings.Contains(d.meta.Annotations[HookAnnotation+"-delete-policy"], "hook-succeeded") &&
		d.born && d.meta.Annotations[corev1.LastAppliedConfigAnnotation] == "":
		return true // Helm has made it, and not kubectl from Helm's output
	case d.Resource == "apiservices": // it comes and goes with a definition
		return d.meta.Labels["kube-aggregator.kubernetes.io/automanaged"] != ""
	case d.is("nodes"):
		return bytes.Contains(registry.Unpack(d.value.Value), []byte("ToBeDeletedByClusterAutoscaler")) // its taint
	case d.is("configmaps"):
		return strings.HasPrefix(d.Name, "kubectl-etcd-undelete-")
	case d.is("pods"):
		phase := corev1.PodPhase(d.field("status", "phase"))
		return phase == corev1.PodSucceeded || phase == corev1.PodFailed || d.meta.Labels["app.kubernetes.io/managed-by"] == "kubectl-etcd"
	}
	return d.isReclaimed() || d.is("jobs") && d.hasFinished()
}

// isReclaimed reports whether the object is a volume that Kubernetes has deleted with its disk.
func (d *deletion) isReclaimed() bool {
	return d.is("persistentvolumes") && d.field("status", "phase") == string(corev1.VolumeReleased) &&
		d.field("spec", "persistentVolumeReclaimPolicy") == string(corev1.PersistentVolumeReclaimDelete)
}

// expires reports whether the object is a Job that deletes itself. A backup doesn't show that it has finished later.
func (d *deletion) expires() bool {
	if !d.is("jobs") {
		return false
	}
	job, err := registry.Decode(d.value.Value)
	if err != nil {
		return false
	}
	_, limited, _ := unstructured.NestedInt64(job.Object, "spec", "ttlSecondsAfterFinished")
	return limited
}

func (d *deletion) hasFinished() bool {
	job, err := registry.Decode(d.value.Value)
	if err != nil {
		return false
	}
	conditions, _, _ := unstructured.NestedSlice(job.Object, "status", "conditions")
	for _, condition := range conditions {
		if c, ok := condition.(map[string]any); ok && c["status"] == "True" && (c["type"] == "Complete" || c["type"] == "Failed") {
			return true
		}
	}
	return false
}

// isRebuilt reports whether Kubernetes makes the object again by itself, or it comes with its Service.
func (d *deletion) isRebuilt() bool {
	return transient(d.Object) || d.is("ipaddresses") || d.is("endpoints") && d.parent != nil ||
		d.is("pods", "endpointslices") && d.meta != nil && metav1.GetControllerOf(d.meta) != nil
}

// lookNow finds out what the keys have now. The history of the running etcd shows which of them exist.
func (l *Log) lookNow(ctx context.Context) error {
	asked := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool {
		knownGone := !l.compared && d.gone > 0 && d.again == 0
		return transient(d.Object) || knownGone
	})
	for chunk := range slices.Chunk(asked, 500) {
		wanted := make([]past.Version, len(chunk))
		for i, d := range chunk {
			wanted[i] = past.Version{Key: d.key, Revision: l.seen} // a namespace that has gone since took objects that the log lacks
		}
		found, err := past.GetAll(ctx, l.in.Now, wanted)
		if err != nil {
			return err
		}
		for i, d := range chunk {
			if kv := found[i]; kv != nil {
				d.now = d.presenceOf(*kv)
			}
			if d.now == replaced {
				d.successor = *found[i]
			}
		}
	}
	return nil
}

// hasUnfinishedCopy reports whether the object's successor is a copy from an undelete that has not brought back all that it owned.
func (d *deletion) hasUnfinishedCopy() bool {
	successor, err := registry.Metadata(d.successor.Value)
	return err == nil && apiwrite.IsUnfinished(successor.ManagedFields)
}

func (d *deletion) presenceOf(kv past.KeyValue) presence {
	meta, err := registry.Metadata(kv.Value)
	switch readable := err == nil && d.meta != nil; {
	case err == nil && d.meta == nil && meta.DeletionTimestamp != nil && kv.CreateRevision == d.value.CreateRevision:
		return going // its mark shows although it is encrypted
	case readable && meta.UID != d.meta.UID, !readable && !bytes.Equal(kv.Value, d.value.Value):
		return replaced
	case readable && meta.DeletionTimestamp != nil:
		return going
	}
	return back
}

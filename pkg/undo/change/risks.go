package change

import (
	"cmp"
	"context"
	"fmt"
	"reflect"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/pager"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This file finds the steps that can destroy data.

const definitionType = "customresourcedefinitions"

// holdsData reports whether the object's deletion can destroy data that no undo brings back.
func (s *Step) holdsData() bool {
	return s.is("persistentvolumeclaims", "persistentvolumes", "namespaces") || s.Resource == definitionType
}

// RiskOfUpdate returns the data that the update of an object destroys, or "". If it lets a StatefulSet replace a deleted claim with
// an empty one, lost is that claim.
func (c *Cluster) RiskOfUpdate(ctx context.Context, now, update *unstructured.Unstructured) (risk string, lost registry.Object) {
	switch now.GetKind() {
	case "StatefulSet":
		before, after := ordinalsOf(now), ordinalsOf(update)
		if len(before.outside(after)) > 0 && deletesClaims(update, "whenScaled") {
			return "the claims of the Pods that it scales away", lost
		}
		if !deletesClaims(now, "whenScaled") {
			break
		}
		for _, ordinal := range after.outside(before) {
			if claim := c.missingClaim(ctx, now, ordinal); claim.Name != "" {
				return "the link to the volume of the deleted claim " + claim.Name, claim
			}
		}
	case "CustomResourceDefinition":
		before, _, _ := unstructured.NestedSlice(now.Object, "spec", "versions")
		after, _, _ := unstructured.NestedSlice(update.Object, "spec", "versions")
		if !reflect.DeepEqual(before, after) {
			return "the fields of its custom resources that the earlier schema lacks", lost
		}
	}
	return "", lost
}

// mostPods is more than a cluster can run. A mistyped number of replicas may be far higher.
const mostPods = 1 << 18

// ordinals are the numbers of a StatefulSet's Pods, from start up to but without end.
type ordinals struct{ start, end int64 }

func ordinalsOf(set *unstructured.Unstructured) ordinals {
	start, _, _ := unstructured.NestedInt64(set.Object, "spec", "ordinals", "start")
	replicas, _, _ := unstructured.NestedInt64(set.Object, "spec", "replicas")
	return ordinals{start, start + min(replicas, mostPods)}
}

// outside returns those of the ordinals that some others lack.
func (o ordinals) outside(others ordinals) (found []int64) {
	for ordinal := o.start; ordinal < o.end; ordinal++ {
		if ordinal < others.start || ordinal >= others.end {
			found = append(found, ordinal)
		}
	}
	return found
}

// missingClaim returns a claim of one of a StatefulSet's Pods that can't be found, or is being deleted. It is zero if there is none.
func (c *Cluster) missingClaim(ctx context.Context, set *unstructured.Unstructured, ordinal int64) registry.Object {
	var typed appsv1.StatefulSet
	if runtime.DefaultUnstructuredConverter.FromUnstructured(set.Object, &typed) != nil {
		return registry.Object{}
	}
	for _, template := range typed.Spec.VolumeClaimTemplates {
		claim := Step{kind: corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim")}
		claim.Resource, claim.Namespace, claim.Name = "persistentvolumeclaims", typed.Namespace, fmt.Sprint(template.Name, "-", typed.Name, "-", ordinal)
		_ = c.get(ctx, &claim) // a claim that can't be read needs the consent too
		if found, err := registry.Metadata(claim.now); err != nil || found.DeletionTimestamp != nil {
			return claim.Object.Object
		}
	}
	return registry.Object{}
}

// deletesClaims reports whether a StatefulSet's claims are deleted on an occasion: whenScaled or whenDeleted.
func deletesClaims(set *unstructured.Unstructured, occasion string) bool {
	policy, _, _ := unstructured.NestedString(set.Object, "spec", "persistentVolumeClaimRetentionPolicy", occasion)
	return policy == "Delete"
}

// mayOwnData reports whether the object is of a kind that commonly owns claims or namespaces.
func (s *Step) mayOwnData() bool {
	now, err := registry.Decode(s.now)
	return s.Group != "" || err == nil && deletesClaims(now, "whenDeleted")
}

// findRisks sets the risk of the deletions that can destroy data, by themselves or through the claims and namespaces they own.
func (c *Cluster) findRisks(ctx context.Context, deletions []*Step) error {
	owners, places := map[types.UID]*Step{}, map[place]bool{}
	for _, s := range deletions {
		switch made, err := registry.Metadata(s.made); {
		case s.unseen:
			s.Risk = "all that it holds, which may be somebody else's: not every type can be listed"
		case s.is("namespaces"):
			s.Risk = "all that is in it"
		case s.Resource == definitionType:
			s.Risk = "all its custom resources"
		case s.holdsData():
			s.Risk = "the data on its disk"
		case err == nil:
			if made.Annotations["helm.sh/resource-policy"] == "keep" {
				s.Risk = "its content, which Helm itself would keep"
			}
			owners[made.UID], places[place{corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"), s.Namespace}] = s, true
			if s.Namespace == "" {
				places[place{kind: corev1.SchemeGroupVersion.WithKind("Namespace")}] = true
			}
		}
	}
	for p := range places {
		err := c.findOwnedData(ctx, p, owners)
		if apierrors.IsForbidden(err) {
			for _, s := range where(deletions, func(s *Step) bool { return s.Namespace == p.namespace && s.mayOwnData() }) {
				s.Risk = cmp.Or(s.Risk, "any "+p.kind.Kind+" that it owns; your rights don't show those")
			}
		} else if err != nil && !meta.IsNoMatchError(err) {
			return fmt.Errorf("look for data that would be deleted: %w", err)
		}
	}
	return nil
}

// findOwnedData sets the risk of those steps whose objects own one of a place, directly or not. If an owner in
// between may not be read, it goes on, and returns that error in the end.
func (c *Cluster) findOwnedData(ctx context.Context, p place, owners map[types.UID]*Step) (forbidden error) {
	client, err := c.client(p)
	if err != nil {
		return err
	}
	var owned []metav1.Object
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return client.List(ctx, o) })
	err = pages.EachListItem(ctx, metav1.ListOptions{}, func(item runtime.Object) error {
		held, err := meta.Accessor(item)
		if err == nil && len(held.GetOwnerReferences()) > 0 {
			owned = append(owned, held)
		}
		return err
	})
	if err != nil {
		return err
	}
	for _, held := range owned {
		seen := map[types.UID]bool{}
		for above := held.GetOwnerReferences(); len(above) > 0; above = above[1:] {
			switch owner := above[0]; {
			case seen[owner.UID]:
			case owners[owner.UID] != nil:
				owners[owner.UID].Risk = "the " + p.kind.Kind + " " + held.GetName() + ", which it owns"
			default:
				next := Step{kind: schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind)}
				next.Namespace, next.Name, seen[owner.UID] = held.GetNamespace(), owner.Name, true
				if err := c.get(ctx, &next); apierrors.IsForbidden(err) {
					forbidden = err
				} else if err != nil && !meta.IsNoMatchError(err) {
					return err
				}
				if meta, err := registry.Metadata(next.now); err == nil {
					above = append(above, meta.OwnerReferences...)
				}
			}
		}
	}
	return forbidden
}

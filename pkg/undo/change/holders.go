package change

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/tools/pager"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

// This file finds the deletions that would take somebody else's objects with them. It asks the cluster, because a history may
// have ended, or may have only one namespace.

// holdHolders leaves a namespace or a definition if an object in it is left.
func holdHolders(steps []*Step) {
	left := map[registry.Object]*Step{}
	for _, s := range where(steps, func(s *Step) bool { return s.Reason.Code != 0 && s.Reason.Code != reason.BeingDeleted }) {
		left[registry.Object{Resource: "namespaces", Name: s.Namespace}] = s
		left[registry.Object{Group: "apiextensions.k8s.io", Resource: definitionType, Name: s.Resource + "." + s.Group}] = s
	}
	for _, s := range steps {
		if inside := left[s.Object.Object]; inside != nil && s.Verb == Delete && s.Acts() {
			s.block(reason.HoldsOthers, inside.String())
		}
	}
}

// holdForOthers leaves those of some steps whose deletion would harm an object that none of all the steps has.
func (c *Cluster) holdForOthers(ctx context.Context, some, all []*Step) error {
	own := ownObjects{names: map[registry.Object]bool{}, homes: map[string]bool{}, types: sync.OnceValues(c.Types)}
	for _, s := range all {
		own.names[s.Object.Object], own.homes[s.Namespace] = true, true
	}
	return each(ctx, where(some, func(s *Step) bool { return s.Verb == Delete && s.Acts() }), func(ctx context.Context, s *Step) error {
		return s.attempt(ctx, func() (err error) {
			var other string
			why := reason.HoldsOthers
			switch {
			case s.is("namespaces") || s.Resource == definitionType:
				other, err = c.findInside(ctx, s, own)
			case s.is("services") && !hasSelector(s.now): // the API server deletes the Endpoints of its name
				other, err = c.findBeside(ctx, s, "Endpoints", registry.Object{Resource: "endpoints", Namespace: s.Namespace, Name: s.Name}, own)
			case s.isRecord():
				why = reason.ReleaseNewer
				other, err = c.findBeside(ctx, s, s.kind.Kind, nextRecord(s.Object.Object), own)
			}
			if other != "" {
				s.block(why, other)
			}
			return err
		})
	})
}

// ownObjects are those that a plan has steps for.
type ownObjects struct {
	names map[registry.Object]bool
	homes map[string]bool // their namespaces
	types func() ([]*metav1.APIResourceList, error)
}

func hasSelector(value []byte) bool {
	service, err := registry.Decode(value)
	if err != nil {
		return false
	}
	selector, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	return len(selector) > 0
}

func nextRecord(record registry.Object) registry.Object {
	_, version := history.RecordOf(record)
	record.Name = strings.TrimSuffix(record.Name, strconv.Itoa(version)) + strconv.Itoa(version+1)
	return record
}

// findBeside returns the name of an object of the core group, if that exists and has no step.
func (c *Cluster) findBeside(ctx context.Context, s *Step, kind string, o registry.Object, own ownObjects) (string, error) {
	other := Step{Object: history.Object{Object: o, Kind: kind}, kind: corev1.SchemeGroupVersion.WithKind(kind)}
	if own.names[o] {
		return "", nil
	}
	if err := c.get(ctx, &other); other.now == nil {
		if apierrors.IsForbidden(err) && !s.isRecord() {
			return "", nil
		}
		return "", err
	}
	return other.String(), nil
}

// findInside returns the name of an object that somebody else has put into a namespace, or has created of a definition. It
// marks the step if the user may not list a type, or if an API group doesn't answer.
func (c *Cluster) findInside(ctx context.Context, holder *Step, own ownObjects) (string, error) {
	lists, err := own.types()
	if err != nil && !discovery.IsGroupDiscoveryFailedError(err) {
		return "", fmt.Errorf("find the types of objects: %w", err)
	}
	namespace := holder.Name
	holder.unseen = err != nil && holder.Resource != definitionType
	if holder.Resource == definitionType {
		namespace = metav1.NamespaceAll
	}
	for _, list := range discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list", "delete"}}, lists) {
		version, _ := schema.ParseGroupVersion(list.GroupVersion) // the API server has sent it
		for _, t := range list.APIResources {
			resource := version.WithResource(t.Name)
			inNamespace := namespace != "" && t.Namespaced && !history.IsTransient(t.Name)
			if !inNamespace && resource.GroupResource().String() != holder.Name {
				continue
			}
			other, err := c.findForeign(ctx, resource, namespace, own)
			holder.unseen = holder.unseen || apierrors.IsForbidden(err)
			failed := err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err)
			if other != "" || failed {
				return other, err
			}
		}
	}
	return "", nil
}

// findForeign returns the name of an object of one type that is neither the plan's, nor made by Kubernetes or for an owner there.
func (c *Cluster) findForeign(ctx context.Context, resource schema.GroupVersionResource, namespace string, own ownObjects) (other string, err error) {
	pages := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		return c.Names.Resource(resource).Namespace(namespace).List(ctx, o)
	})
	err = pages.EachListItem(ctx, metav1.ListOptions{Limit: registry.PageSize(resource.GroupResource())}, func(item runtime.Object) error {
		found, err := meta.Accessor(item)
		if err != nil || other != "" {
			return err
		}
		named := registry.Object{Resource: resource.Resource, Namespace: found.GetNamespace(), Name: found.GetName()}
		o, _ := registry.ParseKey([]byte(registry.Key("/registry", resource.Group, named)))
		follows := len(found.GetOwnerReferences()) > 0 && (namespace != "" || own.homes[o.Namespace])
		goes := own.names[o] || follows || found.GetDeletionTimestamp() != nil
		if !goes && !isByKubernetes(o, found) {
			other = history.Object{Object: o}.String()
		}
		return nil
	})
	return other, err
}

func isByKubernetes(o registry.Object, found metav1.Object) bool {
	if o.Resource == "serviceaccounts" && o.Name == "default" {
		return true
	}
	return len(found.GetManagedFields()) > 0 && !slices.ContainsFunc(found.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool {
		return e.Subresource == "" && !past.IsSystemClient(e.Manager)
	})
}

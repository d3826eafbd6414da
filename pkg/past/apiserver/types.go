package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// errElsewhere is the cause of a [past.UnreadError] for a type whose revisions are not those of the others.
var errElsewhere = errors.New("they are stored elsewhere, by an aggregated API server or in another etcd")

// IsElsewhere reports whether a type is not read because another etcd or API server has it.
func IsElsewhere(unread *past.UnreadError) bool { return errors.Is(unread, errElsewhere) }

// errPartitioned is the cause for one of Kubernetes' own types that has an etcd to itself, as in the largest clusters of some providers.
// Unlike Events and an aggregated API server's types, nobody expects these to be missing.
var errPartitioned = errors.New("they are stored in an etcd of their own, whose revisions can't be brought into one order with the others")

// IsPartitioned reports whether a type is not read because the cluster has a separate etcd for it.
func IsPartitioned(unread *past.UnreadError) bool { return errors.Is(unread, errPartitioned) }

// typesOf begins the name of a group that doesn't say which types it has.
const typesOf = "the types of "

// addTypes adds a table for each type that has none yet, and returns those. It also moves head to the present.
func (s *Source) addTypes(ctx context.Context) ([]*table, error) {
	added, silent, err := s.discover(ctx)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	added = slices.DeleteFunc(added, func(t *table) bool {
		return slices.ContainsFunc(s.tables, func(known *table) bool { return known.folder == t.folder })
	})
	if s.reference == nil {
		s.reference, err = firstReadable(ctx, added)
		if err != nil {
			return nil, err
		}
	}
	if err := s.probeAll(ctx, added); err != nil {
		return nil, err
	}
	s.tables, s.silent = slices.Concat(s.tables, added), silent
	slices.SortFunc(s.tables, func(a, b *table) int { return strings.Compare(a.folder, b.folder) })
	return added, nil
}

// discover returns the stored types, Kubernetes' own first, and the groups that don't say which types they have.
func (s *Source) discover(ctx context.Context) (tables []*table, silent []*past.UnreadError, err error) {
	var (
		lists  []*metav1.APIResourceList // each group's preferred version comes first
		failed map[schema.GroupVersion]error
	)
	err = s.request(ctx, func(context.Context) (err error) {
		_, lists, err = s.discovery.ServerGroupsAndResources()
		if groups, partly := discovery.GroupDiscoveryFailedErrorGroups(err); partly {
			failed, err = groups, nil
		}
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("ask for the API's resources: %w", err)
	}
	for version, cause := range failed {
		if !strings.HasSuffix(version.Group, "metrics.k8s.io") { // it stores nothing
			silent = append(silent, &past.UnreadError{Type: typesOf + version.String(), Namespaced: true, Err: cause})
		}
	}
	byFolder := map[string]*table{}
	for _, list := range lists {
		for _, r := range list.APIResources {
			t := s.newTable(list.GroupVersion, r)
			if t == nil {
				continue
			}
			if byFolder[t.folder] == nil {
				byFolder[t.folder], tables = t, append(tables, t)
			}
			byFolder[t.folder].versions = append(byFolder[t.folder].versions, t.resource.Version)
		}
	}
	slices.SortStableFunc(tables, func(a, b *table) int { return cmp.Compare(a.doubt(), b.doubt()) })
	return tables, silent, s.markAggregated(ctx, tables)
}

// newTable returns nil for a type that is not stored, or not wanted.
func (s *Source) newTable(groupVersion string, r metav1.APIResource) *table {
	version, err := schema.ParseGroupVersion(groupVersion)
	stored := slices.Contains(r.Verbs, "list") && slices.Contains(r.Verbs, "watch") && !strings.Contains(r.Name, "/")
	if err != nil || !stored {
		return nil
	}
	t := &table{source: s, resource: version.WithResource(r.Name), kind: r.Kind, namespaced: r.Namespaced}
	t.folder = registry.Key(Prefix, version.Group, registry.Object{Resource: r.Name})
	switch only := s.options.Only; {
	case only.Name == "" && t.namespaced && t.folder != leases: // the control plane's Leases show the time
		t.scope.namespace = s.options.Within
	case only.Name == "":
	case t.folder == registry.Key(Prefix, only.Group, registry.Object{Resource: only.Resource}):
		t.scope = scope{only.Namespace, only.Name}
	case t.folder != leases:
		return nil
	}
	return t
}

// doubt is low for a type that is sure to be in the main etcd, or is the only one that matters.
func (t *table) doubt() int {
	switch {
	case t.scope.name != "":
		return 0
	case t.transient():
		return 3
	case t.custom():
		return 2
	}
	return 1
}

// markAggregated leaves out the types of other API servers. If it can't be read which those are, their revisions show it.
func (s *Source) markAggregated(ctx context.Context, tables []*table) error {
	services := schema.GroupVersionResource{Group: "apiregistration.k8s.io", Version: "v1", Resource: "apiservices"}
	var list *unstructured.UnstructuredList
	err := s.request(ctx, func(ctx context.Context) (err error) {
		list, err = s.objects.Resource(services).List(ctx, metav1.ListOptions{})
		return err
	})
	if err != nil {
		return ctx.Err()
	}
	aggregated := map[string]bool{}
	for _, service := range list.Items {
		name, _, _ := unstructured.NestedString(service.Object, "spec", "service", "name")
		aggregated[service.GetName()] = name != ""
	}
	for _, t := range tables {
		if aggregated[t.resource.Version+"."+t.resource.Group] {
			t.leaveOut(errElsewhere)
		}
	}
	return nil
}

// firstReadable returns the first table that can be listed.
func firstReadable(ctx context.Context, tables []*table) (*table, error) {
	for _, t := range tables {
		if err := t.probe(ctx, false); err != nil || !t.omitted.Load() {
			return t, err
		}
		if t.scope.name != "" {
			break
		}
	}
	if len(tables) == 0 {
		return nil, errors.New("the API server has no such type")
	}
	return nil, tables[0].unread.Load()
}

// probeAll finds out which of the tables can be read. The revision of a list is etcd's at some moment during the request, so
// that of a type in the same etcd lies between two of the reference.
func (s *Source) probeAll(ctx context.Context, tables []*table) error {
	before, err := s.reference.revision(ctx, 0)
	if err != nil {
		return err
	}
	s.head.Store(before)
	if len(tables) == 0 {
		return nil
	}
	for range 2 { // kine may answer an empty list with a revision that is a moment old
		err = each(ctx, tables, func(ctx context.Context, t *table) error {
			return t.probe(ctx, !s.options.OneState && (!t.transient() || t.scope.name != ""))
		})
		if err != nil {
			return err
		}
		after, err := s.reference.revision(ctx, 0)
		if err != nil {
			return err
		}
		tables = slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.omitted.Load() || before <= t.probed && t.probed <= after })
		if len(tables) == 0 {
			return nil
		}
	}
	for _, t := range tables {
		if t.custom() || t.transient() {
			t.leaveOut(errElsewhere)
		} else {
			t.leaveOut(errPartitioned)
		}
	}
	return nil
}

// probe chooses the scope and the version of a table with a first list, or leaves the table out. If that list is whole, the
// journal needs no other.
func (t *table) probe(ctx context.Context, whole bool) error {
	if t.omitted.Load() {
		return nil
	}
	t.preferStored(ctx)
	list := func() (err error) {
		if !whole {
			t.probed, err = t.revision(ctx, 0)
			return err
		}
		all, err := t.present(ctx)
		if err == nil {
			t.probed, t.first = all.revision, &all
		}
		return err
	}
	err := list()
	if apierrors.IsForbidden(err) && t.namespaced && t.scope.namespace == "" {
		t.scope.namespace, t.confined = t.source.options.Namespace, true
		err = list()
	}
	if errors.Is(err, past.ErrForgotten) { // etcd was compacted between two pages
		err = list()
	}
	if failure, own := errors.AsType[*past.UnreadError](err); own {
		t.leaveOut(failure.Err)
		return nil
	}
	return err
}

// preferStored chooses the version in which a custom resource is stored, which needs no conversion webhook. It keeps the
// preferred one if the definition can't be read.
func (t *table) preferStored(ctx context.Context) {
	if !t.custom() || len(t.versions) < 2 || t.probed > 0 {
		return
	}
	_ = t.source.request(ctx, func(ctx context.Context) error {
		client := t.source.objects.Resource(schema.GroupVersionResource{Group: definitionGroup, Version: "v1", Resource: definitions})
		named := metav1.ListOptions{FieldSelector: scope{name: t.resource.GroupResource().String()}.selector()} // a recorder may only list
		list, err := client.List(ctx, named)
		if err != nil || len(list.Items) == 0 {
			return err
		}
		versions, _, _ := unstructured.NestedSlice(list.Items[0].Object, "spec", "versions")
		for _, version := range versions {
			fields, _ := version.(map[string]any)
			if name := fmt.Sprint(fields["name"]); fields["storage"] == true && slices.Contains(t.versions, name) {
				t.resource.Version = name
			}
		}
		return nil
	})
}

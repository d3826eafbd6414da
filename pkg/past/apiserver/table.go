package apiserver

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

const (
	leases     = Prefix + "leases/"
	namespaces = Prefix + "namespaces/"

	definitionGroup = "apiextensions.k8s.io"
	definitions     = "customresourcedefinitions"
)

// table is one type.
type table struct {
	source     *Source
	resource   schema.GroupVersionResource
	kind       string
	versions   []string // that are served
	namespaced bool
	folder     string // the beginning of its keys, with the last slash
	scope      scope  // what is read of it
	confined   bool   // the user may list no more than that
	probed     int64  // the revision of its first list

	unread  atomic.Pointer[past.UnreadError] // its first failure
	omitted atomic.Bool                      // it has failed before anything was known of it
	stalled atomic.Bool                      // it has failed since the last refresh, so its journal asks for nothing more

	mu      sync.Mutex // is held while the journal is filled, too
	first   *listing   // its first list, if that is whole; nil once the journal has it
	journal *journal   // nil unless the type is followed
	bytes   int64      // of the values in the journal
	looks   int        // the lists that gaps have needed

	knownPage int64 // a size for pages that is known to be safe; 0 if there is none
}

// scope is a part of a type. An empty field stands for all.
type scope struct{ namespace, name string }

func (s scope) selector() string {
	if s.name == "" {
		return ""
	}
	return fields.OneTermEqualSelector("metadata.name", s.name).String()
}

// name returns the type as kubectl accepts it.
func (t *table) name() string {
	if t.custom() {
		return t.resource.GroupResource().String()
	}
	return t.resource.Resource
}

func (t *table) custom() bool { return registry.IsCustomGroup(t.resource.Group) }

// transient reports whether the control plane constantly rewrites objects of this type.
func (t *table) transient() bool { return t.folder == leases || t.folder == Prefix+"events/" }

// holds reports whether objects of this type take others with them without being their owners.
func (t *table) holds() bool { return t.folder == namespaces || t.name() == definitions }

// remade reports whether controllers create the objects of this type again by themselves.
func (t *table) remade() bool {
	return t.folder == Prefix+"pods/" || t.folder == Prefix+"endpointslices/"
}

// large reports whether objects of this type often have hundreds of kilobytes.
func (t *table) large() bool { return t.pageSize() == registry.LargePage }

// key returns the key of one object, or else what the keys of a scope begin with.
func (t *table) key(s scope) string {
	if s.namespace == "" {
		return t.folder + s.name
	}
	return t.folder + s.namespace + "/" + s.name
}

// scopeOf returns the smallest scope that has all that is read of a span.
func (t *table) scopeOf(span past.Span) scope {
	rest, inside := strings.CutPrefix(span.From, t.folder)
	s := scope{name: rest}
	if t.namespaced {
		s.namespace, s.name, _ = strings.Cut(rest, "/")
	}
	switch {
	case !inside || s.namespace != "" && span.End > below(t.key(scope{namespace: s.namespace})).End:
		return t.scope
	case !isKey(span):
		s.name = ""
	}
	return scope{cmp.Or(s.namespace, t.scope.namespace), cmp.Or(s.name, t.scope.name)}
}

// check returns an error unless a span within the table can be read.
func (t *table) check(span past.Span) error {
	if t.omitted.Load() {
		return t.unread.Load()
	}
	if t.scope.namespace != "" && t.scopeOf(span).namespace != t.scope.namespace {
		refusal := fmt.Errorf("only namespace %s is read; to read another, give -n to kubectl etcd itself", t.scope.namespace)
		return t.unreadable(apierrors.NewForbidden(t.resource.GroupResource(), "", refusal))
	}
	return nil
}

// leaveOut takes a type out of all reads.
func (t *table) leaveOut(cause error) {
	t.unread.Store(t.unreadable(cause))
	t.omitted.Store(true)
}

// needsWrites reports whether the caller needs each version of an object. It doesn't of those that controllers write all the time.
func (t *table) needsWrites(l *life) bool {
	churns := t.remade() || slices.Contains([]string{"replicasets", "controllerrevisions", "jobs"}, t.name())
	matters := !churns || !l.last().controlled
	return t.source.options.Writes && t.name() != "endpoints" && matters
}

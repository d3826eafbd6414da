package apiserver

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Prefix is that of all keys of a [Source].
const Prefix = past.RecordingPrefix

// Options configure [Open].
type Options struct {
	// Namespace is read of those types that the user may not list in all namespaces.
	Namespace string
	// Within is the only namespace to read, together with the cluster-scoped types. If it is empty, all are read.
	Within string
	// Only is the one object to read, with its group in the API. If it is zero, all are read.
	Only registry.Object
	// OneState means that the caller reads single types at one revision, and probably doesn't call [Source.Follow].
	OneState bool
	// Deletions means that the caller looks for deleted objects. The history then begins with the oldest change of any type.
	// A version that neither etcd nor the watch cache has is replaced by the next one that is known, and
	// [Source.Forgotten] names the types of which deletions may be missing.
	Deletions bool
	// Writes means that the caller needs each change of an object together with the version before it, also within gaps. It can't
	// be combined with Deletions.
	Writes bool
}

// Source is a [past.Source] that asks an API server. Several goroutines may use it.
type Source struct {
	options   Options
	objects   dynamic.Interface
	names     metadata.Interface
	discovery discovery.DiscoveryInterface
	reference *table // its revisions are those of the source

	requests  chan struct{} // has an element for each that is under way
	largePage chan struct{} // has an element while a page of large objects is read
	bytes     atomic.Int64  // of the values in memory
	ahead     atomic.Int64  // nanoseconds by which the API server's clock is ahead of this machine's

	floor, head atomic.Int64 // see Bounds
	focus       atomic.Int64 // see Focus; 0 for none
	stale       atomic.Bool  // the present is known to differ from head
	compacted   atomic.Int64 // the oldest revision that can be listed
	compacting  sync.Mutex   // is held during the search for that revision
	searching   sync.Mutex   // is held while gaps are searched

	mu     sync.Mutex
	tables []*table // sorted by their keys; the slice is replaced, and never changed
	silent []*past.UnreadError
}

// Open finds the types that the user may list, and the revisions that etcd still has.
func Open(ctx context.Context, config *rest.Config, o Options) (*Source, error) {
	s, err := newSource(config, o)
	if err != nil {
		return nil, err
	}
	if _, err := s.addTypes(ctx); err != nil {
		return nil, err
	}
	if err := s.findCompaction(ctx, 0); err != nil {
		return nil, err
	}
	s.floor.Store(min(s.compacted.Load(), s.head.Load()))
	return s, nil
}

func newSource(config *rest.Config, o Options) (*Source, error) {
	s := &Source{options: o, requests: make(chan struct{}, mostRequests), largePage: make(chan struct{}, 1)}
	config = rest.CopyConfig(config)
	config.QPS = -1 // mostRequests is the limit, and client-go waits when the API server asks for that
	config.Wrap(s.readHeaders)
	var errs [3]error
	s.objects, errs[0] = dynamic.NewForConfig(config)
	s.names, errs[1] = metadata.NewForConfig(config)
	s.discovery, errs[2] = discovery.NewDiscoveryClientForConfig(config)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, fmt.Errorf("make Kubernetes client: %w", err)
	}
	return s, nil
}

// Bounds implements [past.Source].
func (s *Source) Bounds(ctx context.Context) (floor, head int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stale.Swap(false) {
		head, err := s.reference.revision(ctx, 0)
		if err != nil {
			s.stale.Store(true)
			return 0, 0, err
		}
		s.head.Store(head)
	}
	return s.floor.Load(), s.head.Load(), nil
}

// Refresh moves the newest revision to the present, and adds the types that are served since the last call. Types whose
// requests have failed are asked again.
func (s *Source) Refresh(ctx context.Context) error {
	for _, t := range s.all() {
		t.stalled.Store(false)
	}
	added, err := s.addTypes(ctx)
	if err != nil {
		return err
	}
	return s.followAll(ctx, added)
}

// Unread returns the types that were left out, or were read only in part, by their names.
func (s *Source) Unread() []*past.UnreadError {
	s.mu.Lock()
	defer s.mu.Unlock()
	unread := slices.Clone(s.silent)
	for _, t := range s.tables {
		if failure := t.unread.Load(); failure != nil && !t.transient() {
			unread = append(unread, failure)
		}
	}
	slices.SortFunc(unread, func(a, b *past.UnreadError) int { return strings.Compare(a.Type, b.Type) })
	return unread
}

// Namespace returns the only namespace in which the user may list some types, or "" if no type has such a limit.
func (s *Source) Namespace() string {
	if len(s.Confined()) > 0 {
		return s.options.Namespace
	}
	return ""
}

// Confined returns the types of which only the namespace of [Source.Namespace] is read, although all were asked for.
func (s *Source) Confined() (types []string) {
	for _, t := range followed(s.all()) {
		if t.confined {
			types = append(types, t.name())
		}
	}
	return types
}

// Readable returns a [*past.UnreadError] unless a key is read, or all keys of a folder.
func (s *Source) Readable(key string) error {
	tables, several, err := s.within(below(key))
	if err != nil || several {
		return err
	}
	if failure := tables[0].unread.Load(); failure != nil {
		return failure
	}
	return nil
}

// Check returns an error unless all objects of a CustomResourceDefinition are read.
func (s *Source) Check(definition string) error {
	for _, t := range s.all() {
		switch failure := t.unread.Load(); {
		case t.name() != definition:
		case failure != nil:
			return failure
		case t.confined:
			return fmt.Errorf("you may list only those in namespace %s", t.scope.namespace)
		case t.scope.namespace != "":
			return fmt.Errorf("only those in namespace %s are read", t.scope.namespace)
		default:
			return nil
		}
	}
	return fmt.Errorf("the API server doesn't serve %s yet", definition)
}

func (s *Source) all() []*table {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tables
}

// followed returns those tables that a read of several types has.
func followed(tables []*table) []*table {
	return slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.omitted.Load() || t.transient() && t.scope.name == "" })
}

// within returns the tables that a span reaches into. There is an error if that is one, which can't be read.
func (s *Source) within(span past.Span) (found []*table, several bool, err error) {
	for _, t := range s.all() {
		switch all := below(t.folder); {
		case all.From <= span.From && span.End <= all.End:
			return []*table{t}, false, t.check(span)
		case all.From < span.End && span.From < all.End:
			found = append(found, t)
		}
	}
	return followed(found), true, nil
}

// below returns the span of a key, or of all that begin with it if it ends with a slash.
func below(key string) past.Span {
	if folder, is := strings.CutSuffix(key, "/"); is {
		return past.Span{From: key, End: folder + "0"} // the character after the slash
	}
	return past.Span{From: key, End: key + "\x00"}
}

// isKey reports whether a span is that of one key.
func isKey(span past.Span) bool { return span.End == span.From+"\x00" }

// each calls do for all elements side by side, and returns the first error.
func each[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(mostWatches)
	for _, one := range all {
		group.Go(func() error { return do(ctx, one) })
	}
	return group.Wait()
}

// eachJournal calls do side by side for the tables that have a journal, with their locks. With several, a type that fails
// stops only itself.
func eachJournal(ctx context.Context, tables []*table, several bool, do func(context.Context, *table) error) error {
	return each(ctx, tables, func(ctx context.Context, t *table) error {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.journal == nil {
			return nil
		}
		return t.tolerate(do(ctx, t), several)
	})
}

// journalsOf yields the tables that have a journal, each with its lock.
func journalsOf(tables []*table) iter.Seq[*table] {
	return func(yield func(*table) bool) {
		for _, t := range tables {
			t.mu.Lock()
			more := t.journal == nil || yield(t)
			t.mu.Unlock()
			if !more {
				return
			}
		}
	}
}

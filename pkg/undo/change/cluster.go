package change

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/reason"
)

const (
	// mostRequests is how many requests are under way at once. client-go waits if the API server's flow control asks for that.
	mostRequests = 16
	// listFrom is the number of steps of one type and namespace from which a list is cheaper than a request for each.
	listFrom = 50
	// A request that fails in a way that may pass is sent mostTries times.
	mostTries  = 4
	retryPause = 250 * time.Millisecond
)

// Cluster is the API server, as the steps use it.
type Cluster struct {
	// Resource returns the client for a kind. If the kind has no version, it is the preferred one.
	Resource func(kind schema.GroupVersionKind, namespace string) (dynamic.ResourceInterface, error)
	// Types returns the preferred versions of those that are served, and Names lists their objects without the content.
	Types func() ([]*metav1.APIResourceList, error)
	Names metadata.Interface

	mu      sync.Mutex
	clients map[place]dynamic.ResourceInterface
}

// place is one type in one namespace.
type place struct {
	kind      schema.GroupVersionKind
	namespace string
}

func (s *Step) place() place { return place{s.kind, s.Namespace} }

func (c *Cluster) client(p place) (dynamic.ResourceInterface, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if client := c.clients[p]; client != nil {
		return client, nil
	}
	client, err := c.Resource(p.kind, p.namespace)
	if err != nil {
		return nil, err
	}
	if c.clients == nil {
		c.clients = map[place]dynamic.ResourceInterface{}
	}
	c.clients[p] = client
	return client, nil
}

// each calls do for all elements side by side, and returns the first error.
func each[T any](ctx context.Context, all []T, do func(context.Context, T) error) error {
	group, inner := errgroup.WithContext(ctx)
	group.SetLimit(mostRequests)
	for _, one := range all {
		if inner.Err() == nil {
			group.Go(func() error { return do(inner, one) })
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// attempt calls request, and again after a failure that may pass. If the API server refuses it, that becomes the step's reason, and
// stops no other. The error means that the API server doesn't answer.
func (s *Step) attempt(ctx context.Context, request func() error) error {
	err := request()
	for try := 1; try < triesAfter(err); try++ {
		if !apierrors.IsConflict(err) && deadline.Sleep(ctx, time.Duration(try)*retryPause) != nil {
			break
		}
		err = request()
	}
	switch {
	case err == nil:
		return nil
	case apiwrite.IsUnanswered(err) || ctx.Err() != nil:
		return fmt.Errorf("%s: %w", s.Object, err)
	default:
		s.Reason = reason.Of(reason.Refused, s.conceal(err).Error())
	}
	s.Done, s.stale = false, true
	return nil
}

// triesAfter returns how often a request is sent while it has some answer.
func triesAfter(answer error) int {
	switch {
	case apierrors.IsConflict(answer):
		return 5 * mostTries
	case apiwrite.MayPass(answer):
		return mostTries
	}
	return 1
}

// get reads a step's object.
func (c *Cluster) get(ctx context.Context, s *Step) error {
	client, err := c.client(s.place())
	if meta.IsNoMatchError(err) && c.hasOtherVersion(s) {
		s.block(reason.Unserved, s.kind.GroupVersion().String())
		s.now, s.stale = nil, false
		return nil
	}
	if meta.IsNoMatchError(err) && c.isUndefined(ctx, s) {
		s.now, s.stale = nil, false
		return nil
	}
	if err != nil {
		return err
	}
	now, err := client.Get(ctx, s.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		s.now, err = nil, nil
	case err == nil:
		s.now, err = now.MarshalJSON()
	}
	s.stale = err != nil
	return err
}

// hasOtherVersion reports whether the API server serves the kind of a step's object in any version.
func (c *Cluster) hasOtherVersion(s *Step) bool {
	_, err := c.client(place{s.kind.GroupKind().WithVersion(""), s.Namespace})
	return err == nil
}

// isUndefined reports whether a step's object is a custom resource whose definition is gone. That a type is not listed
// doesn't show this, because the list may have failed.
func (c *Cluster) isUndefined(ctx context.Context, s *Step) bool {
	client, err := c.client(place{kind: schema.GroupVersionKind{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"}})
	if err != nil || s.Group == "" {
		return false
	}
	_, err = client.Get(ctx, s.Resource+"."+s.Group, metav1.GetOptions{})
	return apierrors.IsNotFound(err)
}

// read reads the objects of some steps. Those that can't be read stay stale, and have a reason.
func (c *Cluster) read(ctx context.Context, steps []*Step) error {
	places := map[place][]*Step{}
	for _, s := range steps {
		s.stale, places[s.place()] = true, append(places[s.place()], s)
	}
	err := each(ctx, slices.Collect(maps.Values(places)), func(ctx context.Context, together []*Step) error {
		if len(together) >= listFrom {
			c.list(ctx, together)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return each(ctx, where(steps, func(s *Step) bool { return s.stale }), func(ctx context.Context, s *Step) error {
		return s.attempt(ctx, func() error { return c.get(ctx, s) })
	})
}

// list reads the objects of one type and namespace at once. If that fails, the rest of them stay stale.
func (c *Cluster) list(ctx context.Context, steps []*Step) {
	client, err := c.client(steps[0].place())
	if err != nil {
		return
	}
	resource := schema.GroupResource{Group: steps[0].kind.Group, Resource: steps[0].Resource}
	unseen, options := map[string]*Step{}, metav1.ListOptions{Limit: registry.PageSize(resource)}
	for _, s := range steps {
		unseen[s.Name] = s
	}
	for more := true; more; more = options.Continue != "" {
		page, err := client.List(ctx, options)
		if err != nil {
			return
		}
		for _, object := range page.Items {
			if s := unseen[object.GetName()]; s != nil {
				s.now, err = object.MarshalJSON()
				s.stale = err != nil
				delete(unseen, s.Name)
			}
		}
		options.Continue = page.GetContinue()
	}
	for _, s := range unseen {
		s.now, s.stale = nil, false
	}
}

// is reports whether the object is of a built-in resource.
func (s *Step) is(resources ...string) bool {
	return s.Group == "" && slices.Contains(resources, s.Resource)
}

func where(steps []*Step, is func(*Step) bool) []*Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return !is(s) })
}

func pointers(steps []Step) []*Step {
	all := make([]*Step, len(steps))
	for i := range steps {
		all[i] = &steps[i]
	}
	return all
}

package undo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// How often an object is read before a failure counts, the pause between two reads, and the limit of one.
const (
	readTries = 3
	readPause = 500 * time.Millisecond
	readLimit = 15 * time.Second
)

// absentName is a name that is valid for every type, and that no object has.
const absentName = "kubectl-etcd-absent"

// errUnreadable means that the API server reads a type from etcd, but can't decrypt or decode one object's value.
var errUnreadable = errors.New("the API server can't read it")

// findUnreadable returns the plan's encrypted objects that the API server is proven not to read, before anything is written. Only
// the API server knows its keys, so it is asked for each at a revision at which the running etcd still has that value.
// What can't be proven in this way is left to [etcdWriter.Write].
func findUnreadable(ctx context.Context, api API, live past.Source, plan *Plan) []Object {
	objects := slices.DeleteFunc(slices.Clone(plan.Objects), func(o Object) bool { return !isEncrypted(o) })
	if len(objects) == 0 {
		return nil
	}
	floor, head, err := live.Bounds(ctx)
	if err != nil {
		return nil
	}
	objects = slices.DeleteFunc(objects, func(o Object) bool { return plan.revisionOf(o) < floor || plan.revisionOf(o) > head })
	wanted := make([]past.Version, len(objects))
	for i, o := range objects {
		wanted[i] = past.Version{Key: o.Stored().Key, Revision: plan.revisionOf(o)}
	}
	found, err := past.GetAll(ctx, live, wanted)
	if err != nil {
		return nil
	}
	var remembered []Object
	for i, kv := range found {
		if kv != nil && hasValueOf(*kv, objects[i]) { // a backup's revision may mean something else in a restored etcd
			remembered = append(remembered, objects[i])
		}
	}
	failures := readAll(ctx, api, remembered, func(ctx context.Context, client dynamic.ResourceInterface, o Object, name string) error {
		_, err := client.List(ctx, metav1.ListOptions{
			FieldSelector:   fields.OneTermEqualSelector("metadata.name", name).String(),
			ResourceVersion: strconv.FormatInt(plan.revisionOf(o), 10), ResourceVersionMatch: metav1.ResourceVersionMatchExact,
		})
		return err
	})
	return slices.DeleteFunc(remembered, func(o Object) bool { return !errors.Is(failures[o.Object], errUnreadable) })
}

func isEncrypted(o Object) bool {
	return registry.EncryptionKey(o.Stored().Stored().Value) != ""
}

func hasValueOf(kv past.KeyValue, o Object) bool {
	return slices.Equal(kv.Stored().Value, o.Stored().Stored().Value)
}

// request asks for a name in the place of an object.
type request func(ctx context.Context, client dynamic.ResourceInterface, o Object, name string) error

// get is a request that the API server answers with etcd's newest value, because it names no resourceVersion. From 1.38
// on, its cache may answer, but only after it has caught up with etcd (Get in k8s.io/apiserver's pkg/storage/cacher/delegator.go).
func get(ctx context.Context, client dynamic.ResourceInterface, _ Object, name string) error {
	_, err := client.Get(ctx, name, metav1.GetOptions{})
	return err
}

// readAll returns why objects could not be read: errUnreadable, or another error if that is not known. An object that
// doesn't exist is no failure.
func readAll(ctx context.Context, api API, objects []Object, ask request) map[registry.Object]error {
	failures, types := map[registry.Object]error{}, resources{api, map[schema.GroupVersionResource]mapped{}}
	for try := 1; len(objects) > 0; try++ {
		errs := make([]error, len(objects))
		group, asking := errgroup.WithContext(ctx)
		group.SetLimit(16)
		for i, o := range objects {
			client, err := types.client(o)
			errs[i] = err
			if err != nil {
				continue
			}
			group.Go(func() error {
				errs[i] = read(asking, client, o, ask)
				if errors.Is(errs[i], context.DeadlineExceeded) {
					return errs[i] // each of the others would wait as long
				}
				return nil
			})
		}
		late := group.Wait()
		var again []Object
		for i, o := range objects {
			if errors.Is(errs[i], context.Canceled) && late != nil {
				errs[i] = late
			}
			failures[o.Object] = errs[i]
			if mayPass(errs[i]) {
				again = append(again, o)
			}
		}
		objects = again
		if len(again) == 0 || try == readTries || deadline.Sleep(ctx, readPause) != nil {
			break
		}
	}
	return failures
}

// mayPass reports whether a read has failed, and the next one may succeed.
func mayPass(err error) bool {
	return err != nil && !apierrors.IsForbidden(err) && !apierrors.IsResourceExpired(err) && !errors.Is(err, errNoType)
}

// read reads one object. An API server gives the same status for a bad value as for trouble with etcd or with its
// authorizer, so the value is blamed only if another name can be read.
func read(ctx context.Context, client dynamic.ResourceInterface, o Object, ask request) error {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	err := ask(ctx, client, o, o.Name)
	if apierrors.IsNotFound(err) {
		return nil
	}
	// The webhook may be coming back too (Convert in k8s.io/apiextensions-apiserver's pkg/apiserver/conversion/webhook_converter.go).
	if !isInternal(err) || strings.Contains(err.Error(), "conversion webhook for") {
		return err
	}
	if other := ask(ctx, client, o, absentName); other != nil && !apierrors.IsNotFound(other) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnreadable, err)
}

func isInternal(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && status.Status().Code == http.StatusInternalServerError
}

// errNoType means that the API server has not said where it serves an object.
var errNoType = errors.New("find its type")

// resources finds the API's resource for each type once.
type resources struct {
	api   API
	known map[schema.GroupVersionResource]mapped
}

type mapped struct {
	resource schema.GroupVersionResource
	err      error
}

// client returns the client for an object. For a custom resource it has the stored version, which needs no conversion.
func (r resources) client(o Object) (dynamic.ResourceInterface, error) {
	partial := schema.GroupVersionResource{Group: o.Group, Resource: o.Resource}
	if object, err := registry.Metadata(o.Stored().Value); err == nil {
		partial = object.GroupVersionKind().GroupVersion().WithResource(o.Resource)
	}
	found, known := r.known[partial]
	if !known {
		found.resource, found.err = r.api.Mapper.ResourceFor(partial)
		if meta.IsNoMatchError(found.err) { // the mapper may have read the types before the definition was back
			r.api.Mapper.Reset()
			found.resource, found.err = r.api.Mapper.ResourceFor(partial)
		}
		if meta.IsNoMatchError(found.err) { // that version is no longer served
			found.resource, found.err = r.api.Mapper.ResourceFor(partial.GroupResource().WithVersion(""))
		}
		r.known[partial] = found
	}
	if found.err != nil {
		return nil, fmt.Errorf("%w: %w", errNoType, found.err)
	}
	return r.api.Client.Resource(found.resource).Namespace(o.Namespace), nil
}

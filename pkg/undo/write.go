package undo

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// writeMode is how the objects come back.
type writeMode int

// The modes.
const (
	// modeEtcdOnly writes to etcd, and knows no API server.
	modeEtcdOnly writeMode = iota
	// modeDirect writes to etcd while its API servers and controllers run.
	modeDirect
	// modeThroughAPI creates copies through the API server, with new UIDs.
	modeThroughAPI
)

// planWriter carries out a plan. Call Write, and then Check.
type planWriter interface {
	// Write brings the objects back. A [writeError] means that some of them may be back.
	Write(ctx context.Context) error
	// Check makes sure that the objects stay, and returns a [deletedError] for those that don't. It adds to the plan what it finds
	// missing too. If ctx ends, the check ends without an error.
	Check(ctx context.Context) error
	// Outcome returns what became of the objects so far.
	Outcome() Outcome
}

// etcdWriter writes the objects of a plan to etcd, with their UIDs. Only those that need a new UID go through the API server.
type etcdWriter struct {
	Target Target
	Etcd   Etcd
	Waited *heldDeletion // nil unless there was a wait
	Plan   *Plan
	Mode   writeMode // modeEtcdOnly or modeDirect

	// These are used only in modeDirect.
	Core     coreclient.CoreV1Interface
	API      func() (API, error)
	Metadata func() (metadata.Interface, meta.RESTMapper, error)
	Servers  Servers

	// Period is how long the check lasts. Early lets it end as soon as the garbage collector can delete none of the objects.
	Period time.Duration
	Early  bool

	Report func(progress)
	Log    *slog.Logger

	latest  *Plan // the last plan of the check; nil before the first
	done    Outcome
	garbage []*garbageMap // gone once the collector can delete no more of the objects; nil if unknown
}

// writeError means that only some of the objects may be back. Another run brings back the rest.
type writeError struct{ Err error }

func (e *writeError) Error() string { return e.Err.Error() }
func (e *writeError) Unwrap() error { return e.Err }

// Write brings the objects back, and gives protected volumes their reclaim policy again. It takes back what the API server
// then can't read, also after an error or an interrupt.
func (r *etcdWriter) Write(ctx context.Context) error {
	if err := r.Plan.cancelDeletions(ctx, r.Etcd); err != nil {
		return &writeError{err}
	}
	if r.Mode == modeDirect {
		if r.Servers == nil {
			r.Servers = Servers{}
		}
		if err := r.Plan.awaitKubelets(ctx, r.Etcd); err != nil {
			return err
		}
	}
	if r.Mode == modeDirect && r.Plan.Checked > 0 {
		r.Report(progress{Kind: eventForgetting})
		if err := r.forget(ctx); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			r.Report(progress{Kind: eventNotForgotten, Err: err})
		}
	}
	unreadable, err := r.write(ctx)
	if err != nil {
		return &writeError{err}
	}
	if r.Mode == modeDirect {
		r.Plan.recordEvent(ctx, r.Core, r.Log)
		if err := r.litter(ctx); err != nil && r.Plan.collectable() > 0 {
			r.Report(progress{Kind: eventCollectorUnsafe, Err: err})
		}
	}
	if !unreadable { // otherwise a claim may lack its owner, and be deleted again
		releaseVolumes(ctx, r.Waited, r.Log)
	}
	return nil
}

// Outcome implements planWriter.
func (r *etcdWriter) Outcome() Outcome { return r.done }

// releaseVolumes gives protected volumes their reclaim policy again. The caller names those that stay retained. waited may be nil.
func releaseVolumes(ctx context.Context, waited *heldDeletion, log *slog.Logger) {
	if waited == nil {
		return
	}
	if err := waited.Release(ctx); err != nil {
		log.Info("a volume keeps the policy Retain", "because", err)
	}
}

// How often the API server is asked for the garbage, and for how long. A webhook that is down refuses it until the objects
// are back.
const (
	garbageTries = 3
	garbageLimit = 15 * time.Second
)

// forget waits until the garbage collector has forgotten the deleted owners.
func (r *etcdWriter) forget(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, garbageLimit)
	defer cancel()
	for try := 1; ; try++ {
		garbage, err := forgetOwners(asking, r.Core)
		if err == nil {
			return garbage.Wait(ctx)
		}
		if try == garbageTries || apierrors.IsForbidden(err) || deadline.Sleep(asking, time.Second) != nil {
			return err
		}
	}
}

// litter creates the garbage for the check. The collector may have found an owner missing until the write, and check its
// objects at any later time, for example when a Pod is relabeled.
func (r *etcdWriter) litter(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, garbageLimit)
	defer cancel()
	r.garbage = nil
	caughtUp, err := catchUpCollector(ctx, r.Core, len(r.Plan.Objects))
	if err != nil {
		return err
	}
	forgotten, err := forgetOwners(ctx, r.Core)
	r.garbage = []*garbageMap{caughtUp}
	if err == nil && r.Plan.collectable() > 0 {
		r.garbage = append(r.garbage, forgotten)
	} else if err != nil {
		r.garbage = nil
	}
	return err
}

// write writes the objects, and reports whether the API server could not read some. Of those that need a new UID, namespaces and
// definitions come first, because the others can't exist without them. The rest comes last, because it may wait for a webhook.
func (r *etcdWriter) write(ctx context.Context) (unreadable bool, err error) {
	first, last := r.Plan.copies()
	if r.Mode == modeEtcdOnly {
		first, last, r.done.Conflict = nil, nil, slices.Clone(r.Plan.NewUID)
	}
	if err := r.create(ctx, first); err != nil {
		return false, err
	}
	written, writeErr := r.Plan.writeToEtcd(ctx, r.Etcd, r.Servers)
	r.done.add(written)
	unreadable, err = r.readBack(ctx)
	if err := errors.Join(err, writeErr); err != nil {
		return unreadable, err
	}
	return unreadable, r.create(ctx, last)
}

// create creates objects through the API server.
func (r *etcdWriter) create(ctx context.Context, objects []Object) error {
	if len(objects) == 0 {
		return nil
	}
	api, err := r.API()
	if err != nil {
		return err
	}
	api.Servers = r.Servers
	c := newCopier(api, r.Plan, r.Report)
	err = c.send(ctx, withRecordsLast(objects))
	r.done.add(c.outcome())
	return err
}

package undo

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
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

// writeRun brings back the objects of a plan. Call Write, and then Check.
type writeRun struct {
	Target Target
	Etcd   Etcd
	Waited *heldDeletion // nil unless there was a wait
	Plan   *Plan
	Mode   writeMode

	Core    coreclient.CoreV1Interface // needed only for modeDirect
	API     func() (API, error)        // not called for modeEtcdOnly
	Servers Servers
	// Early lets the check end as soon as the garbage collector can delete none of the objects.
	Early bool

	Report func(progress)
	Log    *slog.Logger

	latest      *Plan // the last plan of the check; nil before the first
	conflicts   []Left
	dropsUnseen bool          // see [API]
	garbage     []*garbageMap // gone once the collector can delete no more of the objects; nil if unknown
}

// writeError means that only some of the objects may be back. Another run brings back the rest.
type writeError struct{ Err error }

func (e *writeError) Error() string { return e.Err.Error() }
func (e *writeError) Unwrap() error { return e.Err }

// Write brings the objects back, and gives protected volumes their reclaim policy again. It takes back what the API server
// then can't read, also after an error or an interrupt.
func (r *writeRun) Write(ctx context.Context) (Outcome, error) {
	if r.Mode != modeThroughAPI {
		if err := r.Plan.cancelDeletions(ctx, r.Etcd); err != nil {
			return Outcome{}, &writeError{err}
		}
	}
	if r.Mode == modeDirect {
		if r.Servers == nil {
			r.Servers = Servers{}
		}
		if err := r.Plan.awaitKubelets(ctx, r.Etcd); err != nil {
			return Outcome{}, err
		}
	}
	if r.Mode == modeDirect && r.Plan.Checked > 0 {
		r.Report(progress{Kind: eventForgetting})
		if err := r.forget(ctx); ctx.Err() != nil {
			return Outcome{}, ctx.Err()
		} else if err != nil {
			r.Report(progress{Kind: eventNotForgotten, Err: err})
		}
	}
	done, err := r.write(ctx, orderOf(r.Plan, r.Mode))
	unreadable := false
	if r.Mode != modeThroughAPI {
		var readErr error
		unreadable, readErr = r.readBack(ctx, &done)
		err = errors.Join(readErr, err)
	}
	if err != nil {
		return done, &writeError{err}
	}
	r.conflicts = done.Conflict
	if r.Mode == modeDirect {
		r.Plan.recordEvent(ctx, r.Core, r.Log)
		if err := r.litter(ctx); err != nil && r.Plan.collectable() > 0 {
			r.Report(progress{Kind: eventCollectorUnsafe, Err: err})
		}
	}
	if !unreadable { // otherwise a claim may lack its owner, and be deleted again
		r.release(ctx)
	}
	return done, nil
}

// release gives protected volumes their reclaim policy again. The caller names those that stay retained.
func (r *writeRun) release(ctx context.Context) {
	if r.Waited == nil {
		return
	}
	if err := r.Waited.Release(ctx); err != nil {
		r.Log.Info("a volume keeps the policy Retain", "because", err)
	}
}

// How often the API server is asked for the garbage, and for how long. A webhook that is down refuses it until the objects
// are back.
const (
	garbageTries = 3
	garbageLimit = 15 * time.Second
)

// forget waits until the garbage collector has forgotten the deleted owners.
func (r *writeRun) forget(ctx context.Context) error {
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
func (r *writeRun) litter(ctx context.Context) error {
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

// order is the order of the writes.
type order struct {
	before  []Object // are created through the API server
	toEtcd  bool     // then the plan's Objects are written to etcd
	after   []Object // are created through the API server
	skipped []Left   // need an API server, and there is none
}

// orderOf returns the order of a plan's writes. Of the objects that need a new UID, namespaces and definitions come
// first, because the others can't exist without them.
func orderOf(plan *Plan, mode writeMode) order {
	var first, last []Object
	for _, left := range plan.NewUID {
		if left.holdsOthers() {
			first = append(first, left.Object)
		} else {
			last = append(last, left.Object)
		}
	}
	switch mode {
	case modeThroughAPI: // all at once, so that dependents get the new UIDs of their owners
		return order{before: slices.Concat(first, plan.Objects, last)}
	case modeEtcdOnly:
		return order{toEtcd: true, skipped: slices.Clone(plan.NewUID)}
	}
	return order{before: first, toEtcd: true, after: last}
}

func (r *writeRun) write(ctx context.Context, o order) (Outcome, error) {
	done := Outcome{Conflict: o.skipped}
	add := func(part Outcome, err error) error {
		done.Written += part.Written
		done.Conflict = append(done.Conflict, part.Conflict...)
		done.Took += part.Took
		return err
	}
	err := add(r.create(ctx, o.before))
	if err == nil && o.toEtcd {
		err = add(r.Plan.writeToEtcd(ctx, r.Etcd, r.Servers))
	}
	if err == nil {
		err = add(r.create(ctx, o.after))
	}
	return done, err
}

// create creates objects through the API server.
func (r *writeRun) create(ctx context.Context, objects []Object) (done Outcome, err error) {
	if len(objects) == 0 {
		return done, nil
	}
	api, err := r.API()
	if err != nil {
		return done, err
	}
	api.Servers, api.dropsUnseen = r.Servers, r.dropsUnseen
	err = retry(ctx, r.Plan.say, func() (err error) {
		done, err = api.createCopies(ctx, objects)
		return err
	})
	if err == nil {
		r.giveBack(ctx, api, objects, done)
	}
	return done, err
}

// giveBack gives the fields of the copies that were made their earlier managers. The objects are complete without that.
func (r *writeRun) giveBack(ctx context.Context, api API, objects []Object, done Outcome) {
	left := map[registry.Object]bool{}
	for _, l := range done.Conflict {
		left[l.Object.Object] = true
	}
	made := slices.DeleteFunc(slices.Clone(objects), func(o Object) bool { return left[o.Object] })
	if err := api.giveBackAll(ctx, made); err != nil && r.Plan.say != nil {
		r.Plan.say(warning.AdvisoryLine(warning.Next, "%s still manages fields of the new objects, so the next server-side apply may need --force-conflicts: %s",
			fieldManager, etcd.Shorten(err)))
	}
}

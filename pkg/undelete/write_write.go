package undelete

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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Mode is how the objects come back.
type Mode int

// The modes.
const (
	// EtcdOnly writes to etcd, and knows no API server.
	EtcdOnly Mode = iota
	// Direct writes to etcd while its API servers and controllers run.
	Direct
	// ThroughAPI creates copies through the API server, with new UIDs.
	ThroughAPI
)

// Run brings back the objects of a plan. Call Write, and then Check.
type Run struct {
	Planner // that has made Plan
	Plan    *Plan
	Mode    Mode

	Core    coreclient.CoreV1Interface // needed only for Direct
	API     func() (API, error)        // not called for EtcdOnly
	Servers Servers
	// Remove deletes a key unless it has changed, as [past.Live.Remove] does. It takes back what the API server can't read.
	Remove func(context.Context, past.KeyValue) error
	// Early lets the check end as soon as the garbage collector can delete none of the objects.
	Early bool

	Report func(Event)
	Log    *slog.Logger

	latest    *Plan // the last plan of the check; nil before the first
	conflicts []Left
	garbage   []*Garbage // gone once the collector can delete no more of the objects; nil if unknown
}

// WriteError means that only some of the objects may be back. Another run brings back the rest.
type WriteError struct{ Err error }

func (e *WriteError) Error() string { return e.Err.Error() }
func (e *WriteError) Unwrap() error { return e.Err }

// Write brings the objects back, and gives protected volumes their reclaim policy again. It takes back what the API server
// then can't read, also after an error or an interrupt.
func (r *Run) Write(ctx context.Context) (Outcome, error) {
	if r.Mode != ThroughAPI {
		if err := r.Plan.Cancel(ctx, r.Etcd); err != nil {
			return Outcome{}, &WriteError{err}
		}
	}
	if r.Mode == Direct {
		if r.Servers == nil {
			r.Servers = Servers{}
		}
		if err := r.Plan.AwaitKubelets(ctx, r.Etcd); err != nil {
			return Outcome{}, err
		}
	}
	if r.Mode == Direct && r.Plan.Checked > 0 {
		r.Report(Event{Kind: Forgetting})
		if err := r.forget(ctx); ctx.Err() != nil {
			return Outcome{}, ctx.Err()
		} else if err != nil {
			r.Report(Event{Kind: NotForgotten, Err: err})
		}
	}
	done, err := r.write(ctx, orderOf(r.Plan, r.Mode))
	unreadable := false
	if r.Mode != ThroughAPI {
		var readErr error
		unreadable, readErr = r.readBack(ctx, &done)
		err = errors.Join(readErr, err)
	}
	if err != nil {
		return done, &WriteError{err}
	}
	r.conflicts = done.Conflict
	if r.Mode == Direct {
		r.Plan.Record(ctx, r.Core, r.Log)
		if err := r.litter(ctx); err != nil && r.Plan.Collectable() > 0 {
			r.Report(Event{Kind: CollectorUnsafe, Err: err})
		}
	}
	if r.Waited != nil && !unreadable { // otherwise a claim may lack its owner, and be deleted again
		if err := r.Waited.Release(ctx); err != nil { // the caller names the volumes that stay retained
			r.Log.Info("a volume keeps the policy Retain", "because", err)
		}
	}
	return done, nil
}

// How often the API server is asked for the garbage, and for how long. A webhook that is down refuses it until the objects
// are back.
const (
	garbageTries = 3
	garbageLimit = 15 * time.Second
)

// forget waits until the garbage collector has forgotten the deleted owners.
func (r *Run) forget(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, garbageLimit)
	defer cancel()
	for try := 1; ; try++ {
		garbage, err := Forget(asking, r.Core)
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
func (r *Run) litter(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, garbageLimit)
	defer cancel()
	r.garbage = nil
	caughtUp, err := CatchUp(ctx, r.Core, len(r.Plan.Objects))
	if err != nil {
		return err
	}
	forgotten, err := Forget(ctx, r.Core)
	if r.garbage = []*Garbage{caughtUp}; err == nil && r.Plan.Collectable() > 0 {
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
func orderOf(plan *Plan, mode Mode) order {
	var first, last []Object
	for _, left := range plan.NewUID {
		if left.HoldsOthers() {
			first = append(first, left.Object)
		} else {
			last = append(last, left.Object)
		}
	}
	switch mode {
	case ThroughAPI: // all at once, so that dependents get the new UIDs of their owners
		return order{before: slices.Concat(first, plan.Objects, last)}
	case EtcdOnly:
		return order{toEtcd: true, skipped: slices.Clone(plan.NewUID)}
	}
	return order{before: first, toEtcd: true, after: last}
}

func (r *Run) write(ctx context.Context, o order) (Outcome, error) {
	done := Outcome{Conflict: o.skipped}
	add := func(part Outcome, err error) error {
		done.Written += part.Written
		done.Conflict = append(done.Conflict, part.Conflict...)
		done.Took += part.Took
		return err
	}
	err := add(r.create(ctx, o.before))
	if err == nil && o.toEtcd {
		err = add(r.Plan.Run(ctx, r.Etcd, r.Servers))
	}
	if err == nil {
		err = add(r.create(ctx, o.after))
	}
	return done, err
}

// create creates objects through the API server.
func (r *Run) create(ctx context.Context, objects []Object) (done Outcome, err error) {
	if len(objects) == 0 {
		return done, nil
	}
	api, err := r.API()
	if err != nil {
		return done, err
	}
	api.Servers = r.Servers
	err = Retry(ctx, r.Plan.Say, func() (err error) {
		done, err = api.Create(ctx, objects)
		return err
	})
	if err == nil {
		r.giveBack(ctx, api, objects, done)
	}
	return done, err
}

// giveBack gives the fields of the copies that were made their earlier managers. The objects are complete without that.
func (r *Run) giveBack(ctx context.Context, api API, objects []Object, done Outcome) {
	left := map[registry.Object]bool{}
	for _, l := range done.Conflict {
		left[l.Object.Object] = true
	}
	made := slices.DeleteFunc(slices.Clone(objects), func(o Object) bool { return left[o.Object] })
	if err := api.GiveBack(ctx, made); err != nil && r.Plan.Say != nil {
		r.Plan.Say(warning.AdvisoryLine("%s still manages fields of the new objects, so the next server-side apply may need --force-conflicts: %s",
			FieldManager, etcd.Shorten(err)))
	}
}

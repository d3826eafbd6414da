package bringback

import (
	"context"
	"errors"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// interval is how often the check looks for the objects.
const interval = 10 * time.Second

// DeletedError means that objects were missing at the end of the check. Perhaps somebody has deleted them.
type DeletedError struct{ Objects []undelete.Object }

func (e *DeletedError) Error() string { return etcd.Count(len(e.Objects), "object") + " deleted again" }

// Check makes sure that the API server shows the objects for the duration of wait, and longer while the garbage
// collector is busy: until it has caught up, it may delete objects whose owners are back. Those are brought back again,
// and so are objects that it had not yet deleted when the first plan was made. If ctx ends, the check ends without an
// error.
//
// Only a Direct run is checked, and only then is connect called. In any mode, the plan's Objects are afterwards those
// that were written.
func (r *Run) Check(ctx context.Context, wait time.Duration, connect func() (metadata.Interface, meta.RESTMapper, error)) error {
	r.Plan.Objects = slices.DeleteFunc(r.Plan.Objects, func(o undelete.Object) bool {
		return slices.ContainsFunc(r.conflicts, func(left undelete.Left) bool { return left.Object.Object == o.Object })
	})
	if r.Mode != Direct || wait <= 0 || len(r.Plan.Objects) == 0 {
		return nil
	}
	client, mapper, err := connect()
	if err != nil {
		return err
	}
	w := watch{
		plan: r.Plan, target: r.Target, report: r.Report, writeAgain: r.writeAgain,
		missing: func(ctx context.Context) ([]undelete.Object, error) { return r.Plan.Missing(ctx, client, mapper) },
	}
	if r.garbage != nil {
		w.caughtUp = r.garbage.Gone
	}
	return w.run(ctx, wait)
}

// watch is the loop of the check, with its I/O as funcs.
type watch struct {
	plan   *undelete.Plan
	target undelete.Target
	report func(Event)

	missing    func(context.Context) ([]undelete.Object, error)
	writeAgain func(context.Context, []undelete.Object) (wrote bool, err error)
	caughtUp   func(context.Context) (bool, error) // nil once the collector is no longer waited for
}

func (w *watch) run(ctx context.Context, wait time.Duration) error {
	w.report(Event{Kind: Checking})
	saidBusy := false
	final := false // once set, deletions are not attributed to the collector
	for end := time.Now().Add(wait); ; {
		busy := w.collectorBusy(ctx)
		pause := interval
		if left := time.Until(end); left > 0 {
			pause = min(left, interval)
		} else if busy && !saidBusy {
			saidBusy = true
			w.report(Event{Kind: CollectorBusy})
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		over := !busy && !time.Now().Before(end)
		missing, err := w.missing(ctx)
		switch {
		case ctx.Err() != nil:
			return nil // the objects are back, and the user has skipped the check
		case apierrors.IsForbidden(err):
			w.report(Event{Kind: Unchecked, Err: err})
			return nil
		case err != nil:
			return err
		}
		// If the target itself is missing, somebody has deleted it on purpose.
		if !final && !slices.ContainsFunc(missing, func(o undelete.Object) bool { return w.target.Is(o.Object) }) {
			wrote, err := w.writeAgain(ctx, missing)
			if err != nil {
				return err
			}
			if wrote {
				final, end = over, time.Now().Add(max(time.Until(end), interval))
				continue
			}
		}
		switch {
		case !over:
		case len(missing) > 0:
			return &DeletedError{missing}
		default:
			w.report(Event{Kind: Stayed, Objects: w.plan.Objects})
			return nil
		}
	}
}

// collectorBusy reports whether the garbage collector has yet to check some of the objects.
func (w *watch) collectorBusy(ctx context.Context) bool {
	if w.caughtUp == nil {
		return false
	}
	done, err := w.caughtUp(ctx)
	if err != nil && ctx.Err() == nil {
		w.report(Event{Kind: CollectorUnsafe, Err: err})
	}
	if done || err != nil {
		w.caughtUp = nil
	}
	return w.caughtUp != nil
}

// writeAgain brings back what the garbage collector has deleted in the meantime, and reports whether there was
// anything.
func (r *Run) writeAgain(ctx context.Context, missing []undelete.Object) (bool, error) {
	again, err := r.plan(ctx, r.Plan.Revision)
	if errors.Is(err, past.ErrForgotten) || errors.Is(err, past.ErrNotDeleted) { // etcd was compacted since the first plan
		again, err = r.Plan.Part(missing), nil
	}
	if err != nil {
		return false, err
	}
	if again.OnlyCollected(); len(again.Objects) == 0 {
		return false, nil
	}
	r.Report(Event{Kind: Collected, Objects: again.Objects})
	again.Say = r.Plan.Say
	_, err = again.Run(ctx, r.Etcd, r.Servers)
	r.Plan.Add(again)
	return true, err
}

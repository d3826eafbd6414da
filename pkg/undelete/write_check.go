package undelete

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/client-go/metadata"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// interval is how often the check looks for the objects.
const interval = 10 * time.Second

// glance is how often a check that may end early asks whether the collector has caught up.
const glance = 500 * time.Millisecond

// DeletedError means that objects were missing at the end of the check. Perhaps somebody has deleted them.
type DeletedError struct{ Objects []Object }

func (e *DeletedError) Error() string { return etcd.Count(len(e.Objects), "object") + " deleted again" }

// Check makes sure that the API server shows the objects for the duration of wait, and longer while the garbage
// collector is busy: until it has caught up, it may delete objects whose owners are back. Those are brought back again,
// and so are objects that it had not yet deleted when the first plan was made. If ctx ends, the check ends without an
// error.
//
// connect is called only in a Direct run. An EtcdOnly run looks into etcd, and copies are not checked. In any mode, the
// plan's Objects are afterwards those that were written.
func (r *Run) Check(ctx context.Context, period time.Duration, connect func() (metadata.Interface, meta.RESTMapper, error)) error {
	r.Plan.Objects = slices.DeleteFunc(slices.Clone(r.Plan.Objects), func(o Object) bool {
		return slices.ContainsFunc(r.conflicts, func(left Left) bool { return left.Object.Object == o.Object })
	})
	if r.Mode == ThroughAPI || period <= 0 || len(r.Plan.Objects) == 0 {
		return nil
	}
	w := watch{plan: r.Plan, target: r.Target, report: r.Report, writeAgain: r.writeAgain}
	w.early = r.Early && (r.garbage != nil || r.Plan.Collectable() == 0)
	w.missing = func(ctx context.Context) ([]Object, error) { return r.Plan.MissingIn(ctx, r.Etcd) }
	if r.Mode == Direct {
		client, mapper, err := connect()
		if err != nil {
			return err
		}
		w.missing = r.missingOnServer(client, mapper)
	}
	if r.garbage != nil {
		w.caughtUp = r.caughtUp
	}
	return w.run(ctx, period)
}

// missingOnServer returns a look for missing objects. It uses etcd once the API server has failed to list them.
func (r *Run) missingOnServer(client metadata.Interface, mapper meta.RESTMapper) func(context.Context) ([]Object, error) {
	lists := true
	return func(ctx context.Context) ([]Object, error) {
		if r.garbage == nil && r.Plan.Collectable() > 0 {
			_ = r.litter(ctx) // a webhook may work again; Write has reported the refusal
		}
		if lists {
			listing, cancel := context.WithTimeout(ctx, 2*time.Minute)
			defer cancel()
			missing, err := r.Plan.Missing(listing, client, mapper)
			if lists = err == nil; lists || ctx.Err() != nil {
				return missing, err
			}
			if unreadable, readErr := r.readBack(ctx, &Outcome{}); unreadable { // it may not have answered after the write
				return nil, cmp.Or(readErr, err)
			}
			r.Report(Event{Kind: CheckedInEtcd, Err: err})
		}
		return r.Plan.MissingIn(ctx, r.Etcd)
	}
}

// caughtUp reports whether all garbage is gone.
func (r *Run) caughtUp(ctx context.Context) (bool, error) {
	for _, garbage := range r.garbage {
		if gone, err := garbage.Gone(ctx); !gone {
			return false, err
		}
	}
	return true, nil
}

// watch is the loop of the check, with its I/O as funcs.
type watch struct {
	plan   *Plan
	target Target
	report func(Event)
	early  bool // it ends when the collector has caught up

	missing    func(context.Context) ([]Object, error)
	writeAgain func(context.Context) (wrote bool, err error)
	caughtUp   func(context.Context) (bool, error) // nil once the collector is no longer waited for
}

func (w *watch) run(ctx context.Context, period time.Duration) error {
	w.report(Event{Kind: Checking})
	saidBusy := false
	final := false // once set, deletions are not attributed to the collector
	for end := time.Now().Add(period); ; {
		busy := w.collectorBusy(ctx)
		pause := interval
		if left := time.Until(end); left > 0 {
			pause = min(left, interval)
		} else if busy && !saidBusy {
			saidBusy = true
			w.report(Event{Kind: CollectorBusy})
		}
		for until := time.Now().Add(pause); w.early && busy && time.Now().Before(until) && deadline.Sleep(ctx, glance) == nil; {
			busy = w.collectorBusy(ctx)
		}
		if w.early {
			pause = glance
		}
		_ = deadline.Sleep(ctx, pause)
		over := !busy && (w.early || !time.Now().Before(end))
		missing, err := w.missing(ctx)
		switch {
		case ctx.Err() != nil:
			w.report(Event{Kind: Unchecked})
			return nil
		case err != nil:
			return err
		}
		// If the target itself is missing, somebody has deleted it on purpose.
		if !final && !slices.ContainsFunc(missing, w.target.IsRoot) {
			wrote, err := w.writeAgain(ctx)
			if err != nil {
				return err
			}
			if wrote {
				w.early = w.early && busy // or the collector has done what it shouldn't be able to
				final, end = over && !time.Now().Before(end), time.Now().Add(max(time.Until(end), interval))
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
		w.early = false
	}
	if done || err != nil {
		w.caughtUp = nil
	}
	return w.caughtUp != nil
}

// writeAgain brings back what the garbage collector has deleted in the meantime, and reports whether there was
// anything.
func (r *Run) writeAgain(ctx context.Context) (bool, error) {
	again, err := cmp.Or(r.latest, r.Plan).With(ctx, Kept{}, r.Etcd)
	if err != nil {
		return false, err
	}
	r.latest = again
	again.OnlyCollected()
	if r.Plan.Add(again); len(again.Objects) == 0 {
		return false, nil
	}
	r.Report(Event{Kind: Collected, Objects: again.Objects})
	again.Say = r.Plan.Say
	_, err = again.Run(ctx, r.Etcd, r.Servers)
	return true, err
}

package source

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// catchingUp is how long after an interruption a writer may still receive the changes that it has missed.
const catchingUp = 30 * time.Second

// plan is [archive.Plan] for a moment. If a time lies in an interruption of the writer, the Leases among the missed changes date those.
func (t *timeline) plan(ctx context.Context, m Moment) (*archive.ReadPlan, error) {
	plan, err := archive.Plan(ctx, t.Archive, t.contents, m.when())
	if err != nil || !m.hasTime() || t.contents.Timeline.ID.IsRecording() { // a recording's clock shows only when a change arrived
		return plan, err
	}
	missed, err := plan.InterruptionAt(ctx, t.Archive, m.at)
	if isUnusable(err) {
		t.spec.warn(warning.Note(warning.Scope, "the changes after this state are damaged, so it is the last one that is known before that time"))
		return plan, nil
	}
	if missed == nil {
		return plan, err
	}
	for _, after := range []archive.When{{Time: missed.Until}, {Time: missed.Until.Add(catchingUp)}, {Latest: true}} {
		revision, end, err := t.revisionByLeases(ctx, after, m.at)
		if err == nil && m.at.Sub(end) <= leaseLag {
			return archive.Plan(ctx, t.Archive, t.contents, archive.When{Revision: max(revision, plan.Revision)})
		}
		if err == nil || errors.Is(err, archive.ErrAfterLatest) {
			continue
		}
		if !isUndated(err) && !isUnusable(err) {
			return nil, fmt.Errorf("find that time within an interruption of the backup: %w", err)
		}
		break
	}
	t.spec.warn(warning.Note(warning.Scope, "the backup was interrupted from %s to %s, and nothing dates the changes in between; this is the state before them",
		stamp(missed.From), stamp(missed.Until)))
	return plan, nil
}

// isUnusable reports whether an error is about a file of the archive that no later attempt can read either.
func isUnusable(err error) bool {
	return errors.Is(err, store.ErrDamaged) || errors.Is(err, segment.ErrDamaged) || errors.Is(err, store.ErrNoBase)
}

// isUndated reports whether an error means that a history has no Lease for a time.
func isUndated(err error) bool {
	return errors.Is(err, past.ErrNoClock) || errors.Is(err, past.ErrNoPrefix) || errors.Is(err, past.ErrForgotten)
}

// revisionByLeases searches the history of a state for a time. end is the last time that its Leases show.
func (t *timeline) revisionByLeases(ctx context.Context, state archive.When, at time.Time) (_ segment.Revision, end time.Time, err error) {
	plan, err := archive.Plan(ctx, t.Archive, t.contents, state)
	if err != nil {
		return 0, end, err
	}
	scratch, err := ScratchDir(t.spec.Scratch)
	if err != nil {
		return 0, end, err
	}
	t.spec.step("looking for that time in the backup after it")
	records, err := past.OpenArchive(ctx, t.Archive, plan, scratch)
	if err != nil {
		return 0, end, err
	}
	defer records.Close() //nolint:errcheck // only read
	revision, end, err := t.spec.revisionAt(ctx, records, at)
	return segment.Revision(revision), end, err
}

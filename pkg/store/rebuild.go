package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// A timeline's document is its oldest object, so a bucket's rule for old objects takes it first. No restore needs it:
// the folder's name has the time, and each .info and envelope has the cluster's identity.

// maxEnvelopes is how many envelopes are read to find the cluster of a timeline that has no base.
const maxEnvelopes = 8

// readTimeline reads a timeline's document. Errors are ErrNotFound, ErrDamaged and the store's.
func (a *Archive) readTimeline(ctx context.Context, id TimelineID) (t Timeline, err error) {
	if _, err := a.getDocument(ctx, id, timelineObject, &t); err != nil {
		return t, err
	}
	if t.ID != id {
		return t, fmt.Errorf("read %s: %w", a.key(id, timelineObject), damaged("it belongs to %s", t.ID))
	}
	return t, nil
}

// rebuild describes a timeline from its bases and segments. cause is the error of readTimeline. It returns nil if the
// folder has nothing of a backup.
func (a *Archive) rebuild(ctx context.Context, id TimelineID, cause error) (*Timeline, error) {
	c, err := a.Contents(ctx, Timeline{ID: id})
	if err != nil || !c.HasData() {
		return nil, err
	}
	if errors.Is(cause, ErrNotFound) {
		cause = fmt.Errorf("read %s: %w", a.key(id, timelineObject), damaged("it is missing"))
	}
	stamp, _, _ := strings.Cut(string(id), "-")
	opened, _ := time.Parse(timelineLayout, stamp) // parseTimelineID has checked it
	t := &Timeline{ID: id, Opened: opened, Reason: Unknown, Detail: "its timeline.json was lost", Damage: cause}
	if len(c.Bases) > 0 {
		t.Identity = commonIdentity(c.Bases)
		return t, nil
	}
	for _, s := range c.Segments[:min(len(c.Segments), maxEnvelopes)] {
		e, err := a.Envelope(ctx, id, s)
		if err == nil {
			t.Identity = NewIdentity(e.Identity)
			break
		}
		if !unusable(err) {
			return nil, err
		}
	}
	return t, nil
}

// unusable reports whether an error is about one object, and not a failure of the store.
func unusable(err error) bool {
	return errors.Is(err, ErrOrigin) || errors.Is(err, ErrDamaged) || errors.Is(err, ErrNotFound) || errors.Is(err, segment.ErrVersion)
}

// commonIdentity returns the cluster that most bases name, because some may be planted. Those of a trusted writer come
// first, and in a tie the one that was stored first.
func commonIdentity(bases []Base) (identity Identity) {
	if trusted := slices.DeleteFunc(slices.Clone(bases), func(b Base) bool { return b.Refused != nil }); len(trusted) > 0 {
		bases = trusted
	}
	cluster := func(b Base) [2]string { return [2]string{b.Info.Identity.KubeSystemUID, b.Info.Identity.Cluster} }
	votes, most := map[[2]string]int{}, 0
	for _, b := range bases {
		votes[cluster(b)]++
	}
	for _, b := range slices.SortedStableFunc(slices.Values(bases), func(a, b Base) int { return a.Stored.Compare(b.Stored) }) {
		if votes[cluster(b)] > most {
			identity, most = b.Info.Identity, votes[cluster(b)]
		}
	}
	return identity
}

// RepairTimeline writes a timeline's document again if it is missing or can't be read, and reports whether it did.
func (a *Archive) RepairTimeline(ctx context.Context, t Timeline) (bool, error) {
	_, err := a.readTimeline(ctx, t.ID)
	switch {
	case errors.Is(err, ErrNotFound):
		if err = a.OpenTimeline(ctx, t); errors.Is(err, ErrExists) { // another writer was faster
			return false, nil
		}
	case errors.Is(err, ErrDamaged):
		err = a.replaceDocument(ctx, t.ID, timelineObject, t)
	default:
		return false, err
	}
	return err == nil, err
}

// Unlisted returns the part of an error of Timelines that is not the Damage of a timeline in its list; nil if there is
// none.
func Unlisted(list []Timeline, err error) error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok || !OnlyDamaged(err) {
		return err
	}
	return errors.Join(slices.DeleteFunc(slices.Clone(joined.Unwrap()), func(err error) bool {
		return slices.ContainsFunc(list, func(t Timeline) bool { return errors.Is(err, t.Damage) })
	})...)
}

package store

import (
	"errors"
	"slices"
	"testing"
)

// Users are offered the last timeline as the newest, so no clock may put a parent there.
func TestTimelinesByWrongClocks(t *testing.T) {
	key, _ := newSigner(t)
	s := newSigning(t, key)
	a, want := s.archive(Keys{}), []TimelineID{s.timeline.ID}
	for _, years := range []int{1, -1, -2} {
		opened := s.timeline.Opened.AddDate(years, 0, 0)
		next := Timeline{ID: NewTimelineID(opened, 1), Opened: opened, Reason: Fork, Parent: want[len(want)-1]}
		if err := a.OpenTimeline(t.Context(), next); err != nil {
			t.Fatal(err)
		}
		want = append(want, next.ID)
	}
	got, err := a.Timelines(t.Context())
	if err != nil || !slices.EqualFunc(got, want, func(one Timeline, id TimelineID) bool { return one.ID == id }) {
		t.Errorf("%+v, %v, want %v", got, err, want)
	}
}

func TestPlantedDocumentsAreSmall(t *testing.T) {
	key, _ := newSigner(t)
	s := newSigning(t, key)
	a := s.archive(Keys{})
	planted := Timeline{ID: NewTimelineID(s.timeline.Opened, 99), Identity: Identity{Members: make([]string, maxInfo)}}
	if err := errors.Join(a.OpenTimeline(t.Context(), planted), a.replaceDocument(t.Context(), s.timeline.ID, prunedObject, make([]struct{}, maxPruned/2))); err != nil {
		t.Fatal(err)
	}
	if got, err := a.Timelines(t.Context()); !errors.Is(err, ErrDamaged) || len(got) != 1 {
		t.Errorf("%d timelines, %v", len(got), err)
	}
	if c, err := a.Contents(t.Context(), s.timeline); err != nil || len(c.Pruned) > 0 || len(c.Damaged) != 1 {
		t.Errorf("a forged list of pruned revisions is not reported as damage: %v", err)
	}
}

package store

import (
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

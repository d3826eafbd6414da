package store

import (
	"slices"
	"time"
)

// Current returns the newest timeline that has a base, where a writer continues; nil if there is none. all must be in
// the order of Timelines.
//
// It is the one that no other continues, and if there are several, the one opened last. A timeline without a document
// has only its name to show when it was opened, and may be a planted copy. So it needs a newer state of the same
// cluster than the others.
func Current(all []*Contents) (current *Contents) {
	ends := unfollowed(all)
	for _, c := range ends {
		if c.Timeline.Damage == nil {
			current = c
		}
	}
	for _, c := range ends {
		if c.Timeline.Damage != nil && (current == nil || c.sameCluster(current) && c.reached().After(current.reached())) {
			current = c
		}
	}
	return current
}

func (c *Contents) sameCluster(other *Contents) bool {
	return SameCluster(c.Timeline.Identity.Segment(), other.Timeline.Identity.Segment()) == nil
}

// unfollowed returns the timelines that have a base, and no descendant with one.
func unfollowed(all []*Contents) []*Contents {
	continued := map[TimelineID]bool{}
	for _, c := range slices.Backward(all) { // children first
		if len(c.Bases) > 0 || continued[c.Timeline.ID] {
			continued[c.Timeline.Parent] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *Contents) bool { return len(c.Bases) == 0 || continued[c.Timeline.ID] })
}

// reached returns the time of the newest state. Without a document, only bases count that a trusted writer may have
// signed, and that are not dated after their upload.
func (c *Contents) reached() time.Time {
	var doubtful []Mark
	for _, b := range c.Bases {
		if c.Timeline.Damage != nil && (b.Refused != nil || Ahead(b.Time, b.Stored)) {
			doubtful = append(doubtful, b.Mark)
		}
	}
	_, at := c.Without(doubtful, nil).Latest()
	return at
}

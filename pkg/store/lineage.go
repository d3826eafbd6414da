package store

import (
	"maps"
	"slices"
	"time"
)

// Current returns the newest timeline that has a base, where a writer continues; nil if there is none. all must be in
// the order of Timelines.
//
// It is the one that no other continues, and if there are several, the one opened last. A timeline without a document
// has only its name to show when it was opened, and may be a planted copy. So it needs a newer state of the same
// cluster than the others. It is none of the [Copies].
func Current(all []*Contents) (current *Contents) {
	copies := Copies(all)
	ends := slices.DeleteFunc(unfollowed(all, copies), func(c *Contents) bool { return copies[c.Timeline.ID] })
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

// Copies returns the timelines of restored etcds that ran while their original went on: a copy on other machines, or a
// recovery that was given up. all must be in the order of Timelines.
//
// Of two etcds that ran side by side, the original is the one whose cluster ID came into the archive first. Parents don't
// show that: a writer may have continued the other etcd's timeline.
//
// A copy takes its original's place only if a person names it with [Survey.NameSuccessor]. That it has outlived the original
// shows nothing: a forgotten drill does that too.
func Copies(all []*Contents) map[TimelineID]bool {
	copies := sideBySide(all)
	rest := maps.Clone(copies)
	for _, c := range all {
		if copies[c.Timeline.ID] && isSuccessor(all, copies, c.Timeline.Identity.Cluster) {
			rest[c.Timeline.ID] = false
		}
	}
	return rest
}

// isSuccessor reports whether a person has named the etcd with a cluster ID as the successor of its original. That is void once
// the original is backed up again. copies is the result of sideBySide.
func isSuccessor(all []*Contents, copies map[TimelineID]bool, cluster string) bool {
	for _, c := range all {
		if named := len(c.successors) > 0 && c.Timeline.Identity.Cluster == cluster; named && c.Succeeds(endOfOriginal(all, copies, c.Timeline.ID)) {
			return true
		}
	}
	return false
}

// Succeeds reports whether a person has named this timeline as the successor of an original that had its state of a time by then.
func (c *Contents) Succeeds(original time.Time) bool {
	return slices.ContainsFunc(c.successors, func(named time.Time) bool { return !original.After(named) })
}

// endOfOriginal returns the time of the newest state of the etcds that came before a copy.
func endOfOriginal(all []*Contents, copies map[TimelineID]bool, of TimelineID) (end time.Time) {
	originals, before := map[TimelineID]bool{}, true
	for _, c := range all {
		t := c.Timeline
		before = before && t.ID != of
		if goesOn := t.Reason == Gap && originals[t.Parent]; !copies[t.ID] && (before || goesOn) {
			originals[t.ID], end = true, later(end, c.reached())
		}
	}
	return end
}

// StillWrites is how far the end of a timeline may be behind while its writer runs. An idle one writes once a minute.
const StillWrites = 90 * time.Second

// Rival returns the copy that was written to last, if that was about as late as its original, or later; nil if there is none.
// outlived means that it has gone on without the original, so that only a person can say which of them is the cluster.
func Rival(all []*Contents) (rival *Contents, outlived bool) {
	if current := Current(all); current != nil && slices.ContainsFunc(all, current.IsCopyOf) {
		return current, true
	}
	copies := Copies(all)
	var original, copied time.Time
	for _, c := range all {
		switch end := c.reached(); {
		case !copies[c.Timeline.ID]:
			original = later(original, end)
		case end.After(copied):
			rival, copied = c, end
		}
	}
	if rival == nil || original.Sub(copied) > StillWrites {
		return nil, false
	}
	return rival, copied.Sub(original) > StillWrites
}

// overlap returns how long the copy with a cluster ID ran beside its original, and how long after it.
func overlap(all []*Contents, copies map[TimelineID]bool, cluster string) (together, alone time.Duration) {
	var began, ended, original time.Time
	for _, c := range slices.Backward(all) {
		if t := c.Timeline; copies[t.ID] && t.Identity.Cluster == cluster {
			began, ended = t.Opened, later(ended, c.reached())
		}
	}
	for _, c := range all {
		if t := c.Timeline; !copies[t.ID] && t.Opened.Before(ended) {
			original = later(original, c.reached())
		}
	}
	return original.Sub(began), ended.Sub(original)
}

// sideBySide is Copies, including those that have become successors.
func sideBySide(all []*Contents) map[TimelineID]bool {
	all = slices.DeleteFunc(slices.Clone(all), func(c *Contents) bool { return len(c.Bases) == 0 || c.Timeline.Damage != nil })
	copies := map[TimelineID]bool{}
	if len(all) < 2 {
		return copies
	}
	first, ends := map[string]int{}, make([]Mark, len(all))
	for i, c := range slices.Backward(all) {
		first[c.Timeline.Identity.Cluster] = i
		ends[i].Revision, ends[i].Time = c.Latest()
	}
	for i, c := range all {
		id, own := c.Timeline.ID, first[c.Timeline.Identity.Cluster]
		for j, older := range all[:i] {
			switch other := first[older.Timeline.Identity.Cluster]; {
			case copies[older.Timeline.ID]:
				goesOn := c.Timeline.Reason == Gap && c.Timeline.Parent == older.Timeline.ID // a copy may have its original's ID
				copies[id] = copies[id] || other == own && (goesOn || copies[all[own].Timeline.ID])
			case !older.wentOn(c, ends[j]):
			case own < other && c.resumes(all[:j], ends):
				copies[older.Timeline.ID] = true
			default:
				copies[id] = true
			}
		}
	}
	return copies
}

// resumes reports whether c goes on where one of some timelines ended, with the same etcd. A restore by hand may get the
// cluster ID of an etcd that is long gone.
func (c *Contents) resumes(earlier []*Contents, ends []Mark) bool {
	const raised = 500_000_000 // half of what a restore adds
	for i, other := range earlier {
		if since := c.Bases[0].Info.Last - ends[i].Revision; other.Timeline.Identity.Cluster == c.Timeline.Identity.Cluster && 0 <= since && since < raised {
			return true
		}
	}
	return false
}

// handOver is how long a writer may still upload what it had captured when the next one began.
const handOver = 90 * time.Second

// wentOn reports whether c's etcd, whose last state is end, still ran after a timeline of another etcd was opened. Times
// alone don't show that, because a clock may be wrong. Nor do revisions, because an upload may be late.
func (c *Contents) wentOn(next *Contents, end Mark) bool {
	t := next.Timeline
	sameEtcd := t.Identity.Cluster == c.Timeline.Identity.Cluster && (t.Reason == Gap || t.Parent == c.Timeline.Parent) // two writers overlapped
	if sameEtcd || !c.sameCluster(next) || !end.Time.After(t.Opened) {
		return false
	}
	if t.Reason == Unknown { // its document was stored again, so only the names show when it ran
		return end.Time.Sub(t.Opened) > handOver
	}
	if c.writtenAt.After(next.openedAt) {
		return c.writtenAt.Sub(next.openedAt) > handOver || next.writtenAt.Sub(c.writtenAt) < handOver
	}
	return t.Parent == c.Timeline.ID && 0 < t.After && t.After < end.Revision // a copied archive has new times of upload
}

func (c *Contents) sameCluster(other *Contents) bool {
	return c.Timeline.Identity.Same(other.Timeline.Identity)
}

// unfollowed returns the timelines that have a base, and no descendant with one. A copy ends no timeline.
func unfollowed(all []*Contents, copies map[TimelineID]bool) []*Contents {
	continued := map[TimelineID]bool{}
	for _, c := range slices.Backward(all) { // children first
		if len(c.Bases) > 0 && !copies[c.Timeline.ID] || continued[c.Timeline.ID] {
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

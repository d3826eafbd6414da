package store

import "time"

// separateCopies marks the timelines of restored copies. While a copy runs, or if it has outlived its original, their
// backups don't count against each other. A copy that has ended ages like any old timeline. So does the original of a
// successor that ran beside it only for a short time, as when the members are restored one by one.
func separateCopies(lines []*line, now time.Time) {
	var all []*Contents
	for _, l := range lines {
		all = append(all, l.counted)
	}
	copies := sideBySide(all)
	var end time.Time // of the original
	for _, l := range lines {
		if !copies[l.plan.Timeline] && len(l.counted.Bases) > 0 {
			end = later(end, l.counted.end(now))
		}
	}
	for i, l := range lines {
		t := l.counted.Timeline
		if !copies[t.ID] {
			continue
		}
		together, alone := overlap(all, copies, t.Identity.Cluster)
		if short := together < time.Hour && alone > spared; short && isSuccessor(all, copies, t.Identity.Cluster) {
			continue
		}
		if l.isCopy = true; end.Sub(l.counted.end(now)) < spared {
			l.apart = t.Identity.Cluster
		}
		for j, other := range lines { // without it, nothing would show which of the two is the copy
			_, until := other.counted.Latest()
			shows := other.plan.Timeline == t.Parent || j < i && other.counted.wentOn(l.counted, Mark{Time: until})
			other.copied = other.copied || shows && !copies[other.plan.Timeline]
		}
	}
}

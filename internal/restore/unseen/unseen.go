// Package unseen chooses a revision that no client has seen, when no member is left to say which they have.
//
// A backup doesn't know whether it was restored before, and a second restore would repeat the revisions of the first.
// Only the time is sure to have moved on since then.
package unseen

import "time"

const (
	// epoch is the start of 2026, in microseconds. With a later one, revisions would go back.
	epoch = 1_767_225_600_000_000
	// highest keeps revisions exact in JSON and in metrics, however wrong the clock is.
	highest = 1 << 52
)

// Revision grows by a million each second, which is far more than etcd can write.
func Revision(now time.Time) int64 { return min(max(now.UnixMicro()-epoch, 0), highest) }

// Above returns by how much [Revision] is above a known one, or 0.
func Above(known int64, now time.Time) int64 { return max(Revision(now)-known, 0) }

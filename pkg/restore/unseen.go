package restore

import "time"

// This file chooses a revision that no client has seen, when no member is left to say which they have.
//
// A backup doesn't know whether it was restored before, and a second restore would repeat the revisions of the first.
// Only the time is sure to have moved on since then.

const (
	// unseenEpoch is the start of 2026, in microseconds. With a later one, revisions would go back.
	unseenEpoch = 1_767_225_600_000_000
	// highestUnseen keeps revisions exact in JSON and in metrics, however wrong the clock is.
	highestUnseen = 1 << 52
)

// UnseenRevision grows by a million each second, which is far more than etcd can write.
func UnseenRevision(now time.Time) int64 {
	return min(max(now.UnixMicro()-unseenEpoch, 0), highestUnseen)
}

// aboveUnseen returns by how much [UnseenRevision] is above a known one, or 0.
func aboveUnseen(known int64, now time.Time) int64 { return max(UnseenRevision(now)-known, 0) }

// SafeBump raises any backup above the revisions of its earlier restores.
func SafeBump(now time.Time) int64 { return DefaultBump + UnseenRevision(now) }

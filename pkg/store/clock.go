package store

import "time"

// Revisions define the order in an archive. Times are only labels, and any of them may be off by years in either
// direction if the clock that produced it was wrong.

// maxSkew is how far a reader's clock may be behind a writer's while both still count as correct.
const maxSkew = 5 * time.Minute

// Ahead reports whether a time is in the future, so the clock that it came from was wrong.
func Ahead(at, now time.Time) bool { return at.Sub(now) > maxSkew }

package past

// Bracket is what is known of a time if no Lease shows it: the state at that time is that of a revision from Earliest to
// Latest. They differ only if changes without a time lie between them, which may be earlier or later.
type Bracket struct {
	Earliest, Latest int64
	Deleted          []string // the keys of the objects whose deletions are among those changes, except for controllers' objects
	Covered          bool     // the history is known to begin before the time
}

package warning

// A Reason says why the result is still all that was asked for. If none fits, use a [Shortfall], or refuse.
type Reason int

const (
	// Cost means that the plan says what the operation costs or risks, before it asks.
	Cost Reason = iota + 1
	// Chosen means that the user has asked for just this, with a flag or by naming the source.
	Chosen
	// State means that it is about the cluster, the backup or the machine, and not about this command's result.
	State
	// Scope means that the result says how far it reaches, and the user has named no period or part beyond that.
	Scope
	// Detour means that the same result is reached in another way, or without a side check that the result doesn't claim.
	Detour
	// Next means that it names a step that is not this command's.
	Next
	// Leftover means that something temporary stays behind, without a secret in it.
	Leftover
	// Endless means that a command that runs until it is stopped tries again, and reports its state to status and in metrics.
	Endless
	// Postponed means that a later run does it, and nothing is lost until then.
	Postponed
	// Verdict means that the command's result and exit code say the same by themselves.
	Verdict
	// Relayed means that it repeats a warning that got its type where it was made.
	Relayed
)

package maintain

// PhaseUncalled is the phase of a defragmentation that was interrupted, and that etcd can't stop.
//
// Deprecated: Use [PhaseUncancelable].
const PhaseUncalled = PhaseUncancelable

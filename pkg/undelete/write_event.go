package undelete

// Event is something that a user should hear of while a [Run] goes on.
type Event struct {
	Kind    EventKind
	Err     error
	Objects []Object
}

// EventKind is the kind of an [Event].
type EventKind int

// The kinds of events.
const (
	// Forgetting: the run waits until the garbage collector has forgotten the deleted owners.
	Forgetting EventKind = iota + 1
	// NotForgotten: that has failed because of Err, and the objects are written anyway.
	NotForgotten
	// CollectorUnsafe: because of Err, the garbage collector may delete the objects again, until it is restarted.
	CollectorUnsafe
	// Checking: the check begins.
	Checking
	// CollectorBusy: the check takes longer than it was asked to.
	CollectorBusy
	// Collected: the garbage collector has deleted Objects, and they are written again.
	Collected
	// CheckedInEtcd: the API server can't list the objects because of Err, so the check looks for them in etcd.
	CheckedInEtcd
	// Unchecked: the user has ended the check.
	Unchecked
	// Stayed: the check has ended, and all Objects are still there.
	Stayed
	// TakenBack: Objects were written and removed again, because the API server can't read them, or what they need: Err.
	TakenBack
	// Copying: Objects were taken back, and are now created through the API server.
	Copying
	// NotReadBack: because of Err, it is not known whether the API server can read Objects.
	NotReadBack
)

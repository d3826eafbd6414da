package undo

// progress is something that a user should hear of while a [planWriter] works.
type progress struct {
	Kind    progressKind
	Err     error
	Objects []Object
}

// progressKind is the kind of an [progress].
type progressKind int

// The kinds of events.
const (
	// eventForgetting: the run waits until the garbage collector has forgotten the deleted owners.
	eventForgetting progressKind = iota + 1
	// eventNotForgotten: that has failed because of Err, and the objects are written anyway.
	eventNotForgotten
	// eventCollectorUnsafe: because of Err, the garbage collector may delete the objects again, until it is restarted.
	eventCollectorUnsafe
	// eventChecking: the check begins.
	eventChecking
	// eventCollectorBusy: the check takes longer than it was asked to.
	eventCollectorBusy
	// eventCollected: the garbage collector has deleted Objects, and they are written again.
	eventCollected
	// eventCheckedInEtcd: the API server can't list the objects because of Err, so the check looks for them in etcd.
	eventCheckedInEtcd
	// eventUnchecked: the user has ended the check.
	eventUnchecked
	// eventStayed: the check has ended, and all Objects are still there.
	eventStayed
	// eventTakenBack: Objects were written and removed again, because the API server can't read them, or what they need: Err.
	eventTakenBack
	// eventCopying: Objects were taken back, and are now created through the API server.
	eventCopying
	// eventNotReadBack: because of Err, it is not known whether the API server can read Objects.
	eventNotReadBack
	// eventStatusRefused: the copies of Objects have no status, because the API server doesn't allow it: Err.
	eventStatusRefused
	// eventStatusFailed: the copies of Objects have no status, because the requests kept failing: Err.
	eventStatusFailed
	// eventManagersKept: because of Err, some fields of the copies don't have their earlier managers.
	eventManagersKept
)

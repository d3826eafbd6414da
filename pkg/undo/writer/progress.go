package writer

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// Event is something that a user should hear of while a [Writer] works.
type Event struct {
	Kind    EventKind
	Err     error
	Objects []planner.Object
	Text    string
	Field   string
	Intact  int64
}

// reporter gets the progress of a writer.
type reporter func(Event)

// say reports what goes wrong. It does nothing if r is nil.
func (r reporter) say(text string) {
	if r != nil {
		r(Event{Kind: EventTrouble, Text: text})
	}
}

// announce reports what a writer does or waits for from now on. It does nothing if r is nil.
func (r reporter) announce(text string) {
	if r != nil {
		r(Event{Kind: EventStep, Text: text})
	}
}

// EventKind is the kind of a [progress].
type EventKind int

// The kinds of events.
const (
	// EventForgetting: the run waits until the garbage collector has forgotten the deleted owners.
	EventForgetting EventKind = iota + 1
	// EventNotForgotten: that has failed because of Err, and the objects are written anyway.
	EventNotForgotten
	// EventCollectorUnsafe: because of Err, the garbage collector may delete the objects again, until it is restarted.
	EventCollectorUnsafe
	// EventChecking: the check begins.
	EventChecking
	// EventCollectorBusy: the check takes longer than it was asked to.
	EventCollectorBusy
	// EventCollected: the garbage collector has deleted Objects, and they are written again.
	EventCollected
	// EventCheckedInEtcd: the API server can't list the objects because of Err, so the check looks for them in etcd.
	EventCheckedInEtcd
	// EventUnchecked: the user has ended the check.
	EventUnchecked
	// EventStayed: the check has ended, and all Objects are still there.
	EventStayed
	// EventTakenBack: Objects were written and removed again, because the API server can't read them, or what they need: Err.
	EventTakenBack
	// EventCopying: Objects were taken back, and are now created through the API server.
	EventCopying
	// EventNotReadBack: because of Err, it is not known whether the API server can read Objects.
	EventNotReadBack
	// EventStatusRefused: the copies of Objects have no status, because the API server doesn't allow it: Err.
	EventStatusRefused
	// EventStatusFailed: the copies of Objects have no status, because the requests kept failing: Err.
	EventStatusFailed
	// EventFieldDropped: the API server has not stored Field of the one copy in Objects, which had it at the revision Intact.
	EventFieldDropped
	// EventManagersKept: because of Err, some fields of the copies don't have their earlier managers.
	EventManagersKept
	// EventResourcesUnread: because of Err, the custom resources of the definitions in Objects can't be read.
	EventResourcesUnread
	// EventEarlierUnknown: because of Err, it is not known what was deleted just before the definitions.
	EventEarlierUnknown
	// EventStep: Text says what the writer does or waits for from now on.
	EventStep
	// EventTrouble: Text says what goes wrong, while the writer keeps trying.
	EventTrouble
)

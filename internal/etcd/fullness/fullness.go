// Package fullness finds out why an etcd is full or nearly so, and which one step ends that.
//
// [Of] decides, without I/O. The members' sizes show free pages and a leftover alarm. Only a [Survey] of the keys can
// distinguish history from live data.
package fullness

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/advice"
	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/quota"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Cause is what fills an etcd. The fix for a later one does more.
type Cause int

// The causes.
const (
	None      Cause = iota // it is not full
	AlarmOnly              // there is room again, but the alarm NOSPACE is left
	FreePages              // a defragmentation is enough
	Unknown                // history or live data, or the quota is not known
	History                // a compaction and a defragmentation are enough
	LiveData               // the keys that exist now need the room
)

// Shares of the quota.
const (
	nearlyFull = 0.85 // as in the verdict of package etcd
	mostlyFree = 0.6  // with less in use, it doesn't matter how much of that is history
	roomy      = 0.8  // a fix must bring the database below this
	mostlyLive = 0.65 // with more live data, a fix that frees the rest doesn't last
)

// Of returns the cause that the worst member has. contents may be nil.
func Of(o etcd.Overview, contents *Contents) Cause {
	alarm, cause := Alarmed(o), None
	for _, m := range o.Members {
		if m.Status != nil {
			cause = max(cause, causeOf(m, alarm, contents))
		}
	}
	return cause
}

// Alarmed reports whether the alarm NOSPACE is raised.
func Alarmed(o etcd.Overview) bool {
	return slices.ContainsFunc(o.Alarms, func(a etcd.Alarm) bool { return a.Type == "NOSPACE" }) ||
		slices.ContainsFunc(o.Members, func(m etcd.MemberView) bool { return slices.Contains(m.Alarms, "NOSPACE") })
}

func causeOf(m etcd.MemberView, alarm bool, contents *Contents) Cause {
	inUse, quota := m.Status.DBSizeInUse, float64(m.Quota)
	full := m.Quota > 0 && float64(m.Status.DBSize) > nearlyFull*quota
	switch {
	case !full && !alarm:
		return None
	case m.Quota == 0:
		return Unknown
	case !full:
		return AlarmOnly
	case inUse > 0 && float64(inUse) <= mostlyFree*quota:
		return FreePages
	case contents == nil:
		return Unknown
	case inUse > 0 && float64(inUse) < roomy*quota && float64(contents.Stored) >= roomy*float64(inUse): // little of it is history
		return FreePages
	case contents.HasHistory && float64(contents.Stored) < roomy*quota:
		return History
	case inUse > 0 && float64(inUse) < roomy*quota:
		return FreePages
	case contents.Exact && 2*contents.Stored < inUse: // etcd counts freed pages as in use until later writes
		return FreePages
	}
	return LiveData
}

// MayBeLive reports whether a member's quota is not known, and a compaction would free too little to last.
func MayBeLive(m etcd.MemberView, contents *Contents) bool {
	return m.Status != nil && m.Quota == 0 && contents != nil && float64(contents.Stored) > mostlyLive*float64(m.Status.DBSize)
}

// Explain returns [Describe] and [Fix] for a cause. If live data takes most of the quota, it names that, even though a
// defragmentation would end the alarm.
func Explain(cause Cause, o etcd.Overview, contents *Contents, nodes ...string) (string, advice.Action) {
	crowded := func(m etcd.MemberView) bool {
		return m.Quota > 0 && float64(contents.Stored) > mostlyLive*float64(m.Quota)
	}
	if cause != History && cause != FreePages || contents == nil || !slices.ContainsFunc(o.Members, crowded) {
		return Describe(cause, contents), actionFor(cause, o, nodes)
	}
	return Describe(LiveData, contents), raiseQuota(o, nodes).Or(advice.MakeLittleRoom(cause == History))
}

// Describe returns the cause as the end of a sentence, or "" if it is not known.
func Describe(cause Cause, contents *Contents) string {
	switch cause {
	case AlarmOnly:
		return "there is room again, and only the alarm is left"
	case FreePages:
		return "free pages fill it"
	case History:
		return "history fills it"
	case LiveData:
		if largest := contents.Largest(); largest != "" {
			return "live data fills it, mostly " + largest
		}
		return "live data fills it"
	}
	return ""
}

// Fix returns the step that ends cause. nodes are the flags with which tune reaches the nodes, such as "--on-node".
// Without them, the quota has to be raised by hand.
func Fix(cause Cause, o etcd.Overview, system distro.System, nodes ...string) command.Text {
	return actionFor(cause, o, nodes).Text(advice.Site{System: system})
}

func actionFor(cause Cause, o etcd.Overview, nodes []string) advice.Action {
	switch cause {
	case None:
		return advice.Action{}
	case AlarmOnly:
		return advice.Disarm()
	case FreePages:
		return advice.Defragment()
	case LiveData:
		return raiseQuota(o, nodes)
	}
	return advice.DeleteHistory()
}

// raiseQuota comes before deleting objects, which a full etcd 3.5 refuses.
func raiseQuota(o etcd.Overview, nodes []string) advice.Action {
	var size, current int64
	for _, m := range o.Members {
		if m.Status != nil {
			size, current = max(size, m.Status.DBSize), max(current, m.Quota)
		}
	}
	return advice.RaiseQuota(quota.Raised(size, current), nodes)
}

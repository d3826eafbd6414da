package maintain

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// This part of the package finds out why an etcd is full or nearly so, and which one step ends that.
//
// [FullnessOf] decides, without I/O. The members' sizes show free pages and a leftover alarm. Only a [SurveyContents] of the keys can
// distinguish history from live data.

// Fullness is what fills an etcd. The fix for a later one does more.
type Fullness int

// The causes.
const (
	NotFull         Fullness = iota // it is not full
	FullByAlarm                     // there is room again, but the alarm NOSPACE is left
	FullOfFreePages                 // a defragmentation is enough
	FullnessUnknown                 // history or live data, or the quota is not known
	FullOfHistory                   // a compaction and a defragmentation are enough
	FullOfLiveData                  // the keys that exist now need the room
)

// Shares of the quota.
const (
	mostlyFree = 0.6  // with less in use, it doesn't matter how much of that is history
	roomy      = 0.8  // a fix must bring the database below this
	mostlyLive = 0.65 // with more live data, a fix that frees the rest doesn't last
)

// FullnessOf returns the cause that the worst member has. contents may be nil.
func FullnessOf(o etcd.Overview, contents *Contents) Fullness {
	alarm, cause := Alarmed(o), NotFull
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

func causeOf(m etcd.MemberView, alarm bool, contents *Contents) Fullness {
	inUse, quota := m.Status.DBSizeInUse, float64(m.Quota)
	full := m.Quota > 0 && float64(m.Status.DBSize) > etcd.NearlyFull*quota
	switch {
	case !full && !alarm:
		return NotFull
	case m.Quota == 0:
		return FullnessUnknown
	case !full:
		return FullByAlarm
	case inUse > 0 && float64(inUse) <= mostlyFree*quota:
		return FullOfFreePages
	case contents == nil:
		return FullnessUnknown
	case inUse > 0 && float64(inUse) < roomy*quota && float64(contents.Stored) >= roomy*float64(inUse): // little of it is history
		return FullOfFreePages
	case contents.HasHistory && float64(contents.Stored) < roomy*quota:
		return FullOfHistory
	case inUse > 0 && float64(inUse) < roomy*quota:
		return FullOfFreePages
	case contents.Exact && 2*contents.Stored < inUse: // etcd counts freed pages as in use until later writes
		return FullOfFreePages
	}
	return FullOfLiveData
}

// MayBeLive reports whether a member's quota is not known, and a compaction would free too little to last.
func MayBeLive(m etcd.MemberView, contents *Contents) bool {
	return m.Status != nil && m.Quota == 0 && contents != nil && float64(contents.Stored) > mostlyLive*float64(m.Status.DBSize)
}

// ExplainFullness returns [describeFullness] and [FixFullness] for a cause. If live data takes most of the quota, it names that, even though a
// defragmentation would end the alarm.
func ExplainFullness(cause Fullness, o etcd.Overview, contents *Contents, nodes ...string) (string, advice.Action) {
	crowded := func(m etcd.MemberView) bool {
		return m.Quota > 0 && float64(contents.Stored) > mostlyLive*float64(m.Quota)
	}
	if cause != FullOfHistory && cause != FullOfFreePages || contents == nil || !slices.ContainsFunc(o.Members, crowded) {
		return describeFullness(cause, contents), actionFor(cause, o, nodes)
	}
	return describeFullness(FullOfLiveData, contents), raiseQuota(o, nodes).Or(advice.MakeLittleRoom(cause == FullOfHistory))
}

// describeFullness returns the cause as the end of a sentence, or "" if it is not known.
func describeFullness(cause Fullness, contents *Contents) string {
	switch cause {
	case FullByAlarm:
		return "there is room again, and only the alarm is left"
	case FullOfFreePages:
		return "free pages fill it"
	case FullOfHistory:
		return "history fills it"
	case FullOfLiveData:
		if largest := contents.Largest(); largest != "" {
			return "live data fills it, mostly " + largest
		}
		return "live data fills it"
	}
	return ""
}

// FixFullness returns the step that ends cause. nodes are the flags with which tune reaches the nodes, such as "--on-node".
// Without them, the quota has to be raised by hand.
func FixFullness(cause Fullness, o etcd.Overview, system distro.System, nodes ...string) command.Text {
	return actionFor(cause, o, nodes).Text(advice.Site{System: system})
}

func actionFor(cause Fullness, o etcd.Overview, nodes []string) advice.Action {
	switch cause {
	case NotFull:
		return advice.Action{}
	case FullByAlarm:
		return advice.Disarm()
	case FullOfFreePages:
		return advice.Defragment()
	case FullOfLiveData:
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
	return advice.RaiseQuota(etcd.RaisedQuota(size, current), nodes)
}

// Package fullness finds out why an etcd is full or nearly so, and which one step ends that.
//
// [Of] decides, without I/O. The members' sizes show free pages and a leftover alarm. Only a [Survey] of the keys can
// distinguish history from live data.
package fullness

import (
	"fmt"
	"slices"
	"strconv"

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
	alarm, cause := alarmed(o), None
	for _, m := range o.Members {
		if m.Status != nil {
			cause = max(cause, causeOf(m, alarm, contents))
		}
	}
	return cause
}

func alarmed(o etcd.Overview) bool {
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

// Explain returns [Describe] and [Fix] for a cause. If live data takes most of the quota, it names that, even though a
// defragmentation would end the alarm.
func Explain(cause Cause, o etcd.Overview, contents *Contents, system distro.System, nodes ...string) (string, command.Text) {
	crowded := func(m etcd.MemberView) bool {
		return m.Quota > 0 && float64(contents.Stored) > mostlyLive*float64(m.Quota)
	}
	if cause != History && cause != FreePages || contents == nil || !slices.ContainsFunc(o.Members, crowded) {
		return Describe(cause, contents), Fix(cause, o, system, nodes...)
	}
	defrag := command.New(command.Cluster, "defrag")
	if cause == History {
		defrag = command.New(command.Cluster, "defrag", "--compact")
	}
	return Describe(LiveData, contents), command.Textf("%s; or make a little room: %s", raiseQuota(o, system, nodes), defrag)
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
	switch cause {
	case None:
		return command.Text{}
	case AlarmOnly:
		return command.Textf("clear the alarm: %s", command.New(command.Cluster, "alarm", "disarm"))
	case FreePages:
		return command.Textf("%s", command.New(command.Cluster, "defrag"))
	case LiveData:
		return raiseQuota(o, system, nodes)
	}
	return command.Textf("delete the history, and free its space: %s", command.New(command.Cluster, "defrag", "--compact"))
}

// raiseQuota comes before deleting objects, which a full etcd 3.5 refuses.
func raiseQuota(o etcd.Overview, system distro.System, nodes []string) command.Text {
	const MiB, GiB = 1 << 20, 1 << 30
	var size, current int64
	for _, m := range o.Members {
		if m.Status != nil {
			size, current = max(size, m.Status.DBSize), max(current, m.Quota)
		}
	}
	raised := quota.Raised(size, current)
	if system.Known() {
		return command.Textf("raise the quota on one machine after the other: %s; then clear the alarm: %s",
			system.Set("quota-backend-bytes", strconv.FormatInt(raised, 10)), command.New(command.Cluster, "alarm", "disarm"))
	}
	if len(nodes) == 0 {
		return command.Textf("raise the quota: restart one member after the other with --quota-backend-bytes=%d; then clear the alarm: %s",
			raised, command.New(command.Cluster, "alarm", "disarm"))
	}
	setting := fmt.Sprintf("quota-backend-bytes=%dMiB", raised/MiB)
	if raised >= GiB {
		setting = fmt.Sprintf("quota-backend-bytes=%dGiB", raised/GiB)
	}
	raise := append([]string{"tune", "--apply", "--set", setting}, nodes...)
	return command.Textf("raise the quota: %s", command.New(command.Kubernetes, raise...))
}

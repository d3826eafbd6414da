package advice

import (
	"fmt"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Disarm clears the alarm NOSPACE.
func Disarm() Action {
	return say("clear the alarm: %s", command.New(command.Cluster, "alarm", "disarm"))
}

// Defragment frees the pages that are not in use.
func Defragment() Action { return say("%s", command.New(command.Cluster, "defrag")) }

// DeleteHistory compacts, and then defragments.
func DeleteHistory() Action {
	return say("delete the history, and free its space: %s", command.New(command.Cluster, "defrag", "--compact"))
}

// MakeLittleRoom ends the alarm for a while, in a database that is mostly live data.
func MakeLittleRoom(compact bool) Action {
	if compact {
		return say("make a little room: %s", command.New(command.Cluster, "defrag", "--compact"))
	}
	return Defragment().after("make a little room: ")
}

// Shrink comes before a lower quota, if the database would not fit into that.
func Shrink() Action {
	return say("keep the quota until the database is smaller; see what fills it: %s", command.New(command.Cluster, "top"))
}

// RaiseQuota gives a full etcd a quota in bytes. nodes are those of [Site.TuneFlags].
func RaiseQuota(bytes int64, nodes []string) Action {
	const MiB, GiB = 1 << 20, 1 << 30
	setting := fmt.Sprintf("quota-backend-bytes=%dMiB", bytes/MiB)
	if bytes >= GiB {
		setting = fmt.Sprintf("quota-backend-bytes=%dGiB", bytes/GiB)
	}
	return bySite(func(s Site) Action {
		switch {
		case s.System.Known():
			return say("raise the quota on one machine after the other: %s", s.System.Set("quota-backend-bytes", strconv.FormatInt(bytes, 10))).Then(Disarm())
		case len(nodes) == 0:
			return say("raise the quota: restart one member after the other with --quota-backend-bytes=%d", bytes).Then(Disarm())
		}
		raise := append([]string{"tune", "--apply", "--set", setting}, nodes...)
		return say("raise the quota: %s", command.New(command.Kubernetes, raise...))
	})
}

// ExplainAlarm is for an alarm of any type.
func ExplainAlarm() Action {
	return bySite(func(s Site) Action {
		return say("NOSPACE needs room, and CORRUPT a repaired member, so see their fix: %s; "+
			"for another alarm, look for its cause in etcd's log: %s; then disarm it: etcdctl alarm disarm",
			command.New(command.Cluster, "status"), s.System.WholeLog())
	})
}

// CompactNow does what the API servers have failed to do.
func CompactNow() Action {
	return bySite(func(s Site) Action {
		return say("compact now: %s; if it happens again, look for errors in the log of the API servers: %s | grep -i compact",
			command.New(command.Cluster, "compact", "--keep", "5m"), s.System.APILog())
	})
}

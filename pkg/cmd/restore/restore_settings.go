package restore

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// room is the restored database against the quota.
type room struct {
	size   int64
	quota  restore.Quota
	needed int64 // the quota to start etcd with, if its own may be too small; otherwise 0
}

// quotaOf returns the smallest quota of the seats that the members have.
func quotaOf(members []restore.Target, seats []restore.Seat) (quota restore.Quota) {
	for _, m := range members {
		if seat, ok := restore.SeatAt(seats, m.PeerURLs); ok {
			quota = quota.Min(seat.Quota, "the manifest of "+seat.Name+" in the backup")
		}
	}
	return quota
}

// checkRoom compares the plan's database with the quota, and adds a warning to the plan if etcd may refuse writes.
func checkRoom(plan *restore.Plan, quota restore.Quota) room {
	file := &plan.Snapshot
	r, limit := room{size: restore.DatabaseSize(file, plan.Bump > 0), quota: quota}, quota
	wasFull := slices.ContainsFunc(file.Alarms, func(a etcd.Alarm) bool { return a.Type == "NOSPACE" })
	if quota.From == "" && wasFull { // the last writes have taken it a little beyond its quota
		limit = restore.Quota{Bytes: file.Size - file.Size/10}
	}
	if !limit.Tight(r.size) {
		return r
	}
	r.needed = restore.QuotaNeeded(r.size)
	var text string
	switch {
	case quota.From == "" && wasFull:
		text = "etcd was full when this backup was taken, and the restored data is about as large: if its quota is not well above that, it will refuse writes again"
	case quota.From == "":
		text = "if etcd has its default quota, it will be full or nearly full with this data, and then refuses writes"
	case quota.Holds(r.size):
		text = "the restored data nearly fills the quota, and a full etcd refuses writes"
	default:
		text = "the restored data is larger than the quota, so etcd would refuse writes"
	}
	text += fmt.Sprintf("; start every member with --quota-backend-bytes=%d", r.needed)
	if small := restore.DatabaseSize(file, true); !limit.Tight(small) {
		text += fmt.Sprintf(", or restore with --bump-revision 1, which leaves out the history and needs %s", etcd.Size(small))
	}
	plan.Warnings = append(plan.Warnings, warning.Advisory("%s", text))
	return r
}

// ownFlags returns the flags that a member's command gets besides those of the restore: those of its manifest, unless
// another version of etcd is to run, and the quota.
func (o *restoreOptions) ownFlags(member restore.Target, seats []restore.Seat, r room) map[string]string {
	flags := map[string]string{}
	if seat, ok := restore.SeatAt(seats, member.PeerURLs); ok && o.targetVersion == "" {
		maps.Copy(flags, seat.Flags)
	}
	maps.DeleteFunc(flags, func(name, value string) bool {
		ofTheRestore := slices.Contains([]string{"name", "data-dir", "wal-dir", "force-new-cluster", "config-file", "initial-advertise-peer-urls"}, name)
		return ofTheRestore || strings.HasPrefix(name, "initial-cluster") || strings.HasPrefix(name, "discovery") || strings.Contains(value, "$")
	})
	switch {
	case r.needed > 0:
		flags["quota-backend-bytes"] = strconv.FormatInt(r.needed, 10)
	case r.quota.Limit() != etcd.DefaultQuota:
		flags["quota-backend-bytes"] = strconv.FormatInt(r.quota.Limit(), 10)
	}
	return flags
}

// withFlags returns an etcd command line in which these flags are added or replaced.
func withFlags(words []string, flags map[string]string) []string {
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		command.ReplaceFlags(&words, name)
		words = append(slices.Clip(words), "--"+name+"="+flags[name])
	}
	return words
}

package restore

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Room compares the restored database with etcd's quota.
type Room struct {
	Size   int64
	Quota  Quota
	Needed int64 // the quota to start etcd with, if its own may be too small; otherwise 0
}

// quotaOf returns the smallest quota of the seats that the members have.
func quotaOf(members []Target, seats []Seat) (quota Quota) {
	for _, m := range members {
		if seat, ok := seatAt(seats, m.PeerURLs); ok {
			quota = quota.Min(seat.Quota, "the manifest of "+seat.Name+" in the backup")
		}
	}
	return quota
}

// checkRoom sets Room, and adds a warning if etcd may refuse writes.
func (p *Plan) checkRoom(quota Quota) {
	file := &p.Snapshot
	p.Room = Room{Size: p.databaseSize(), Quota: quota}
	r, limit := &p.Room, quota
	wasFull := slices.ContainsFunc(file.Alarms, func(a etcd.Alarm) bool { return a.Type == "NOSPACE" })
	if quota.From == "" && wasFull { // the last writes have taken it a little beyond its quota
		limit = Quota{Bytes: file.Size - file.Size/10}
	}
	if !limit.Tight(r.Size) {
		return
	}
	r.Needed = QuotaNeeded(r.Size)
	var text string
	switch {
	case quota.From == "" && wasFull:
		text = "etcd was full when this backup was taken, and the restored data is about as large: " +
			"if its quota is not well above that, it will refuse writes again"
	case quota.From == "":
		text = "if etcd has its default quota, it will be full or nearly full with this data, and then refuses writes"
	case quota.Holds(r.Size):
		text = "the restored data nearly fills the quota, and a full etcd refuses writes"
	default:
		text = "the restored data is larger than the quota, so etcd would refuse writes"
	}
	text += fmt.Sprintf("; start every member with --quota-backend-bytes=%d", r.Needed)
	if small := DatabaseSize(file, true); !limit.Tight(small) {
		text += fmt.Sprintf(", or restore with --bump-revision 1, which leaves out the history and needs %s", etcd.Size(small))
	}
	p.Warnings = append(p.Warnings, warning.Advisory(warning.State, "%s", text))
}

// ownFlags returns the flags that a member's command gets besides those of the restore: those of its manifest, and the quota.
func (r Room) ownFlags(member Target, seats []Seat) map[string]string {
	flags := map[string]string{}
	if seat, ok := seatAt(seats, member.PeerURLs); ok {
		maps.Copy(flags, seat.Flags)
	}
	maps.DeleteFunc(flags, func(name, value string) bool {
		ofTheRestore := slices.Contains([]string{"name", "data-dir", "wal-dir", "force-new-cluster", "config-file", "initial-advertise-peer-urls"}, name)
		bootstraps := strings.HasPrefix(name, "initial-cluster") || strings.HasPrefix(name, "discovery")
		return ofTheRestore || bootstraps || strings.Contains(value, "$")
	})
	switch {
	case r.Needed > 0:
		flags["quota-backend-bytes"] = strconv.FormatInt(r.Needed, 10)
	case r.Quota.Limit() != etcd.DefaultQuota:
		flags["quota-backend-bytes"] = strconv.FormatInt(r.Quota.Limit(), 10)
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

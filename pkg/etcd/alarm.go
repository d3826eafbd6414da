package etcd

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
)

// statusAlarm matches an alarm in Status.Errors, for example "memberID:123 alarm:NOSPACE". An alarm for
// the whole cluster has no memberID.
var statusAlarm = regexp.MustCompile(`^\s*(?:memberID:\s*(\d+)\s+)?alarm:\s*(\w+)`)

// Alarms returns the cluster's alarms in Errors. Unlike Client.Alarms, this works without quorum.
func (s Status) Alarms() []Alarm {
	var alarms []Alarm
	for _, text := range s.Errors {
		if match := statusAlarm.FindStringSubmatch(text); match != nil {
			id, _ := strconv.ParseUint(match[1], 10, 64) // 0 if there is no memberID
			alarms = append(alarms, Alarm{MemberID: ID(id), Type: match[2]})
		}
	}
	return alarms
}

// mergeAlarms returns the alarms that any member reported, by the member that has them. 0 is the whole
// cluster.
func mergeAlarms(readings []reading) map[ID][]string {
	merged := map[ID][]string{}
	add := func(alarms []Alarm) {
		for _, alarm := range alarms {
			id := alarm.MemberID
			if !slices.Contains(merged[id], alarm.Type) {
				merged[id] = append(merged[id], alarm.Type)
				slices.Sort(merged[id])
			}
		}
	}
	for _, r := range readings {
		add(r.alarms)
		if r.status != nil {
			add(r.status.Alarms())
		}
	}
	return merged
}

// unclaimedAlarms returns the alarms that belong to none of the views. They matter too, because etcd refuses
// writes for every alarm.
func unclaimedAlarms(alarms map[ID][]string, views []MemberView) []Alarm {
	var unclaimed []Alarm
	for id, types := range alarms {
		if id != 0 && slices.ContainsFunc(views, func(v MemberView) bool { return v.ID() == id }) {
			continue
		}
		for _, alarm := range types {
			unclaimed = append(unclaimed, Alarm{MemberID: id, Type: alarm})
		}
	}
	slices.SortFunc(unclaimed, func(a, b Alarm) int {
		return cmp.Or(cmp.Compare(a.MemberID, b.MemberID), cmp.Compare(a.Type, b.Type))
	})
	return unclaimed
}

// IsFull reports whether etcd refuses writes for lack of space.
func (s Status) IsFull() bool {
	return slices.ContainsFunc(s.Alarms(), func(a Alarm) bool { return a.Type == "NOSPACE" })
}

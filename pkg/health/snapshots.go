package health

import (
	"fmt"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// judgeSnapshots judges the snapshots that k3s or RKE2 takes by itself, and reports whether there are any, or may be. If
// the cluster has another backup, they are only mentioned.
func (f *Facts) judgeSnapshots(other bool, limits Limits, o *outcome) (counted bool) {
	set := f.Snapshots.Value
	switch {
	case !f.Snapshots.Known():
		if !other {
			o.unknown("", f.Snapshots.Reason)
		}
		return true
	case len(set.Snapshots) == 0:
		if set.Every > 0 && !other {
			o.shows("%s takes a snapshot every %s, and has none yet", set.Maker(), deadline.Age.Format(set.Every))
		}
		return false
	}
	newest := set.Snapshots[0]
	v, due := limits.timely().Judge(store.Backup{Newest: newest.Time, Every: set.Every}, f.At), "none is scheduled"
	if set.Every > 0 {
		due = "one is due every " + deadline.Age.Format(set.Every)
	}
	text := fmt.Sprintf("%s took its newest snapshot %s ago, and %s; it is %s, not encrypted",
		set.Maker(), deadline.Age.Format(max(v.Age, 0)), due, set.Where())
	switch {
	case other:
		o.shows("%s", text)
		return true
	case v.State == store.WrongClock:
		o.warn("%s took a snapshot at %s, which is in the future: a clock is wrong, and how old it is can't be known", set.Maker(), newest.Time.UTC().Format(time.RFC3339))
		o.fix("set the clocks of this machine and of the servers: timedatectl set-ntp true")
		return true
	}
	o.say(levelOf(v), "%s", text)
	switch {
	case o.level.AtLeast(Warning):
		o.fixSummary("take a snapshot now, on a server, and read its error if that fails: %s etcd-snapshot save; back up every change from now on: %s", string(set.Distro), installAgent)
	case newest.InS3():
	case !f.throughKubernetes():
		o.shows("copies in S3, and the other servers' snapshots, can't be seen from here")
	default:
		o.info("%s", text)
		o.shows("it is lost with that disk, and has none of the changes since")
		o.fix("back up every change, encrypted and away from the servers: %s", installAgent)
	}
	return true
}

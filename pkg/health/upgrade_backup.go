package health

import (
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// freshEnough is the age up to which a backup counts before an upgrade. It is ours: a nightly one is on time for H57, but the
// way back would lose a day.
const freshEnough = time.Hour

// Keys says whether a backup has the nodes' keys, which a rebuild needs. It is empty if that is not known.
type Keys string

// The known cases.
const (
	KeysStored  Keys = "stored"
	KeysMissing Keys = "missing"
)

// ownBackup ends a fix for a backup that can't be judged from here.
const ownBackup = "if you have checked your own, add --skip H57"

// judgeBackup returns the best of the cluster's backups, because one is enough.
func (u *upgrade) judgeBackup() Condition {
	if u.skips("H57") {
		return Condition{}
	}
	f := u.Facts
	var all []Condition
	add := func(judge func(*Condition)) {
		c := Condition{Name: "backup"}
		if judge(&c); c.Answer != "" {
			all = append(all, c)
		}
	}
	agents := f.agents()
	for _, agent := range agents {
		add(func(c *Condition) { u.judgeAgentsBackup(c, agent) })
	}
	if !slices.ContainsFunc(agents, func(a Agent) bool { return a.writesTo(f.Archive.Value.Location) }) { // they know more
		add(u.judgeNamedArchive)
	}
	if !slices.ContainsFunc(all, func(c Condition) bool { return c.Answer == Yes }) {
		add(u.judgeOwnSnapshot)
	}
	if len(agents) == 0 {
		add(u.judgeOtherBackups)
	}
	if len(all) == 0 {
		return Condition{Name: "backup", Answer: No, Summary: "no backup was found", Fix: startBackup}
	}
	best := all[0]
	for _, c := range all {
		if best.Answer.outweighs(c.Answer) {
			best = c
		}
	}
	return best
}

// agents returns the continuous backups, wherever they were asked.
func (f *Facts) agents() []Agent {
	if f.Kubernetes == nil {
		return f.NodeAgents
	}
	return slices.Concat(f.Kubernetes.Agents, f.NodeAgents)
}

// writesTo reports whether a location is the agents' location, or an archive in it. Options don't count.
func (a Agent) writesTo(location string) bool {
	folder := func(location string) string {
		path, _, _ := strings.Cut(location, "?")
		return strings.TrimSuffix(path, "/") + "/"
	}
	return a.Archive != "" && strings.HasPrefix(folder(location), folder(a.Archive))
}

var startBackup = command.Textf("start one: %s; "+ownBackup, installAgent)

// judgeFresh judges the age of a backup that is sound, and whether it can rebuild.
func (u *upgrade) judgeFresh(c *Condition, where string, age time.Duration, keys Keys, refresh command.Text) {
	about, keep := deadline.Age.Format(max(age, 0))+" old, "+where, u.Facts.System.Keep()
	switch {
	case store.Ahead(u.Facts.At.Add(-age), u.Facts.At):
		c.fail(NotKnown, command.Textf("set the clocks: timedatectl set-ntp true"), "the newest backup %s is from the future: a clock is wrong", where)
	case age > freshEnough:
		c.fail(No, refresh, "the newest is %s; it must be from the last hour", about)
	case keep != "": // no backup of ours has the keys of this distribution
		c.say(Yes, "%s; %s", about, keep)
	case keys == KeysStored:
		c.say(Yes, "%s, with the keys for a rebuild", about)
	case keys == KeysMissing:
		c.fail(No, command.Textf("store them too: %s; "+ownBackup, command.New(command.Kubernetes, "agent", "install", "--store-node-files")),
			"%s, but it can't rebuild: it lacks the nodes' keys", about)
	default:
		c.fail(NotKnown, command.Textf("see whether it can: %s; "+ownBackup, verifyDeeply),
			"%s, but whether it can rebuild is not known", about)
	}
}

func (u *upgrade) judgeAgentsBackup(c *Condition, agent Agent) {
	switch agent.Works {
	case Yes:
		u.judgeFresh(c, "in "+agent.Archive, agent.Age, agent.Keys, agent.Fix)
		if agent.Unproven {
			fix := command.Textf("run it now: %s", command.New(command.Kubernetes, "agent", "status", "--prove"))
			if agent.ProofOff {
				fix = command.Textf("it is turned off, so test the backup: %s; "+ownBackup, verifyDeeply)
			}
			c.fail(NotKnown, fix, "the backup in %s has not passed a proof", agent.Archive)
		}
	case No:
		c.fail(No, agent.Fix, "%s", agent.Text)
	default:
		c.fail(NotKnown, agent.Fix, "%s", agent.Text)
	}
}

func (u *upgrade) judgeNamedArchive(c *Condition) {
	archive := u.Facts.Archive.Value
	take := command.Textf("take one now: %s", command.New(command.Cluster|command.Archive, "backup", "--recipient", "KEY"))
	if archive.Files {
		take = command.Textf("take one now, and put it there: %s", backupNow)
	}
	found := archive.judge(store.Freshness{}) // an upgrade has its own limit for the age
	switch place := command.Quote(archive.Location); {
	case archive.Location == "":
	case !u.Facts.Archive.Known():
		c.fail(NotKnown, command.Textf("see what is in the way: %s", command.New(command.Archive, "backups")),
			"%s can't be read: %s", place, u.Facts.Archive.Reason)
	case archive.LastCapture.IsZero():
		c.fail(No, take, "%s has no backup of this etcd", place)
	case found.Fails():
		c.fail(No, found.Findings[0].Fix, "%s: %s", place, found.Why())
	default:
		u.judgeFresh(c, "in "+place, u.Facts.At.Sub(archive.LastCapture), "", take)
	}
}

// judgeOwnSnapshot judges the newest snapshot of k3s or RKE2.
func (u *upgrade) judgeOwnSnapshot(c *Condition) {
	set := u.Facts.Snapshots.Value
	if !u.Facts.Snapshots.Known() {
		c.fail(NotKnown, startBackup, "%s", u.Facts.Snapshots.Reason)
	}
	if len(set.Snapshots) == 0 {
		return
	}
	newest := set.Snapshots[0]
	u.judgeFresh(c, set.Where(), u.Facts.At.Sub(newest.Time), "", command.Textf("take one now, on a server: %s etcd-snapshot save", string(set.Distro)))
	if c.Answer != Yes {
		return
	}
	u.snapshot = newest.Name
	if !newest.InS3() {
		c.fail(NotKnown, command.Textf("copy it and the server's token to another machine, and add --skip H57"),
			"the newest snapshot is %s, and no copy of it can be seen", set.Where())
	}
}

// judgeOtherBackups says so if there may be a backup whose contents can't be seen.
func (u *upgrade) judgeOtherBackups(c *Condition) {
	k := u.Facts.Kubernetes
	look := command.Textf("name the place of your backups with --archive; " + ownBackup)
	switch {
	case u.Facts.Archive.Value.Location != "":
	case k == nil || !k.Jobs.Known():
		c.fail(NotKnown, look, "no agent was found, and backup jobs can't be seen from here")
	default:
		for _, job := range k.Jobs.Value {
			if u.Facts.At.Sub(job.LastSuccess) <= freshEnough {
				c.fail(NotKnown, look, "%s %s/%s has just run, but whether its backup can rebuild is not known", job.Kind, job.Namespace, job.Name)
				return
			}
		}
		for _, job := range k.Jobs.Value {
			c.fail(No, command.Textf("run it now; "+ownBackup), "%s %s/%s has not succeeded in the last hour", job.Kind, job.Namespace, job.Name)
		}
	}
}

// verifyDeeply tests whether an archive can rebuild its cluster.
var verifyDeeply = command.New(command.FoundArchive, "verify", "--deep", "--identity", "FILE")

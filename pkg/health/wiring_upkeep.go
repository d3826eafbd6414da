package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// judgeBackups judges the given archive, and the agents. Without an archive, it judges the backup jobs in the cluster too.
func judgeBackups(f *Facts, limits Limits, o *outcome) {
	archive := f.Archive.Value
	switch {
	case !f.Archive.Known() && archive.Location != "":
		o.critical("archive %s can't be read, so it is not known whether it has a backup: %s", command.Quote(archive.Location), f.Archive.Reason)
		o.fix("see what is in the way: %s", command.New(command.Archive, "backups"))
	case !f.Archive.Known():
		o.unknown("archive", f.Archive.Reason)
	default:
		f.judgeArchive(archive, limits, o)
	}
	agents := f.NodeAgents
	if k := f.Kubernetes; k != nil && k.Serves != "" {
		agents = slices.Concat(k.Agents, agents)
	}
	for _, agent := range agents {
		judgeAgent(agent, limits, o)
	}
	if !f.Archive.Known() || archive.LastCapture.IsZero() {
		f.judgeJobs(limits, o)
	}
}

// timely returns the limits for the age of a backup.
func (l Limits) timely() store.LateLimits {
	return store.LateLimits{
		Intervals: l.at("backup-late"), CriticalIntervals: l.at("backup-late-critical"),
		Age: l.seconds("backup-age"), CriticalAge: l.seconds("backup-age-critical"),
	}
}

// levelOf returns the level of a backup's age.
func levelOf(v store.Freshness) Level {
	switch {
	case v.Critical:
		return Critical
	case v.State != store.BackupOnTime:
		return Warning
	}
	return OK
}

// The commands that fix missing backups.
var (
	backupNow     = command.New(command.Cluster, "backup", "-f", "snapshot.db")
	installAgent  = command.New(command.Kubernetes, "agent", "install", "s3://BUCKET/PREFIX")
	followChanges = command.New(command.Cluster|command.Archive, "backup", "--follow", "--recipient", "KEY", "--keep-within", "48h", "--keep-daily", "14")
)

func (f *Facts) judgeArchive(archive Archive, limits Limits, o *outcome) {
	rules, usual := limits.timely(), store.DefaultLateLimits()
	rules.ByAge = rules.Age != usual.Age || rules.CriticalAge != usual.CriticalAge // the user knows the schedule better than the archive shows it
	v, place := rules.Judge(store.Backup{Newest: archive.LastCapture, Every: archive.Every}, f.At), command.Quote(archive.Location)
	found := archive.judge(v)
	for _, finding := range found.Findings {
		if finding.Code != verdict.Code(v.State) { // its age follows
			sayFinding(finding, place, o)
		}
	}
	due := ""
	if v.Every > 0 {
		due = ", and one is due every " + deadline.Age.Format(v.Every)
	}
	switch {
	case v.State == store.BackupMissing:
		o.say(levelOf(v), "archive %s contains nothing of this etcd that can be restored", place)
		return
	case v.State == store.WrongClock:
		o.say(levelOf(v), "the newest time in archive %s, %s, is in the future: a clock is wrong, and how old the archive is can't be known",
			place, archive.LastCapture.UTC().Format(time.RFC3339))
		o.fix("set the clocks of this machine and of the one that writes the archive: timedatectl set-ntp true")
	case archive.Files:
		o.say(levelOf(v), "the newest snapshot in %s is from %s ago%s", place, deadline.Age.Format(v.Age), due)
	default:
		o.say(levelOf(v), "the newest change in archive %s is from %s ago%s", place, deadline.Age.Format(v.Age), due)
		if v.State == store.BackupLate {
			o.fix("its backup has stopped; start it again: %s; KEY is the public key (age1…) that it used before", followChanges)
		}
	}
	if !found.Has(verdict.Damaged) {
		judgeReadBack(archive, f.At, o)
	}
}

// judge returns the verdict on the archive, whose age is judged already.
func (a Archive) judge(age store.Freshness) verdict.Verdict {
	listing := a.Listing
	listing.Faults = a.Faults
	return verdict.Judge(verdict.Facts{Freshness: age, OtherCluster: a.OtherCluster, Listing: &listing})
}

func sayFinding(finding verdict.Finding, place string, o *outcome) {
	level := Critical
	if finding.Minor {
		level = Warning
	}
	o.say(level, "archive %s: %s", place, finding.Text)
	if o.leads {
		o.remedy = finding.Fix
	}
}

func judgeReadBack(archive Archive, at time.Time, o *outcome) {
	verify := command.New(command.Archive, "verify")
	switch {
	case archive.Files: // nothing records that they were read
	case archive.LastVerify.IsZero():
		o.info("archive %s was never read back", command.Quote(archive.Location))
		o.fixSummary("check that it can be restored: %s", verify)
	default:
		o.shows("read back %s ago", deadline.Age.Format(at.Sub(archive.LastVerify)))
	}
}

func (f *Facts) judgeJobs(limits Limits, o *outcome) {
	k := f.Kubernetes
	ownSnapshots := f.judgeSnapshots(k != nil && (len(k.Agents) > 0 || slices.ContainsFunc(k.Jobs.Value, inSystem)), limits, o)
	switch {
	case k == nil:
		o.unknown("backup jobs", f.WithoutKubernetes)
	case k.Serves == "":
		o.unknown("backup jobs", foreignEtcd) // we can't know which jobs are for this etcd
	case !k.Jobs.Known():
		o.unknown("backup jobs", k.Jobs.Reason)
	case len(k.Jobs.Value) > 0:
		for _, job := range k.Jobs.Value {
			judgeJob(job, f.At, limits, o)
		}
		// Any tenant can create a job that looks like a backup.
		if k.Serves != "events" && len(k.Agents) == 0 && !ownSnapshots && !slices.ContainsFunc(k.Jobs.Value, inSystem) {
			o.warn("the backup jobs may be for another etcd, because none is in kube-system")
			o.fixSummary("move your job to kube-system, or check the backups themselves: %s", command.New(command.Cluster, "health", "--archive", "LOCATION"))
		}
	case len(k.Agents) == 0 && !ownSnapshots:
		sayNoBackup(k, o)
	}
}

func inSystem(job BackupJob) bool { return job.Namespace == "kube-system" }

func judgeAgent(agent Agent, limits Limits, o *outcome) {
	name := strings.TrimSpace("agent " + agent.Name)
	switch {
	case agent.Level == Unmeasured:
		o.unknown(name, agent.Text)
		return
	case limits.timely().JudgeAge(agent.Age, 0).Critical:
		agent.Level = Critical
	}
	o.say(agent.Level, "%s: %s", name, agent.Text)
	if o.leads && agent.Level.AtLeast(Warning) {
		o.remedy = agent.Fix
	}
}

func sayNoBackup(k *Kubernetes, o *outcome) {
	o.shows("cron jobs of nodes, and Velero, can't be seen from here")
	if k.Serves == "events" {
		o.info("no backup of it was found: only events would be lost")
		return
	}
	o.warn("no backup was found")
}

func judgeJob(job BackupJob, at time.Time, limits Limits, o *outcome) {
	name := job.Kind + " " + job.Namespace + "/" + job.Name
	if job.LastSuccess.IsZero() {
		o.warn("%s has never succeeded", name)
		fixJob(job, o)
		return
	}
	v := limits.timely().Judge(store.Backup{Newest: job.LastSuccess, Every: job.Every}, at)
	switch {
	case v.State == store.WrongClock:
		o.warn("%s succeeded at %s, which is in the future: a clock is wrong, and how long ago that was can't be known",
			name, job.LastSuccess.UTC().Format(time.RFC3339))
		o.fix("set the clocks of this machine and of the control plane nodes: timedatectl set-ntp true")
		return
	case job.Every == 0:
		o.say(levelOf(v), "%s succeeded %s ago, and how often it is due is not known", name, deadline.Age.Format(v.Age))
	default:
		o.say(levelOf(v), "%s last succeeded %s ago, and is due every %s", name, deadline.Age.Format(v.Age), deadline.Age.Format(job.Every))
	}
	fixJob(job, o)
}

func fixJob(job BackupJob, o *outcome) {
	if job.Kind == "agent" {
		job.Kind = "Pod"
	}
	if o.level.AtLeast(Warning) {
		o.fixSummary("take a backup now: %s; to see why the job failed: kubectl describe %s %s -n %s",
			backupNow, command.Quote(strings.ToLower(job.Kind)), command.Quote(job.Name), command.Quote(job.Namespace))
	}
}

func judgePods(f *Facts, limits Limits, o *outcome) {
	if f.wired(o) == nil {
		return
	}
	seen := 0
	for _, m := range f.Members {
		if m.Pod == nil {
			o.unknown(m.Name(), "its pod is not known")
			continue
		}
		seen++
		judgePriority(m, o)
		judgeEnd(m, f.At, limits.seconds("restart-window"), o)
		if m.Pod.CPURequest > 0 && f.System.Known() {
			o.shows("%s requests %g of a core", m.Name(), m.Pod.CPURequest)
		} else if m.Pod.CPURequest > 0 {
			o.shows("%s requests %g of a core (kubeadm: 0.1)", m.Name(), m.Pod.CPURequest)
		}
	}
	if seen > 0 {
		o.ok("%s: none ended of late, and none gives way to others", etcd.Count(seen, "pod"))
	}
}

func judgePriority(m Member, o *outcome) {
	if slices.Contains([]string{"system-node-critical", "system-cluster-critical"}, m.Pod.PriorityClass) {
		return
	}
	o.warn("%s has priority class %s: it may give way to other pods", m.Name(), cmp.Or(m.Pod.PriorityClass, "none"))
	o.advise(advice.RaisePriority(m.Name()))
}

func judgeEnd(m Member, at time.Time, window time.Duration, o *outcome) {
	pod := m.Pod
	switch {
	case pod.LastEnd.IsZero() && pod.Restarts > 0:
		o.shows("%s has %s; when the last one was is not known", m.Name(), etcd.Count(int(pod.Restarts), "restart"))
		return
	case pod.LastEnd.IsZero():
		return
	}
	const text = "%s ended %s ago: %s; %s in all"
	ago, reason, total := deadline.Age.Format(at.Sub(pod.LastEnd)), cmp.Or(pod.LastReason, "no reason given"), etcd.Count(int(pod.Restarts), "restart")
	isOOM := pod.LastReason == "OOMKilled"
	switch {
	case at.Sub(pod.LastEnd) < window:
		o.warn(text, m.Name(), ago, reason, total)
		if isOOM {
			fixMemory(m, o)
		} else {
			o.fix("see why it ended: kubectl logs --previous -n %s %s", command.Quote(pod.Namespace), command.Quote(pod.Name))
		}
	case isOOM:
		o.info(text, m.Name(), ago, reason, total)
	default:
		o.shows(text, m.Name(), ago, reason, total)
	}
}

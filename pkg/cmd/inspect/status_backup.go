package inspect

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// judgeBackup makes a backup that is missing, late, hung or damaged a warning in the verdict, from which the exit code
// follows. The verdict's state stays that of etcd. jobs are those that count in place of an agent.
func (o *statusOptions) judgeBackup(c *clusterStatus, jobs []health.BackupJob) {
	reason, fix := c.backupFinding(jobs)
	if o.skipBackup {
		return
	}
	if reason == "" {
		c.backupFix = fix
		return
	}
	if reason == noBackup && o.failOn != string(etcd.LevelWarning) { // a node's cron job can't be seen, so only the strict run asks for one
		return
	}
	if c.Verdict.Level == etcd.LevelOK {
		c.Verdict.Level = etcd.LevelWarning
	}
	c.Verdict.Reasons, c.backupFix = append(slices.Clip(c.Verdict.Reasons), reason), fix
}

const noBackup = "no backup was found; add --skip-backup if yours can't be seen from here"

// backupFinding returns what is wrong with the cluster's backup, or "". An agent that doesn't start on a new node has only a
// fix: the others still back up, and each agent looks the same for a moment when it starts.
func (c clusterStatus) backupFinding(jobs []health.BackupJob) (reason string, fix command.Text) {
	if i := slices.IndexFunc(c.Backups, collect.InDoubt); i >= 0 {
		b := c.Backups[i]
		if b.State == agent.Unknown {
			return "the backup's agent doesn't answer", cli.BackupFix(b)
		}
		if b.State == agent.Degraded {
			return "the backup can't be relied on: " + b.Verdict.Why(), cli.BackupFix(b)
		}
		return "the backup is " + string(b.State), cli.BackupFix(b)
	}
	if i := slices.IndexFunc(c.Backups, func(b agent.Backup) bool { return !cli.NewNodeFix(b).IsZero() }); i >= 0 {
		return "", cli.BackupFix(c.Backups[i])
	}
	if hasAgent(c.Backups) {
		return "", fix
	}
	var others []store.Freshness
	for _, job := range jobs {
		others = append(others, store.DefaultLateLimits().Judge(store.Backup{Newest: job.LastSuccess, Every: job.Every}, c.At))
	}
	if c.NewestSnapshot != nil {
		others = append(others, store.DefaultLateLimits().Judge(store.Backup{Newest: c.NewestSnapshot.Time, Every: c.own.Every}, c.At))
	}
	switch {
	case slices.ContainsFunc(others, func(v store.Freshness) bool { return v.State == store.BackupOnTime }):
		return "", fix
	case len(others) > 0:
		return "the scheduled backup is not on time: " + verdict.Lateness(others[0]),
			command.Textf("see why: %s", command.New(command.Cluster, "health", "--check", "H57"))
	case len(c.Backups) > 0:
		return noBackup, cli.BackupFix(c.Backups[0])
	}
	return "", fix // without Kubernetes, a backup can't be looked for
}

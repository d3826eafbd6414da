package inspect

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// observed returns the facts of a cluster with what a view shows around them.
func observed(t *cli.Target, c *connect.Cluster, found health.Facts) health.RecordedCluster {
	flags := t.HintFlagsFor(c.Cluster)
	return health.RecordedCluster{
		Name: c.Name, Namespace: c.Namespace, Distro: c.Distro, Owner: c.Owner.Kind, Way: string(c.Transport), Notes: c.Notes,
		ClusterFlags: flags.Cluster, ArchiveFlags: flags.Archive, Facts: found,
	}
}

// hintFlags returns the flags for the commands in the fixes of a cluster.
func hintFlags(s *cli.Session, c health.RecordedCluster) command.Flags {
	flags := s.HintFlags
	flags.Cluster, flags.Archive = c.ClusterFlags, c.ArchiveFlags
	if c.Way == throughSSH {
		flags.Trim = healthBySSH(c.Facts.Observation.Visits, flags.Trim)
	}
	return flags
}

// failure returns an error of health as the user would see it, or nil.
func failure(s *cli.Session, err error) *health.RecordedFailure {
	if err == nil {
		return nil
	}
	return new(health.RecordedFailure(s.Explain(err, cli.CommandName+" health")))
}

// errorOf is the inverse of failure.
func errorOf(f *health.RecordedFailure) error { return &cli.ExplainedError{Fault: cli.Fault(*f)} }

// describeBackup returns the state of a continuous backup with its reasons, and the fix.
func describeBackup(b agent.Backup) (string, command.Text) {
	parts := append([]string{cli.BackupSummary(b)}, b.Reasons...)
	if rebuild := cli.RebuildSummary(b); rebuild != "" {
		parts = append(parts, "rebuild: "+rebuild)
	}
	return strings.Join(parts, "; "), cli.BackupFix(b)
}

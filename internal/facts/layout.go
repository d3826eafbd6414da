package facts

import (
	"net"
	"slices"
	"strconv"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// Layout returns the paths of etcd on the nodes, or nil if they are unknown or differ.
func Layout(c discover.Cluster) *restore.StepOptions {
	var layout *restore.StepOptions
	for _, pod := range c.Pods {
		dir := pod.Settings["data-dir"]
		if dir.From != discover.FromFlag { // the command line does not identify this etcd
			dir.Value = ""
		}
		at := restore.StepOptions{
			Manifest: pod.Manifest, DataDir: pod.DataDir, DataDirFlag: dir.Value, LogDir: pod.LogDir,
			HealthAddr: net.JoinHostPort("127.0.0.1", strconv.Itoa(pod.MetricsPort)),
		}
		if at.Manifest == "" || at.DataDir == "" || pod.MetricsPort == 0 || layout != nil && *layout != at {
			return nil
		}
		layout = &at
	}
	return layout
}

// LogsApart reports whether a member's write-ahead log is outside its data directory.
func LogsApart(c discover.Cluster) bool {
	return slices.ContainsFunc(c.Pods, discover.Pod.LogApart)
}

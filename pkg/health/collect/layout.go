package collect

import (
	"net"
	"slices"
	"strconv"
	"strings"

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
			HealthAddr: healthAddr(pod),
		}
		if at.Manifest == "" || at.DataDir == "" || pod.MetricsPort == 0 || layout != nil && *layout != at {
			return nil
		}
		layout = &at
	}
	return layout
}

// healthAddr returns the loopback address of a member's metrics. With IPv6, kubeadm's etcd listens only on ::1.
func healthAddr(pod discover.Pod) string {
	port := strconv.Itoa(pod.MetricsPort)
	if addr := net.JoinHostPort("::1", port); slices.Contains(strings.Split(pod.Settings["listen-metrics-urls"].Value, ","), "http://"+addr) {
		return addr
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// LogsApart reports whether a member's write-ahead log is outside its data directory.
func LogsApart(c discover.Cluster) bool {
	return slices.ContainsFunc(c.Pods, discover.Pod.LogApart)
}

package collect

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// addStoredSettings gives the other servers of k3s or RKE2 their settings, if c was opened on a node. Only their Nodes show
// them, and those are in etcd.
func addStoredSettings(ctx context.Context, c *connect.Cluster, timeout time.Duration) {
	if c.Node == nil || !System(c).Rancher() {
		return
	}
	client := c.Reader(ctx, timeout)
	if client == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	prefix, stored := keyPrefix(ctx, c, client), map[string]discover.Settings{}
	for _, m := range c.Members {
		var node corev1.Node
		if value, _, err := client.ValueAt(ctx, prefix+"/minions/"+m.Node, 0); err == nil && decode(value, &node) {
			stored[m.Node] = discover.NodeSettings(&node)
		}
	}
	for _, m := range c.Members {
		if m.Pod != nil || stored[m.Node] == nil {
			continue
		}
		m.Pod = &discover.Pod{Node: m.Node, NodeReady: true, Settings: stored[m.Node]}
		if !c.Node.Remote {
			m.Pod.Settings = spelledAs(stored[m.Node], stored[c.Pods[0].Node], c.Pods[0].Settings)
		}
	}
}

// spelledAs returns the settings of another Node. Those that it shares with this one's Node get the values in this one's
// file, where k3s writes durations in another form.
func spelledAs(other, own, file discover.Settings) discover.Settings {
	settings := discover.Settings{}
	for name, setting := range other {
		if written, ok := file[name]; ok && own[name] == setting {
			setting = written
		}
		settings[name] = setting
	}
	return settings
}

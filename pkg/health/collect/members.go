package collect

import (
	"cmp"
	"context"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// Members returns the members' clients, and what is known about their pods.
func Members(c *connect.Cluster) []health.Source {
	list, system := make([]health.Source, len(c.Members)), System(c)
	for i, m := range c.Members {
		list[i] = health.Source{
			Source: m.Source, Flags: discover.EtcdFlags, Pages: m.MetricsPage,
			Spec: health.Unknown[map[string]string]("its pod is not known"),
			PeerCertificates: func(ctx context.Context) health.Fact[[]etcd.Certificate] {
				shown, err := c.PeerCertificates(ctx, m)
				if err != nil {
					return health.Unknown[[]etcd.Certificate](etcd.Shorten(err))
				}
				return health.Known(shown)
			},
		}
		if system.Known() {
			list[i].Spec = health.Unknown[map[string]string](unread(system))
		}
		if m.Pod == nil {
			continue
		}
		if m.Pod.Settings != nil {
			list[i].Spec, list[i].Written = specOf(m.Pod.Settings), writtenIn(m.Pod.Settings)
		}
		if c.Kubernetes != nil { // a manifest has no pod status
			list[i].Pod = m.Pod
		}
	}
	for i, m := range c.Members {
		if m.Pod == nil && usesEnvironment(c) { // its command line would pass for all its settings
			list[i].Flags = nil
		}
	}
	return list
}

// usesEnvironment reports whether c was opened on a machine whose service takes settings from the environment.
func usesEnvironment(c *connect.Cluster) bool {
	if c.Node == nil || c.Node.Remote || !System(c).Plain() {
		return false
	}
	for _, setting := range c.Pods[0].Settings {
		if setting.From == discover.FromEnv {
			return true
		}
	}
	return false
}

// unread says why the settings of a member without a pod are not known.
func unread(s distro.System) string {
	return "its settings are in " + cmp.Or(s.Config(), "its service") + ", which only --on-node on its machine reads"
}

// specOf returns the settings in a pod's specification. Settings in a file on the node are unknown.
func specOf(settings discover.Settings) health.Fact[map[string]string] {
	values, read := map[string]string{}, false
	for name, setting := range settings {
		values[name] = setting.Value
		read = read || name != "config-file" && !strings.HasPrefix(name, "initial-") // RKE2 shows those in an annotation
	}
	if file, ok := settings["config-file"]; ok && !read {
		return health.Unknown[map[string]string]("they are in " + file.Value + " on its node")
	}
	return health.Known(values)
}

// writtenIn returns the settings that are etcd's own flags in the pod's specification, not in a script.
func writtenIn(settings discover.Settings) map[string]string {
	flags := map[string]string{}
	for name, setting := range settings {
		if setting.From == discover.FromFlag {
			flags[name] = setting.Value
		}
	}
	return flags
}

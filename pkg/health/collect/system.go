package collect

import (
	"cmp"
	"context"
	"path"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
)

// SystemOf returns how a discovered cluster runs etcd.
func SystemOf(c discover.Cluster) distro.System {
	s := distro.Of(c.Distro)
	if len(c.Pods) > 0 {
		s = s.ForStaticPod(c.Pods[0].Manifest)
	}
	if !s.Known() {
		return s
	}
	for _, pod := range c.Pods {
		s.DataDir = cmp.Or(s.DataDir, pod.DataDir)
	}
	for _, pod := range c.Pods { // RKE2's pod shows its --data-dir only by the files that it mounts
		if s.Rancher() && s.DataDir == "" && pod.NodeFiles != nil {
			s.DataDir = path.Join(pod.NodeFiles.CA, "../../../db/etcd")
		}
	}
	if c.Owner.Cluster != "" && s.Rancher() {
		s.Manager = distro.Owner(c.Owner)
	}
	if c.Name == "events" {
		return s.ForEvents()
	}
	return s
}

// System is [SystemOf] with what a node's disk shows.
func System(c *connect.Cluster) distro.System {
	s := SystemOf(c.Cluster)
	if c.Node != nil && s.Known() {
		s.Unit, s.File = cmp.Or(c.Node.Unit, s.Unit), cmp.Or(c.Node.SettingsFile, s.File)
		s.YAML = s.ID == distro.External && s.File != "" && slices.ContainsFunc(c.Node.Pods, func(pod discover.Pod) bool { return pod.Settings["config-file"].Value == s.File })
	}
	return s
}

// Recognise is [System] that also works with --endpoints, from what the members show. It then only chooses words.
func Recognise(ctx context.Context, c *connect.Cluster, overview etcd.Overview, timeout time.Duration) distro.System {
	if c.Transport != connect.Direct {
		return System(c)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return recognise(ctx, c, overview, runningFlags(ctx, c, overview))
}

// recognise takes the command lines of the members, by their sources.
func recognise(ctx context.Context, c *connect.Cluster, overview etcd.Overview, flags map[string]health.Fact[map[string]string]) distro.System {
	for _, view := range overview.Members {
		if s := distro.ByPath(cmp.Or(flags[view.Source].Value["cert-file"], flags[view.Source].Value["config-file"])); s.Known() {
			return s
		}
		if inventoryName(view) != "" {
			return distro.System{ID: distro.Kubespray}
		}
		if view.Status == nil || view.Member == nil || distro.NodeOfMember(view.Member.Name) == "" {
			continue
		}
		if m := memberOf(c, view); m != nil && m.Client != nil {
			if s := distro.ByKey(func(key string) bool { return exists(ctx, m.Client, key) }); s.Known() {
				return s
			}
		}
		if slices.ContainsFunc(view.Certificates, func(c etcd.Certificate) bool { return c.Subject == "CN=etcd-server" }) { // RKE2's is the same
			return distro.System{ID: distro.K3s}
		}
	}
	return distro.System{}
}

// exists reports whether etcd is seen to have a key that begins like this.
func exists(ctx context.Context, client *etcd.Client, key string) (found bool) {
	_ = client.Scan(ctx, key, 1, 1, func(etcd.KeyValue) bool { found = true; return false }) // then it was not seen
	return found
}

func inventoryName(view etcd.MemberView) (host string) {
	for _, c := range view.Certificates {
		if c.Side == etcd.ServerSide {
			host = cmp.Or(host, distro.HostOfCertificate(c.Subject))
		}
	}
	return host
}

// Machines returns where the members run, the leader last. Without a member list, it returns what discovery has found.
func Machines(c discover.Cluster, s distro.System, overview etcd.Overview) (all []distro.Machine) {
	for _, view := range slices.SortedStableFunc(slices.Values(overview.Members), func(a, b etcd.MemberView) int { return parallel.FalseFirst(a.Leads(), b.Leads()) }) {
		if view.Member != nil {
			all = append(all, Machine(c, s, view))
		}
	}
	if all != nil {
		return all
	}
	for _, pod := range c.Pods {
		all = append(all, distro.Machine{Member: pod.Settings["name"].Value, Node: pod.Node, URL: first(pod.PeerURLs, pod.ClientURLs), DataDir: pod.DataDir})
	}
	return all
}

// Machine returns where a listed member runs.
func Machine(c discover.Cluster, s distro.System, view etcd.MemberView) distro.Machine {
	m := distro.Machine{Member: view.Member.Name, ID: view.Member.ID.String(), Node: view.Node, URL: first(view.Member.PeerURLs)}
	for _, pod := range c.Pods {
		if slices.Contains(pod.PeerURLs, m.URL) {
			m.Node, m.DataDir = cmp.Or(m.Node, pod.Node), pod.DataDir
		}
	}
	switch {
	case s.Rancher():
		m.Node = cmp.Or(m.Node, distro.NodeOfMember(m.Member))
	case s.ID == distro.Kubespray:
		m.Node = cmp.Or(inventoryName(view), m.Node)
	}
	return m
}

func first(lists ...[]string) string { return cmp.Or(slices.Concat(lists...)...) }

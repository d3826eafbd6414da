package cmd

import (
	"bytes"
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// sources returns the functions that collect the facts for health.
func (o *healthOptions) sources(c *connect.Cluster) health.Sources {
	s := health.Sources{
		Timeout: o.timeout, Sample: o.sample, Deep: o.deep, Now: o.now,
		WithoutKubernetes: "etcd was reached without Kubernetes",
		Archive:           func(ctx context.Context) health.Fact[health.Archive] { return o.archived(ctx, o.session, c) },
	}
	s.Members = memberSources(c)
	if c.Kubernetes != nil {
		k := &kubeHealth{Kubernetes: c.Kubernetes, cluster: c, deep: o.deep, timeout: o.timeout}
		s.Kubernetes = k.look
	}
	return s
}

// memberSources returns the members' clients, and what is known about their pods.
func memberSources(c *connect.Cluster) []health.Source {
	list := make([]health.Source, len(c.Members))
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
		if m.Pod == nil {
			continue
		}
		list[i].Spec, list[i].Written = specOf(m.Pod.Settings), writtenIn(m.Pod.Settings)
		if c.Kubernetes != nil { // a manifest has no pod status
			list[i].Pod = m.Pod
		}
	}
	return list
}

// specOf returns the settings in a pod's specification. Settings in a file on the node are unknown.
func specOf(settings discover.Settings) health.Fact[map[string]string] {
	values := map[string]string{}
	for name, setting := range settings {
		values[name] = setting.Value
	}
	if file, ok := settings["config-file"]; ok && len(settings) == 1 {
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

// archived returns the archive's contents for a cluster.
func (f *archiveFlags) archived(ctx context.Context, s *session, c *connect.Cluster) health.Fact[health.Archive] {
	unknown := health.Unknown[health.Archive]
	if f.location == "" {
		return unknown("no --archive was given")
	}
	quiet := *s
	quiet.ErrOut = &bytes.Buffer{} // the check names the archive
	etcdName := c.Name
	if c.Transport == connect.Direct {
		etcdName = "" // with --endpoints the name is an address
	}
	a, err := quiet.openListing(ctx, *f, etcdName)
	if err != nil {
		return unknown(etcd.Shorten(err))
	}
	defer func() { _ = a.Close() }() // it was only read
	found, err := newestOf(ctx, a.Archive)
	if err != nil {
		return unknown(etcd.Shorten(err))
	}
	return health.Known(found)
}

// newestOf returns the newest times of the archive's timelines. It ignores timelines that another one continues,
// because they have ended.
func newestOf(ctx context.Context, a *store.Archive) (health.Archive, error) {
	found := health.Archive{Location: a.Location()}
	timelines, err := a.Timelines(ctx)
	if err != nil && !store.OnlyDamaged(err) { // a planted file must not hide that the backup has stopped
		return found, err
	}
	var all []history
	continued := map[store.TimelineID]bool{}
	for _, t := range timelines {
		h, err := readHistory(ctx, a, t)
		if err != nil {
			return found, err
		}
		all = append(all, h)
		if len(h.Bases) > 0 {
			continued[t.Parent] = true
		}
	}
	for _, h := range all {
		if continued[h.ID] {
			continue
		}
		found.LastCapture = latest(found.LastCapture, h.LastTime)
		if n := len(h.Bases); n > 0 {
			found.LastBase = latest(found.LastBase, h.Bases[n-1].Time)
		}
		if h.Verified != nil && h.Verified.Faults == 0 {
			found.LastVerify = latest(found.LastVerify, h.Verified.At)
		}
	}
	return found, nil
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

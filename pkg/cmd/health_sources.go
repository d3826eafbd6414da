package cmd

import (
	"bytes"
	"context"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/facts"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

// sources returns the functions that collect the facts for health.
func (o *healthOptions) sources(c *connect.Cluster) health.Sources {
	s := health.Sources{
		Timeout: o.timeout, Sample: o.sample, Deep: o.deep, Now: o.now,
		WithoutKubernetes: "etcd was reached without Kubernetes",
		Archive:           func(ctx context.Context) health.Fact[health.Archive] { return o.archived(ctx, o.session, c) },
	}
	s.Members = facts.Members(c)
	if c.Kubernetes != nil {
		k := &facts.Kubernetes{Cluster: c, Deep: o.deep, Timeout: o.timeout}
		k.Agents = func(ctx context.Context) []health.Agent {
			return facts.Agents(facts.AskAgents(ctx, c.Kubernetes, c.Cluster, o.timeout), describeBackup)
		}
		s.Kubernetes = k.Collect
	}
	return s
}

// describeBackup returns the state of a continuous backup with its reasons, and the fix.
func describeBackup(b agent.Backup) (string, command.Text) {
	return strings.Join(append([]string{backupSummary(b)}, b.Reasons...), "; "), backupFix(b)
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
	found, err := facts.Archive(ctx, a.Archive)
	if err != nil {
		return unknown(etcd.Shorten(err))
	}
	return health.Known(found)
}

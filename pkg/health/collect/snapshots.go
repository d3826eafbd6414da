package collect

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

// Snapshots returns the snapshots that k3s or RKE2 takes by itself. For any other etcd, the fact is known and empty.
func Snapshots(ctx context.Context, c *connect.Cluster, nodeRoot string, timeout time.Duration) health.Fact[source.NativeSet] {
	var (
		set source.NativeSet
		err error
	)
	switch {
	case !distro.Of(c.Distro).Rancher():
	case c.Kubernetes != nil:
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		set, err = source.ListNative(ctx, c.Kubernetes.Client.CoreV1())
	case c.Node != nil && !c.Node.Remote:
		set, err = snapshotsOf(nodeRoot, *c.Node)
	}
	if err != nil && !errors.Is(err, source.ErrOtherDistro) {
		return health.Unknown[source.NativeSet](WhyNot("the snapshots of "+distro.Of(c.Distro).Name(), err))
	}
	return health.Known(WithInterval(set))
}

// WithInterval sets Every to the shortest interval that a server has.
func WithInterval(set source.NativeSet) source.NativeSet {
	for _, flags := range set.Servers {
		if every := period(flags.Schedule(), time.Now().UTC()); every > 0 {
			set.Every = min(cmp.Or(set.Every, every), every)
		}
	}
	return set
}

// NodeSnapshots returns the snapshots of the server whose disk is mounted at root. On any other machine, it returns
// source.ErrOtherDistro or the error of discover.ReadNode.
func NodeSnapshots(root string) (source.NativeSet, error) {
	local, err := discover.ReadNode(root)
	if err != nil {
		return source.NativeSet{}, err
	}
	at := slices.IndexFunc(local.Clusters, func(c discover.LocalCluster) bool { return distro.Of(c.Distro).Rancher() && !c.Remote })
	if at < 0 {
		return source.NativeSet{}, source.ErrOtherDistro
	}
	return snapshotsOf(root, local.Clusters[at])
}

func snapshotsOf(root string, c discover.LocalCluster) (source.NativeSet, error) {
	system, member := distro.Of(c.Distro), c.Pods[0]
	system.DataDir = member.DataDir
	host, _ := os.Hostname()
	flags := source.NativeFlags{}
	for name, values := range c.Flags {
		if len(values) > 0 && strings.HasPrefix(name, "etcd-") { // not the token
			flags[name] = values[len(values)-1]
		}
	}
	return source.NativeOnNode(root, cmp.Or(member.Node, host), system, flags)
}

// orSnapshots returns backup, or the newest of the distribution's own snapshots if that is newer.
func orSnapshots(backup health.Fact[health.Archive], own health.Fact[source.NativeSet]) health.Fact[health.Archive] {
	if all := own.Value.Snapshots; len(all) > 0 && all[0].Time.After(latest(backup.Value.LastCapture, backup.Value.LastBase)) {
		return health.Known(health.Archive{Location: all[0].Location, LastBase: all[0].Time})
	}
	return backup
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

package collect

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

// The time for the reads through a member. The long one is enough for 40 through a follower that is 300 ms away. The short
// one is for a cluster whose round trips are measured by connections.
const longReads, shortReads = time.Minute, 2 * time.Second

// Tune measures the disks for the time of sample, and meanwhile the connections between the members. It also returns
// what health has collected on the way.
func Tune(ctx context.Context, c *connect.Cluster, sample, timeout time.Duration, log *slog.Logger) (tune.Facts, *health.Facts) {
	addStoredSettings(ctx, c, timeout)
	var (
		measuring sync.WaitGroup
		connected []tune.RTT
		logged    map[string]tune.Settings
	)
	if slices.ContainsFunc(c.Members, func(m *connect.Member) bool { return m.Connects != nil }) {
		measuring.Go(func() { connected = connects(ctx, c, etcd.Observe(ctx, c.Sources(), timeout).Members) })
	}
	measuring.Go(func() { logged = startLogs(ctx, c, timeout, log) })
	reads := deadline.Scale(ctx, shortReads)
	if slices.ContainsFunc(c.Members, func(m *connect.Member) bool { return m.Connects == nil && m.Err == nil }) {
		reads = max(reads, longReads)
	}
	collected := health.Collect(ctx, health.Sources{
		Members: Members(c), Timeout: timeout, ReadTime: reads, Sample: sample, Now: time.Now,
		Archive: func(context.Context) health.Fact[health.Archive] { return health.Unknown[health.Archive]("not asked") },
	})
	measuring.Wait()
	return tuneFacts(collected, c, connected, logged), collected
}

// tuneFacts combines the measurements. logged has the settings that each pod logged.
func tuneFacts(f *health.Facts, c *connect.Cluster, connects []tune.RTT, logged map[string]tune.Settings) tune.Facts {
	facts := tune.Facts{Kubernetes: tune.Unknown[bool]("without Kubernetes, it is not known what uses this etcd")}
	facts.Compaction = tune.Unknown[time.Duration]("no API server was checked")
	if c.Kubernetes != nil {
		facts.Kubernetes = tune.Known(c.ControlPlane)
		facts.Compaction = compactionOf(c.Kubernetes.APIServers)
	}
	var reads []tune.Reads
	for _, m := range f.Members {
		if m.View.Member == nil {
			continue
		}
		member := tuneMember(m, c)
		member.Logged = logged[m.View.Pod]
		facts.Members = append(facts.Members, member)
		if !m.View.Member.Learner {
			reads = append(reads, tuneReads(m))
		}
	}
	facts.RTTs = slices.Concat(connects, tune.FromReads(reads))
	facts.RTTs = append(facts.RTTs, unmeasured(reads, facts.RTTs)...)
	return facts
}

// unmeasured returns an entry for each pair of voters that no method has tried.
func unmeasured(voters []tune.Reads, tried []tune.RTT) (rest []tune.RTT) {
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			if !slices.ContainsFunc(tried, func(r tune.RTT) bool {
				return r.From == a.Member && r.To == b.Member || r.From == b.Member && r.To == a.Member
			}) {
				rest = append(rest, tune.FromConnects(a.Member, b.Member, nil, "it can be measured only on one of their nodes"))
			}
		}
	}
	return rest
}

// compactionOf returns how often the API servers compact: the shortest interval of any of them, because each
// compacts for all (kube-apiserver's default is 5 minutes). 0 means that none does.
func compactionOf(servers []discover.APIServer) tune.Fact[time.Duration] {
	if len(servers) == 0 {
		return tune.Unknown[time.Duration]("no API server's pod was found")
	}
	shortest, bad := time.Duration(0), ""
	for _, server := range servers {
		text := cmp.Or(server.Flags["etcd-compaction-interval"], "5m")
		d, err := time.ParseDuration(text)
		switch {
		case err != nil:
			bad = text
		case d > 0 && (shortest == 0 || d < shortest):
			shortest = d
		}
	}
	if shortest == 0 && bad != "" {
		return tune.Unknown[time.Duration]("--etcd-compaction-interval=" + bad + " is no time")
	}
	return tune.Known(shortest)
}

func tuneMember(m health.Member, c *connect.Cluster) tune.Member {
	t := tune.Member{
		Name: m.View.Name, Node: m.View.Node, Leader: m.View.Leads(), Learner: m.View.Member.Learner,
		Fsync:  diskTime(m, "etcd_disk_wal_fsync_duration_seconds"),
		Commit: diskTime(m, "etcd_disk_backend_commit_duration_seconds"),
		DBSize: tune.Unknown[int64](m.View.Error), Unread: "its pod is not known",
	}
	if status := m.View.Status; status != nil {
		t.Version, t.DBSize = status.Version, tune.Known(status.DBSize)
	}
	system := System(c)
	if system.Known() {
		t.Unread = unread(system)
	}
	for _, member := range c.Members {
		if member.Pod != nil && member.Pod.Settings != nil && member.Name == m.View.Source {
			t.Settings, t.Unread = tuneSettings(member.Pod.Settings), ""
		}
	}
	if _, read := t.Settings["listen-client-urls"]; read && system.Known() { // what the file lacks has its default
		delete(t.Settings, "config-file")
	}
	if t.Unread != "" && system.Known() && m.View.Quota != 0 {
		t.Settings = tune.Settings{"quota-backend-bytes": {Value: strconv.FormatInt(m.View.Quota, 10), From: tune.FromProcess}}
	}
	if m.Vars.Known() {
		t.Running = tune.Settings{}
		for name, value := range discover.EtcdFlags(m.Vars.Value.Argv) {
			t.Running[name] = tune.Setting{Value: value, From: tune.FromProcess}
		}
	}
	return t
}

func tuneSettings(settings discover.Settings) tune.Settings {
	list := tune.Settings{}
	for name, setting := range settings {
		list[name] = tune.Setting{Value: setting.Value, From: tune.Origin(setting.From)}
	}
	return list
}

// fewestSyncs is the number of writes that a sample needs.
const fewestSyncs = 3

// diskTime returns the p99 of the sample. Like a p99 of a hundred writes, that of fewer leaves out the slowest. What the
// process measured before the sample doesn't count: it may be from an incident long ago. Below the histogram's first
// bucket, diskTime returns that bucket's limit.
func diskTime(m health.Member, name string) tune.Fact[time.Duration] {
	if !m.Now.Known() {
		return tune.Unknown[time.Duration](m.Now.Reason)
	}
	if !m.Before.Known() {
		return tune.Unknown[time.Duration]("no sample was taken")
	}
	sample, _ := m.Now.Value.Quantile(0.99, m.Before.Value, name)
	if sample.Count < fewestSyncs {
		return tune.Unknown[time.Duration]("too few writes during --sample")
	}
	sample, _ = m.Now.Value.Quantile(min(0.99, (float64(sample.Count)-1.5)/float64(sample.Count)), m.Before.Value, name)
	return tune.Known(atLeastEdge(sample))
}

func atLeastEdge(q etcd.Quantile) time.Duration {
	return time.Duration(max(q.Value, q.Least) * float64(time.Second))
}

func tuneReads(m health.Member) tune.Reads {
	return tune.Reads{
		Member: m.View.Name, Leader: m.View.Leads(), Missing: m.Reads.Reason,
		Linearizable: m.Reads.Value.Linearizable, Serializable: m.Reads.Value.Serializable,
	}
}

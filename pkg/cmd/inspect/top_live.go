package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health/collect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// pageTimeout is the least time to wait for a page: it may have some megabytes, and come through a tunnel.
const pageTimeout = time.Minute

// live reports on the running etcd.
func (o *options) live(ctx context.Context, rows top.Options) (result, error) {
	c, err := o.ConnectToRead(ctx, "") // it needs no certificate: while the database is full, no pod can be started to get one
	if missing := hiddenBy(&o.Target, err); missing != nil {
		return o.estimate(ctx, missing, rows)
	}
	if err != nil {
		return result{}, err
	}
	defer c.Close() //nolint:errcheck // the connections are only read from
	m := o.chooseMember(ctx, c)
	if m == nil {
		return result{}, cli.Unread(ctx, c, o.Timeout)
	}
	if prefix := collect.KeyPrefix(c); prefix != "" {
		rows.Prefixes = registry.Prefixes{input.KeyPrefix(prefix)}
	}
	status, err := o.statusOf(ctx, m)
	if err != nil {
		return result{}, fmt.Errorf("%w: %w", cli.ErrLive, err)
	}
	quota := o.quotaOf(ctx, m, status)
	o.Stepf("reading %s", m.Name)
	report, err := o.read(ctx, c, m, top.Member{
		Keys: m.Keys(), Status: status, Quota: quota, RaiseQuota: raiseQuota(c, status, quota), Timeout: max(o.Timeout, pageTimeout),
		NoBudget: o.NoBudget, Progress: func(bytes int64) { o.Transferred(bytes, 0) },
	}, rows)
	o.EndStep()
	switch {
	case errors.Is(err, past.ErrForgotten):
		return result{}, command.WithHints(err, command.Textf("etcd was compacted while it was read; %s", throughSnapshot))
	case errors.Is(err, top.ErrSlow):
		return result{}, command.WithHints(fmt.Errorf("%s: %w", m.Name, err), command.Textf("a snapshot is less work for it, so %s", throughSnapshot),
			command.Textf("or wait longer than %s for each answer: %s", max(o.Timeout, pageTimeout), rerun.Set("--timeout", rerun.Duration)))
	case err != nil:
		return result{}, fmt.Errorf("%w: %s: %w", cli.ErrLive, m.Name, err)
	}
	return result{m.Name, report}, nil
}

// read reads a member in the fastest way that works.
func (o *options) read(ctx context.Context, c *connect.Cluster, m *connect.Member, member top.Member, rows top.Options) (*top.Report, error) {
	// A snapshot shows the prefixes by itself. The search makes the member count keys, and meanwhile it applies no write.
	byPages := func() (*top.Report, error) {
		if found := collect.Prefixes(ctx, c, o.Timeout); len(found) > 0 {
			rows.Prefixes = found
		}
		return top.Live(ctx, member, rows)
	}
	if m.Client == nil || !top.WorthSnapshot(member.Status) {
		return byPages()
	}
	dir, err := source.ScratchDir(o.spec.Scratch)
	if err == nil {
		var report *top.Report
		if report, err = top.Snapshot(ctx, m.Client, member, dir, rows); err == nil || ctx.Err() != nil {
			return report, err
		}
	}
	o.Warn(warning.Note(warning.Detour, "the keys are read one page at a time, which is slower, because a snapshot has failed: %s", etcd.Shorten(err)))
	member.Status, err = o.statusOf(ctx, m) // much may have been written meanwhile
	if err != nil {
		return nil, err
	}
	return byPages()
}

// raiseQuota returns the step that gives a member a larger quota.
func raiseQuota(c *connect.Cluster, status etcd.Status, quota int64) command.Text {
	overview := etcd.Overview{Members: []etcd.MemberView{{Status: &status, Quota: quota}}}
	return maintain.FixFullness(maintain.FullOfLiveData, overview, collect.System(c), collect.TuneFlags(c, overview)...)
}

// chooseMember returns a member that most others agree with, a follower if there is one, or else nil.
func (o *options) chooseMember(ctx context.Context, c *connect.Cluster) *connect.Member {
	if client := c.Reader(ctx, o.Timeout); client != nil {
		return c.Members[slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Client == client })]
	}
	var chosen *connect.Member
	for i, m := range c.Members {
		if m.Etcdctl == nil {
			continue
		}
		if status, err := o.statusOf(ctx, m); err == nil && !status.Learner && c.CheckMember(ctx, i, o.Timeout) == nil {
			if chosen = m; status.Leader != status.MemberID {
				break
			}
		}
	}
	return chosen
}

func (o *options) statusOf(ctx context.Context, m *connect.Member) (etcd.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	return m.Reader.Status(ctx)
}

// quotaOf returns a member's quota, or 0 if it is not known. The status has it only since etcd 3.6.
func (o *options) quotaOf(ctx context.Context, m *connect.Member, status etcd.Status) int64 {
	if status.DBSizeQuota != 0 {
		return status.DBSizeQuota
	}
	ctx, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	if metrics, err := m.Metrics(ctx); err == nil {
		if quota, ok := metrics.Value("etcd_server_quota_backend_bytes"); ok {
			return int64(quota)
		}
	}
	return m.Quota
}

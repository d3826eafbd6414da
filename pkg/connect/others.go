package connect

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// probeLimit is how long an address may take to answer if the command can do without it.
const probeLimit = 2 * time.Second

// probeTime returns probeLimit for a timeout. It is never more than that timeout.
func probeTime(timeout time.Duration) time.Duration {
	return min(timeout, deadline.ScaleTo(timeout, probeLimit))
}

// ifSlow ends a note about members that have not answered a probe.
const ifSlow = "; if they are only slow, raise --timeout"

const isProxy = " is a gRPC proxy, which hides the members: they can't be compared or changed through it, and history and undelete may fail"

// others are the members that are missing from a user's endpoints. They are opened when a member is first compared.
type others struct {
	cluster *Cluster
	options etcd.Options
	timeout time.Duration

	mu       sync.Mutex
	complete bool      // no member is missing
	tried    time.Time // when they were last looked for
	said     bool
	members  []*Member
}

// sources returns those that answer at their client URLs. It looks for the rest again once a minute.
func (o *others) sources(ctx context.Context) (sources []etcd.Source) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.complete && time.Since(o.tried) > time.Minute {
		o.find(ctx)
	}
	for _, m := range o.members {
		sources = append(sources, m.Source)
	}
	return sources
}

// find opens the missing members that answer. It says once if there is no majority to compare with.
func (o *others) find(ctx context.Context) {
	given := o.cluster.Members
	_, list, err := etcd.AnyMembers(ctx, o.cluster.Sources(), o.timeout)
	proxy := errors.Is(err, etcd.ErrProxy)
	if proxy && len(given) > 1 { // balanced names a single one
		o.cluster.notice(warning.Note(warning.State, "an endpoint"+isProxy))
	}
	if o.complete = proxy || err == nil && covers(given, list, o.options); o.complete || err != nil {
		return
	}
	all := slices.Concat(given, o.members)
	open, ids := len(all), identify(ctx, all, o.timeout)
	for _, listed := range list {
		if u, ok := clientURL(listed, o.options); ok && !slices.Contains(ids, listed.ID) && !slices.ContainsFunc(all, func(m *Member) bool { return m.Name == u.Host }) {
			all = append(all, memberAt(u, o.options))
		}
	}
	answered := map[etcd.ID]bool{}
	for i, id := range append(ids, identify(ctx, all[open:], o.timeout)...) {
		listed := slices.ContainsFunc(list, func(m etcd.Member) bool { return m.ID == id })
		switch {
		case i < open:
		case listed && !answered[id]:
			o.members = append(o.members, all[i])
		default:
			_ = closeMembers(all[i : i+1]) // it was only asked
		}
		if listed {
			answered[id] = true
		}
	}
	o.complete, o.tried = len(answered) == len(list), time.Now()
	if 2*len(answered) <= len(list) && !o.said && ctx.Err() == nil {
		o.said = true
		o.cluster.notice(warning.Note(warning.Detour,
			"most members don't answer, at --endpoints or at their client URLs, so the data is not compared with theirs"+ifSlow))
	}
}

// covers reports whether no member of a list has to be looked for. Counting them is not enough: an endpoint may be
// outdated, or a second address of a member.
func covers(given []*Member, list []etcd.Member, options etcd.Options) bool {
	return len(list) <= 1 || !slices.ContainsFunc(list, func(listed etcd.Member) bool {
		u, ok := clientURL(listed, options)
		return !ok || !slices.ContainsFunc(given, func(m *Member) bool { return m.Name == u.Host })
	}) && len(list) <= len(given) // all may list the same address
}

func (o *others) close() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return closeMembers(o.members)
}

// identify returns the ID with which each member answers, or 0.
func identify(ctx context.Context, members []*Member, timeout time.Duration) []etcd.ID {
	ctx, cancel := context.WithTimeout(ctx, probeTime(timeout))
	defer cancel()
	return parallel.Map(members, func(m *Member) etcd.ID {
		if m.Err == nil {
			if status, err := m.Client.Status(ctx); err == nil {
				return status.MemberID
			}
		}
		return 0
	})
}

// balanced reports whether new connections to the only endpoint, u, reach different members. An address that its member
// lists itself is not tried. A gRPC proxy gets a notice.
func (c *Cluster) balanced(ctx context.Context, u *url.URL, options etcd.Options, timeout time.Duration) bool {
	first, list, err := c.Members[0].list(ctx, probeTime(timeout))
	if errors.Is(err, etcd.ErrProxy) {
		c.notice(warning.Note(warning.State, "%s"+isProxy, c.Members[0].Name))
	}
	listers := 0
	for _, m := range list {
		if slices.Contains(m.ClientURLs, u.String()) {
			listers++
		}
	}
	if err != nil || len(list) < 2 || listers == 1 {
		return false
	}
	probes := make([]*Member, 5) // if one of three members is chosen by chance, all reach the first in 1 of 243 cases
	for i := range probes {
		probes[i] = memberAt(u, options)
	}
	defer closeMembers(probes) //nolint:errcheck // they were only asked
	return slices.ContainsFunc(identify(ctx, probes, timeout), func(id etcd.ID) bool { return id != 0 && id != first })
}

// bypass replaces a load balancer by the members behind it, if they can be reached.
func (c *Cluster) bypass(ctx context.Context, options etcd.Options, timeout time.Duration) error {
	balancer := c.Members[0]
	_, list, err := balancer.list(ctx, timeout)
	var members []*Member
	for _, listed := range list {
		if u, ok := clientURL(listed, options); ok && u.Host != balancer.Name {
			members = append(members, memberAt(u, options))
		}
	}
	answers := func(id etcd.ID) bool {
		return slices.ContainsFunc(list, func(listed etcd.Member) bool { return listed.ID == id })
	}
	if err != nil || !slices.ContainsFunc(identify(ctx, members, timeout), answers) {
		c.notice(warning.Note(warning.State,
			"%s is a load balancer, and the members don't answer at their client URLs, so only one of them is asked"+ifSlow, balancer.Name))
		return closeMembers(members)
	}
	c.notice(warning.Note(warning.Detour, "%s is a load balancer, so the members are asked at their client URLs", balancer.Name))
	c.Members = members
	return balancer.Client.Close()
}

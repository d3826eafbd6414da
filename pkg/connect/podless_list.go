package connect

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// followList makes the members of a cluster without pods those of etcd's own list. Kubernetes may omit a member, or know
// it by another address, or know only a load balancer. Without a list, nothing changes.
func (c *Cluster) followList(ctx context.Context, w ways, timeout time.Duration) {
	_, list, err := etcd.AnyMembers(ctx, c.Sources(), timeout)
	if err != nil {
		return
	}
	known := map[etcd.ID]*Member{} // at the address that they list
	var doubtful []*Member
	for _, m := range c.Members {
		if id := listedAt(list, firstAddress(m.Clients)); id != 0 && known[id] == nil {
			known[id] = m
		} else {
			doubtful = append(doubtful, m)
		}
	}
	added := map[etcd.ID]*Member{}
	var opened []*Member
	for _, listed := range list {
		if _, usable := clientURL(listed, w.options); known[listed.ID] == nil && usable && listedAt(list, firstAddress(listed.ClientURLs)) == listed.ID {
			m := w.open(c.podOf(listed))
			added[listed.ID], opened = m, append(opened, m)
		}
	}
	answers := answersOf(ctx, slices.Concat(doubtful, opened), timeout)
	members, hidden := chooseMembers(list, known, added, doubtful, answers)
	if hidden {
		c.notice(warning.Note(warning.State,
			"the members don't answer at their client URLs, so only %s is asked, which may be a load balancer"+ifSlow, members[0].Name))
	}
	_ = closeMembers(slices.DeleteFunc(slices.Concat(c.Members, opened), func(m *Member) bool { return slices.Contains(members, m) })) // they were only asked
	c.Members, c.Pods = members, nil
	for _, m := range members {
		m.Given = hidden
		c.Pods = append(c.Pods, *m.Pod)
	}
}

// chooseMembers returns one connection for each listed member: at its own address, or at a doubtful one if it answers only
// there. Other doubtful ones stay if they show a problem. hidden means that only one address works, which no member lists.
func chooseMembers(list []etcd.Member, known, added map[etcd.ID]*Member, doubtful []*Member, answers map[*Member]etcd.ID) (members []*Member, hidden bool) {
	for _, listed := range list {
		m := known[listed.ID]
		if m == nil {
			m = added[listed.ID]
			if i := slices.IndexFunc(doubtful, func(d *Member) bool { return answers[d] == listed.ID }); i >= 0 && answers[m] != listed.ID {
				m = doubtful[i]
			}
		}
		if m == nil { // it has never started
			continue
		}
		if len(m.Peers) == 0 {
			m.Peers, m.Pod.PeerURLs = listed.PeerURLs, listed.PeerURLs
		}
		members = append(members, m)
	}
	answering := slices.DeleteFunc(slices.Clone(members), func(m *Member) bool { return answers[m] == 0 })
	if len(list) > 1 && len(known) == 0 && len(doubtful) == 1 && slices.Equal(answering, doubtful) {
		return answering, true
	}
	for _, m := range doubtful {
		listed := slices.ContainsFunc(list, func(l etcd.Member) bool { return l.ID == answers[m] })
		// It is another cluster's member, or a server that should have one. An outdated address of an API server is for health.
		if !listed && !slices.Contains(members, m) && (answers[m] != 0 || m.Pod.Settings != nil) {
			members = append(members, m)
		}
	}
	if len(members) == 0 { // the only answer was the list
		return doubtful, false
	}
	return members, false
}

// listedAt returns the only member that has an address, other than on loopback, among its client URLs, or 0.
func listedAt(list []etcd.Member, address string) (id etcd.ID) {
	for _, listed := range list {
		if !slices.Contains(Addresses(listed.ClientURLs), address) {
			continue
		}
		if id != 0 {
			return 0
		}
		id = listed.ID
	}
	return id
}

// answersOf returns the ID with which each member answers, or 0.
func answersOf(ctx context.Context, members []*Member, timeout time.Duration) map[*Member]etcd.ID {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answers := map[*Member]etcd.ID{}
	for i, id := range parallel.Map(members, func(m *Member) etcd.ID {
		if m.Err != nil {
			return 0
		}
		status, _ := m.Client.Status(ctx) // without an answer, its ID is 0
		return status.MemberID
	}) {
		answers[members[i]] = id
	}
	return answers
}

// podOf describes a member that only etcd's list has, with its node if that is a client node.
func (c *Cluster) podOf(listed etcd.Member) discover.Pod {
	pod := discover.Pod{Namespace: c.Namespace, NodeReady: true, Ready: true}
	host, port, _ := net.SplitHostPort(firstAddress(listed.ClientURLs)) // listedAt has accepted it
	if i := slices.IndexFunc(c.ClientNodes, func(n discover.Pod) bool {
		return host == n.HostIP || net.ParseIP(host) == nil && (host == n.Node || strings.HasPrefix(host, n.Node+"."))
	}); i >= 0 {
		pod = c.ClientNodes[i]
	}
	pod.ClientPort, _ = strconv.Atoi(port)
	pod.ClientURLs, pod.PeerURLs, pod.TLS = listed.ClientURLs, listed.PeerURLs, strings.HasPrefix(remoteURL(listed.ClientURLs), "https:")
	return pod
}

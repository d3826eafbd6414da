package recover

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Outside kubeadm, a member doesn't have the name of its Node, and a control plane Node need not have a member.

func listed(lists []MemberList, fits func(ListedMember) bool) bool {
	return slices.ContainsFunc(lists, func(l MemberList) bool { return slices.ContainsFunc(l.Members, fits) })
}

// hosting returns those of the Nodes that have the address of a member in the lists.
func hosting(nodes MemberList, lists ...MemberList) MemberList {
	nodes.Members = slices.DeleteFunc(slices.Clone(nodes.Members), func(n ListedMember) bool { return !listed(lists, n.at) })
	return nodes
}

// unhosted returns the planned members, but for the first, that the node's data has at the address of no control plane
// Node. It returns none unless the first is at such an address: the members may have a network of their own.
func unhosted(planned []ListedMember, lists []MemberList) (names []string) {
	of := func(source ListSource) []MemberList {
		return slices.DeleteFunc(slices.Clone(lists), func(l MemberList) bool { return l.Source != source })
	}
	for _, m := range planned[1:] {
		if listed(of(ListedByNodes), planned[0].at) && listed(of(ListedByData), m.at) && !listed(of(ListedByNodes), m.at) {
			names = append(names, m.Name)
		}
	}
	return names
}

// nodeName returns the name of a member's Node according to the lists of Nodes, or else the member's own.
func nodeName(m ListedMember, lists []MemberList) string {
	lists = slices.DeleteFunc(slices.Clone(lists), func(l MemberList) bool { return !l.Source.isNodes() })
	if listed(lists, m.named) {
		return m.Name
	}
	if name := complete(ListedMember{PeerURLs: m.PeerURLs}, lists).Name; name != "" {
		return name
	}
	return m.Name
}

// withoutEnding calls a member after its Node, if k3s has added an ending to that name. It takes another at each reset.
func withoutEnding(m ListedMember, lists []MemberList) ListedMember {
	lists = slices.DeleteFunc(slices.Clone(lists), func(l MemberList) bool { return !l.Source.isNodes() })
	if node := (ListedMember{Name: distro.NodeOfMember(m.Name)}); listed(lists, node.named) && !listed(lists, m.named) {
		return node
	}
	return m
}

// outsiders returns the control plane Nodes without a member whose API server listens on a port. It returns none if
// each of them may have a member at another of its addresses, or if no member is at a Node's address: etcdutl's defaults
// leave one member at localhost.
func outsiders(ctx context.Context, nodes, members MemberList, port string) (names []string) {
	var (
		mu     sync.Mutex
		asking sync.WaitGroup
	)
	for _, n := range nodes.Members {
		asking.Go(func() {
			if !listed([]MemberList{members}, n.at) && slices.ContainsFunc(n.Hosts(), func(host string) bool { return listens(ctx, net.JoinHostPort(host, port)) }) {
				mu.Lock()
				defer mu.Unlock()
				names = append(names, n.Name)
			}
		})
	}
	asking.Wait()
	if hosted := len(hosting(members, nodes).Members); hosted == 0 || len(names) <= len(members.Members)-hosted {
		return nil
	}
	slices.Sort(names)
	return names
}

func listens(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: deadline.Scale(ctx, askLimit/2)}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err == nil
}

package recover

import (
	"bytes"
	"context"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// listOfManifest returns the members in --initial-cluster. kubeadm lists those that existed when the node joined.
func listOfManifest(host node.Host) MemberList {
	l := MemberList{Source: ListedByManifest}
	for entry := range strings.SplitSeq(host.Setting(node.Etcd, "initial-cluster"), ",") {
		name, peer, ok := strings.Cut(entry, "=")
		if i := slices.IndexFunc(l.Members, ListedMember{Name: name}.named); i >= 0 {
			l.Members[i].PeerURLs = append(l.Members[i].PeerURLs, peer)
		} else if ok {
			l.Members = append(l.Members, ListedMember{Name: name, PeerURLs: []string{peer}})
		}
	}
	return l
}

// listOfNodes returns the control plane Nodes in a database, whose keys have a prefix. It has none if the database can't be
// read to its end. kubeadm names a member after its Node. Their peer URLs get the scheme and the port of like.
func listOfNodes(ctx context.Context, source ListSource, db *snapshot.Database, prefix, like string) MemberList {
	stored := map[string][]byte{}
	err := db.Records(ctx, 0, db.Revision, func(r snapshot.Record, _ []byte) error {
		if name, ok := bytes.CutPrefix(r.Key, []byte(prefix)); ok {
			if delete(stored, string(name)); discover.RoleMentioned(r.Value) {
				stored[string(name)] = bytes.Clone(r.Value)
			}
		}
		return nil
	})
	l := MemberList{Source: source}
	peer, malformed := url.Parse(like)
	if err != nil || malformed != nil {
		return l
	}
	port := peer.Port()
	var nodes []corev1.Node
	for _, name := range slices.Sorted(maps.Keys(stored)) {
		if n, ok := decodeNode(stored[name]); ok {
			n.Name = name
			nodes = append(nodes, n)
		}
	}
	for _, n := range discover.HasControlPlaneRole(nodes) {
		m := ListedMember{Name: n.Name}
		for _, address := range n.Status.Addresses {
			if address.Type == corev1.NodeInternalIP && port != "" {
				peer.Host = net.JoinHostPort(address.Address, port)
				m.PeerURLs = append(m.PeerURLs, peer.String())
			}
		}
		l.Members = append(l.Members, m)
	}
	return l
}

func decodeNode(value []byte) (n corev1.Node, ok bool) {
	object, err := registry.Decode(value)
	ok = err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &n) == nil
	return n, ok
}

// listOfTargets returns the members of a plan.
func listOfTargets(targets []restore.Target) (all []ListedMember) {
	for _, t := range targets {
		all = append(all, ListedMember{Name: t.Name, PeerURLs: t.PeerURLs})
	}
	return all
}

// memberTargets is the reverse of [listOfTargets].
func memberTargets(all []ListedMember) (targets []restore.Target) {
	for _, m := range all {
		targets = append(targets, restore.Target{Name: m.Name, PeerURLs: m.PeerURLs})
	}
	return targets
}

package recover

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// MembersOf returns the members whose nodes are tried for a snapshot. If its member list lacks names, its Nodes have them.
// Each has the name of its Node.
func MembersOf(ctx context.Context, file *snapshot.File) []ListedMember {
	all := ListOf(ListedByBackup, true, file.Members).Members
	listed := slices.DeleteFunc(slices.Clone(all), func(m ListedMember) bool { return m.Name == "" || m.ByHand() })
	if len(listed) == len(all) && len(file.EtcdPods()) > 0 { // kubeadm names a member after its Node
		return listed
	}
	like := ""
	if len(listed) > 0 {
		like = cmp.Or(listed[0].PeerURLs...)
	}
	nodes := nodesIn(ctx, file, like)
	for i, m := range listed {
		if listed[i].Name = NodeName(m, []MemberList{nodes}); nodes.Members == nil && len(file.EtcdPods()) == 0 {
			listed[i].Name = cmp.Or(distro.NodeOfMember(m.Name), m.Name)
		}
	}
	if len(listed) == len(all) {
		return listed
	}
	for _, m := range nodes.Members {
		if !slices.ContainsFunc(listed, func(known ListedMember) bool { return known.Name == m.Name }) {
			listed = append(listed, ListedMember{Name: m.Name}) // its member may have another address
		}
	}
	return listed
}

// nodesIn returns the control plane Nodes of a snapshot. It has none if the file is packed; the nodes may know more.
func nodesIn(ctx context.Context, file *snapshot.File, like string) (nodes MemberList) {
	plain, err := os.Open(file.Path)
	if err != nil {
		return nodes
	}
	defer plain.Close() //nolint:errcheck // only read
	db, err := snapshot.OpenDatabase(ctx, plain, file.Size)
	if err != nil {
		return nodes
	}
	return ListOfNodes(ctx, ListedByBackupNodes, db, "/registry/minions/", like)
}

// UnreachedNodes returns the members that a recovery needs according to the nodes, and that are not among them. Each has
// the name of its Node.
func UnreachedNodes(nodes []*Remote) (missing []ListedMember) {
	var (
		lists   []MemberList
		reached []ListedMember
	)
	for _, n := range nodes {
		lists, reached = append(lists, n.Lists...), append(reached, ListedMember{Name: n.Member, PeerURLs: n.PeerURLs})
	}
	for _, o := range CompareMembers(lists, reached, nil, nil) {
		if o.Missing() {
			o.Name = NodeName(o.ListedMember, lists)
			missing = append(missing, o.ListedMember)
		}
	}
	return missing
}

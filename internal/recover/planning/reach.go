package planning

import (
	"context"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/recover/members"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/remote"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// MembersOf returns the members whose nodes are tried for a snapshot. If its member list lacks names, its Nodes have them.
func MembersOf(ctx context.Context, file *snapshot.File) []members.Member {
	listed := members.Of(members.Backup, true, file.Members).Members
	useless := func(m members.Member) bool { return m.Name == "" || m.ByHand() }
	if !slices.ContainsFunc(listed, useless) {
		return listed
	}
	listed = slices.DeleteFunc(listed, useless)
	plain, err := os.Open(file.Path)
	if err != nil {
		return listed
	}
	defer plain.Close() //nolint:errcheck // only read
	db, err := snapshot.OpenDatabase(ctx, plain, file.Size)
	if err != nil { // it is packed; the nodes may know more
		return listed
	}
	for _, m := range members.OfNodes(ctx, members.BackupNodes, db, "/registry/minions/", "").Members {
		if !slices.ContainsFunc(listed, func(known members.Member) bool { return known.Name == m.Name }) {
			listed = append(listed, m)
		}
	}
	return listed
}

// Unreached returns the members that a recovery needs according to the nodes, and that are not among them.
func Unreached(nodes []*remote.Node) (missing []members.Member) {
	var (
		lists   []members.List
		reached []members.Member
	)
	for _, n := range nodes {
		lists, reached = append(lists, n.Lists...), append(reached, members.Member{Name: n.Member, PeerURLs: n.PeerURLs})
	}
	for _, o := range members.Compare(lists, reached, nil, nil) {
		if o.Missing() {
			missing = append(missing, o.Member)
		}
	}
	return missing
}

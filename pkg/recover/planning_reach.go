package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Access is the way to the control plane nodes from another machine.
type Access struct {
	Targets []node.Target
	// TargetsOf returns the targets for members, each with the name of its Node. A backup may be older than a member, or
	// lack its name, so the nodes may know of more than Targets has.
	TargetsOf func([]ListedMember) []node.Target
	Program   *node.Binary // is copied to each node
	Lost      []string     // as in [Options]
	// OnlyLooks means that nothing will be changed, so a node that can't take part is no reason to stop.
	OnlyLooks bool
	Listen    Listener
}

// UnreachedError means that no node has answered, or that one has refused to let the user become root.
type UnreachedError struct {
	Err  error // of each target
	None bool  // no node has answered
}

func (e *UnreachedError) Error() string { return fmt.Sprint(e.Err) } // without targets, Err is nil
func (e *UnreachedError) Unwrap() error { return e.Err }

// Reach copies this program to the control plane nodes, and looks at what is left there. It returns those that answer, the
// one with the newest data first. The others get a warning, unless no recovery could begin without them.
func Reach(ctx context.Context, a Access) ([]*Remote, error) {
	nodes, failed := OpenNodes(ctx, a.Targets, a.Program, a.Listen.Step)
	more := slices.DeleteFunc(a.TargetsOf(unreachedNodes(nodes)), func(t node.Target) bool {
		return slices.ContainsFunc(a.Targets, func(tried node.Target) bool { return tried.Name == t.Name })
	})
	if len(more) > 0 {
		nodes, failed = OpenNodes(ctx, slices.Concat(a.Targets, more), a.Program, a.Listen.Step)
	}
	err := errors.Join(failed...)
	none, startsAnew := len(nodes) == 0, !a.OnlyLooks && UnderWay(nodes) == nil
	unfit := refuses(err) || node.CannotRun(err)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, ErrProgram), unfit && (none || startsAnew):
		return nil, err
	case none, errors.As(err, new(*node.SudoError)) && len(a.Lost) == 0 && startsAnew: // that node is not lost
		return nil, &UnreachedError{Err: err, None: none}
	}
	for _, err := range failed {
		a.Listen.notice(warning.AdvisoryLine(warning.Detour, "%s", err))
	}
	return nodes, nil
}

// refuses reports whether a node has answered, but can't take part.
func refuses(err error) bool {
	return errors.Is(err, ErrRefused) || errors.Is(err, nodecheck.ErrUnsupported) || errors.As(err, new(*node.ByHandError))
}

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
		listed[i].Name = nodeName(m, []MemberList{nodes})
		if nodes.Members == nil && len(file.EtcdPods()) == 0 {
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
	return listOfNodes(ctx, ListedByBackupNodes, db, "/registry/minions/", like)
}

// unreachedNodes returns the members that a recovery needs according to the nodes, and that are not among them. Each has
// the name of its Node.
func unreachedNodes(nodes []*Remote) (missing []ListedMember) {
	var (
		lists   []MemberList
		reached []ListedMember
	)
	for _, n := range nodes {
		lists, reached = append(lists, n.Lists...), append(reached, ListedMember{Name: n.Member, PeerURLs: n.PeerURLs})
	}
	for _, o := range compareMembers(lists, reached, nil, nil) {
		if o.Missing() {
			o.Name = nodeName(o.ListedMember, lists)
			missing = append(missing, o.ListedMember)
		}
	}
	return missing
}

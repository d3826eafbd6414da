package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// nodesLimit is how long a member's database is searched for Nodes.
const nodesLimit = 5 * time.Second

// lists returns the members according to this node's etcd, data and manifest. data is nil if it can't be read.
func (n *Node) lists(ctx context.Context, data *snapshot.DataDir) (lists []MemberList) {
	for _, answer := range askPeers(ctx, n.Runner(), n.PeerURLs[:min(1, len(n.PeerURLs))]...) {
		if len(answer.Members) > 0 {
			lists = append(lists, MemberList{Source: ListedByEtcd, Members: answer.Members, Binding: true})
		}
	}
	if data == nil {
		return append(lists, listOfManifest(n.Runner()))
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, nodesLimit))
	defer cancel()
	own, nodes := storedMembers(ListedByData, true, data.Members, data.Version), n.nodesIn(ctx, ListedByNodes, data.Database)
	if n.Runner().Pod(node.Etcd) {
		return append(lists, own, nodes, listOfManifest(n.Runner()))
	}
	return append(lists, own, listOfManifest(n.Runner()), hosting(nodes, own)) // last, because a Node doesn't name its member
}

// outsiders returns an obstacle for each API server that a recovery would leave running, because its node has no member.
func (n *Node) outsiders(ctx context.Context, data *snapshot.DataDir) (found []nodecheck.Obstacle) {
	if data == nil || n.Runner().Pod(node.Etcd) {
		return nil
	}
	limit := deadline.Scale(ctx, nodesLimit)
	reading, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	nodes := n.nodesIn(reading, ListedByNodes, data.Database)
	if len(nodes.Members) == 0 && errors.Is(reading.Err(), context.DeadlineExceeded) {
		problem := fmt.Sprintf("it is not known whether an API server runs on a node without a member: the Nodes were not read from the data in %s", limit)
		return n.Own(nodecheck.NewObstacle(nodecheck.LostKind, problem, "raise --timeout"))
	}
	fix := "move the manifests of kube-apiserver, kube-controller-manager and kube-scheduler out of /etc/kubernetes/manifests, and back after the recovery"
	if n.Kind == node.K3s {
		fix = "stop k3s, and start it again after the recovery: " + n.Runner().System().Stop()
	}
	_, port, _ := net.SplitHostPort(n.APIServer) // apiServerAddress has joined them
	for _, name := range outsiders(ctx, nodes, ListOf(ListedByData, true, data.Members), port) {
		found = append(found, nodecheck.Obstacle{Kind: nodecheck.LostKind, Member: name,
			Problem: "it has no member of etcd, so the recovery would not stop its API server", Fix: fix})
	}
	return found
}

// listsOf returns the members according to a backup.
func (n *Node) listsOf(ctx context.Context, file *snapshot.File) []MemberList {
	own, nodes := storedMembers(ListedByBackup, false, file.Members, file.Version), n.nodesIn(ctx, ListedByBackupNodes, file.Path)
	if !n.Runner().Pod(node.Etcd) {
		nodes = hosting(nodes, own)
	}
	return []MemberList{own, nodes}
}

func (n *Node) nodesIn(ctx context.Context, source ListSource, path string) MemberList {
	p, err := pin(ctx, path)
	if err != nil {
		return MemberList{Source: source}
	}
	defer p.close()
	return listOfNodes(ctx, source, p.db, n.prefix().of(nodeKeys), cmp.Or(n.PeerURLs...))
}

// chooseMembers gives a plan its members, and returns those that are left out.
func (r *run) chooseMembers(ctx context.Context, file *snapshot.File, plan *Plan) ([]OtherMember, error) {
	plan.Members = r.Members
	if last := r.journal.State.Plan; plan.GivenUp && last != nil {
		if plan.Members == nil {
			plan.Members = slices.DeleteFunc(slices.Clone(last.Members), func(m restore.Target) bool { return slices.Contains(r.Lost, m.Name) })
		}
		return nil, nil
	}
	data, _ := snapshot.ReadDataDir(ctx, database(r.DataDir)) // it may be lost
	own, backup := r.lists(ctx, data), r.listsOf(ctx, file)
	if data == nil || data.Revision < plan.Revision { // otherwise the node knows better: one may have been replaced since
		backup = bindMembers(backup)
	}
	lists := slices.Concat(own, backup)
	if plan.Members == nil {
		chosen := memberAlone(ctx, r.Runner(), lists, ListedMember{Name: r.Member, PeerURLs: r.PeerURLs}, r.Lost)
		if len(chosen.Unknown) > 0 {
			return nil, fmt.Errorf("%w: the name or the address of the member %s is not known", ErrRefused, strings.Join(chosen.Unknown, ", "))
		}
		plan.Members = memberTargets(chosen.Planned)
	}
	others := compareMembers(lists, listOfTargets(plan.Members), r.Lost, nil)
	for _, o := range others {
		name := nodeName(o.ListedMember, lists)
		named := slices.Contains(plan.Lost, name) || plan.has(name)
		if o.Lost && !r.Runner().Pod(node.Etcd) && !named {
			plan.Lost = append(slices.Clone(plan.Lost), name) // its kubelet is not waited for
		}
	}
	return others, nil
}

// oneCluster returns an error unless exactly the planned members form one cluster, and each of them serves the restored
// data and takes a write. On k3s, a server that has no data joins by itself, so there may be more voters.
func (j *Journal) oneCluster(ctx context.Context, sources []etcd.Source) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	var (
		planned = memberLabels(ListedByData, []MemberList{{Source: ListedByData, Members: listOfTargets(j.State.Plan.Members)}})
		cluster etcd.ID
	)
	for _, name := range planned {
		at := slices.IndexFunc(sources, func(s etcd.Source) bool { return s.Name == name && s.Client != nil })
		if at < 0 {
			return fmt.Errorf("%s has not joined the new cluster", name)
		}
		client := sources[at].Client
		status, err := client.Status(ctx)
		listed, failed := client.Members(ctx)
		if err := cmp.Or(err, failed, servesRestored(ctx, client.Raw(), j.NewRevision), takesWrite(ctx, client.Raw())); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if cluster = cmp.Or(cluster, status.ClusterID); status.ClusterID != cluster {
			return fmt.Errorf("%s is in another cluster than %s", name, planned[0])
		}
		listed = slices.DeleteFunc(listed, func(m etcd.Member) bool {
			votes := m.Name != "" && !m.Learner
			return j.Node.Kind == node.K3s && votes && !slices.Contains(planned, m.Name)
		})
		if has := memberLabels(ListedByEtcd, []MemberList{ListOf(ListedByEtcd, true, listed)}); !slices.Equal(has, planned) {
			return fmt.Errorf("%s has the members %s, not %s", name, strings.Join(has, ", "), strings.Join(planned, ", "))
		}
	}
	return nil
}

// oldMembers returns a problem for each member that was left out, and whose etcd still answers.
func (j *Journal) oldMembers(ctx context.Context) (problems []string) {
	peers := PeerURLs(j.leftOut, nodecheck.OwnAddresses())
	if len(peers) == 0 {
		return nil
	}
	answers := askPeers(ctx, j.Node.Runner(), append(peers, j.Node.PeerURLs...)...)
	cluster := answers[cmp.Or(j.Node.PeerURLs...)].Cluster
	for _, o := range j.leftOut {
		if slices.ContainsFunc(o.PeerURLs, func(peer string) bool {
			a := answers[peer]
			return a.Reply == PeerRuns && (a.Cluster != cluster || cluster == "") // a new member may have that address too
		}) {
			problems = append(problems, fmt.Sprintf("the old etcd still runs on %s, and is not part of the new cluster: switch that machine off", o))
		}
	}
	return problems
}

package recover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

var (
	// ErrNoData means that there is no quorum, and no node has data to start from.
	ErrNoData = hint.New("no node has usable data of etcd", hint.Plain.Say("name a backup: %s", rerun.Set("--from-file", rerun.File)))
	// ErrCorrupt means that the members have different data, so the newest is not known to be right.
	ErrCorrupt = hint.New("etcd has the alarm CORRUPT, so it is not known which node has the right data",
		hint.Plain.Say("find the member that differs, as root on a control plane node: %s", command.New(command.Nothing, "health", "--deep", "--on-node")))
	// ErrNodes means that the nodes are not those of one cluster.
	ErrNodes = hint.New("these nodes can't be recovered together",
		hint.Plain.Say("name each running control plane node once: %s", rerun.Set("--ssh", rerun.Login).Without("--lost")))
	// ErrNotLost comes with ErrNodes if a node that is named as lost answers.
	ErrNotLost = hint.New("named as lost, but is not switched off",
		hint.Cause.Say("to keep that node, run this: %s; to give it up, switch it off first", rerun.Without("--lost")))
)

// MissingError means that some members were neither reached nor declared lost.
type MissingError struct{ Members []string }

func (e *MissingError) Error() string {
	return "can't reach the node of " + strings.Join(e.Members, ", ") + "; nothing was changed"
}

// RemoteJob is one node's part in a recovery.
type RemoteJob struct {
	Options
	ID       string // a job is started only once, however often it is sent
	Request  string // what the user asked for; repeating the request resumes the job
	Received string // the SHA-256 of the snapshot to restore, which this node has received

	node  *Remote
	lists []MemberList // who the members are, according to each source
	size  int64        // of the restored database, if a Review has it
}

func (j *RemoteJob) leads() bool { return j.Received != "" || j.Survivor }

// HasData reports whether the node has data that a cluster can start from. An etcd that has lost its data directory
// creates an empty one, at revision 1.
func (n *Remote) HasData() bool { return n.Revision > 1 && n.Damage == "" }

// compareData is positive if a has newer data than b.
func compareData(a, b *Remote) int {
	rank := func(n *Remote) int64 {
		if !n.HasData() {
			return 0
		}
		return n.Revision
	}
	ahead := rank(a) - rank(b)
	// A restore begins a new log, and so does a member that starts again without its data.
	sameLog := max(ahead, -ahead) < restore.DefaultBump && slices.Equal(a.peers(), b.peers())
	if sameLog && a.HasData() && b.HasData() && a.Term > 0 && b.Term > 0 {
		return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(ahead, 0))
	}
	return cmp.Compare(ahead, 0)
}

// peers returns the addresses of the members in the node's data, because not every node knows every name.
func (n *Remote) peers() (all []string) {
	at := slices.IndexFunc(n.Lists, func(l MemberList) bool { return l.Source == ListedByData })
	if at < 0 {
		return nil
	}
	for _, m := range n.Lists[at].Members {
		all = append(all, m.PeerURLs...)
	}
	slices.Sort(all)
	return all
}

// Quorum reports whether the etcd that has Kubernetes' data works.
func Quorum(nodes []*Remote) bool {
	return slices.ContainsFunc(nodes, func(n *Remote) bool { return n.Quorum })
}

// isRevived reports whether etcd works only on the first of several nodes, as a cluster of one. That is how
// --force-new-cluster leaves it.
func isRevived(nodes []*Remote) bool {
	return len(nodes) > 1 && nodes[0].Quorum && len(nodes[0].Members) == 1 && !Quorum(nodes[1:])
}

// order puts the node with the newest data first.
func order(nodes []*Remote) {
	for _, n := range nodes {
		// Without its data, kubeadm's first node starts a new cluster of one, which its API server begins to fill. After
		// --force-new-cluster a node is alone too, but goes on from the others' revision.
		behind := slices.ContainsFunc(nodes, func(other *Remote) bool { return other.Revision > n.Revision && other.Damage == "" })
		if behind && len(n.Members) == 1 && n.Revision < restore.DefaultBump && n.Damage == "" {
			n.Quorum, n.Apart, n.Damage = false, true, "its etcd knows no other member: it seems to have started again without its data"
		}
	}
	slices.SortFunc(nodes, func(a, b *Remote) int { return cmp.Or(compareData(b, a), strings.Compare(a.Member, b.Member)) })
}

// UnderWay returns a node that has not finished its recovery, or nil.
func UnderWay(nodes []*Remote) *Remote {
	if i := slices.IndexFunc(nodes, func(n *Remote) bool { return n.State.UnderWay() }); i >= 0 {
		return nodes[i]
	}
	return nil
}

// part returns the job of a node that takes part without supplying the data.
func (j RemoteJob) part(n *Remote) RemoteJob {
	j.node, j.Unattended, j.Back, j.Survivor, j.Received = n, true, false, false, ""
	if n.State.Plan != nil {
		j.After = n.State.Plan.ID
	}
	return j
}

// RestoreNodes returns the jobs that restore a backup, which the first node has received.
func RestoreNodes(nodes []*Remote, common RemoteJob, backup *Review) ([]RemoteJob, error) {
	lists := backup.Lists
	// Otherwise the nodes know better: one may have been replaced since.
	if nodes[0].Revision < backup.Revision || !slices.ContainsFunc(nodes, func(n *Remote) bool { return n.HasData() || len(n.Members) > 1 }) {
		lists = bindMembers(lists)
	}
	jobs, err := everyone(nodes, common, lists)
	if err == nil {
		jobs[0].Received, jobs[0].size = backup.SHA256, backup.Size
	}
	return jobs, err
}

// rescueJobs returns the jobs that start all nodes from the data of the first one.
func rescueJobs(nodes []*Remote, common RemoteJob) ([]RemoteJob, error) {
	switch {
	case Quorum(nodes) && !isRevived(nodes):
		return nil, ErrQuorum
	case !nodes[0].HasData():
		return nil, ErrNoData
	case slices.ContainsFunc(nodes, func(n *Remote) bool { return n.Corrupt }):
		return nil, ErrCorrupt
	}
	jobs, err := everyone(nodes, common, nil)
	if err == nil {
		jobs[0].Survivor = true
	}
	return jobs, err
}

// undoJobs returns the jobs that bring back the data from before the last recovery.
func undoJobs(nodes []*Remote, common RemoteJob) ([]RemoteJob, error) {
	nodes = slices.SortedStableFunc(slices.Values(nodes), func(a, b *Remote) int { return cmp.Compare(b.Old, a.Old) })
	first := nodes[0]
	if first.Old <= 1 || first.State.Plan == nil {
		return nil, ErrNoOldData
	}
	if first.State.Undone() {
		return nil, ErrUndone
	}
	var lists []MemberList
	if first.Revision < first.New {
		lists = []MemberList{{Source: ListedByData, Members: listOfTargets(first.State.Plan.Members), Binding: true}}
	}
	jobs, err := everyone(nodes, common, lists)
	for i := range jobs {
		jobs[i].Back = nodes[i].Undoable == first.Undoable
	}
	return jobs, err
}

// Resume returns the jobs that resume the recovery that is under way, or abandon it if common.Back is set.
func Resume(nodes []*Remote, common RemoteJob) (jobs []RemoteJob) {
	plan := UnderWay(nodes).State.Plan
	giveUp := common.Back && plan.Undoes == ""
	common.Lost, common.Port = slices.Concat(plan.Lost, plan.Among(common.Lost)), plan.Port
	common.Members = slices.DeleteFunc(slices.Clone(plan.Members), func(m restore.Target) bool { return slices.Contains(common.Lost, m.Name) })
	for _, n := range nodes {
		j := common.part(n)
		switch {
		case !slices.ContainsFunc(plan.Members, n.runs):
			continue
		case n.State.UnderWay() && giveUp:
			j.Back, j.Abandon = true, true
		case n.State.UnderWay(), j.After == plan.ID:
			j.After = "" // the recovery has begun
		case n.State.failedToGiveUp(plan) && (giveUp || !common.Back): // it tries again by itself
		case giveUp: // the node has not joined, and must not undo the previous recovery
			continue
		default:
			j.Back = plan.Undoes != "" && plan.Undoes == n.Undoable
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// CheckNodes returns ErrNodes unless the nodes are different members of one cluster, and none is among the lost.
func CheckNodes(nodes []*Remote, lost []string) error {
	for i, n := range nodes {
		switch {
		case n.Authority != nodes[0].Authority:
			return fmt.Errorf("%w: %s and %s belong to different clusters", ErrNodes, nodes[0].Member, n.Member)
		case slices.Contains(lost, n.Member):
			return fmt.Errorf("%w: %s is %w", ErrNodes, n.Member, ErrNotLost)
		case has(nodes[:i], n.Member):
			return fmt.Errorf("%w: %s is named twice", ErrNodes, n.Member)
		}
	}
	return nil
}

// checkReached returns ErrUnknown if a member of the plan, which may be nil, is neither among the nodes nor lost.
func checkReached(nodes []*Remote, plan *Plan, lost []string) error {
	if plan == nil {
		return nil
	}
	for _, m := range plan.Members {
		if !slices.ContainsFunc(nodes, func(n *Remote) bool { return n.runs(m) }) && !slices.Contains(lost, m.Name) {
			return fmt.Errorf("%w: %s was not reached", ErrUnknown, m.Name)
		}
	}
	return nil
}

// runs reports whether a member of a plan is the node's. Until a server of k3s has joined, its name may end differently.
func (n *Remote) runs(m restore.Target) bool {
	server := distro.NodeOfMember(m.Name)
	return m.Name == n.Member || server != "" && server == distro.NodeOfMember(n.Member) && slices.Equal(m.PeerURLs, n.PeerURLs)
}

func has(nodes []*Remote, member string) bool {
	return slices.ContainsFunc(nodes, func(n *Remote) bool { return n.Member == member })
}

// everyone returns a job for each node. Every member in a binding list, of these or of any node, must be among the nodes
// or be lost: otherwise they could keep running as a second cluster.
func everyone(nodes []*Remote, common RemoteJob, lists []MemberList) (jobs []RemoteJob, err error) {
	for _, n := range nodes {
		common.lists = append(common.lists, n.Lists...)
		common.Members = append(common.Members, restore.Target{Name: n.Member, PeerURLs: n.PeerURLs})
	}
	common.lists = append(common.lists, lists...)
	if missing := missingMembers(common.others(nil)); len(missing) > 0 {
		return nil, &MissingError{missing}
	}
	for _, n := range nodes {
		jobs = append(jobs, common.part(n))
	}
	return jobs, nil
}

// others returns the members that a source lists, and that have no job.
func (j *RemoteJob) others(answers PeerAnswers) []OtherMember {
	return compareMembers(j.lists, listOfTargets(j.Members), j.Lost, answers)
}

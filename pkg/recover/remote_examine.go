package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// meetLimit is how long the nodes try to reach each other. They don't all start at the same moment.
const meetLimit = 20 * time.Second

// NodeFindings are what the nodes have found out about their jobs in advance.
type NodeFindings struct {
	Obstacles []nodecheck.Obstacle
	Others    []OtherMember // the members that a source lists, and that are left out
	Size      int64         // about that of the restored database; 0 if it is not known

	Machines MachineChanges // since the data that is restored
}

// Examine asks all nodes what would make their jobs fail, and returns the answers. It changes nothing. The error is a
// [MissingError] if a member runs that has no job, and is not named as lost.
func Examine(ctx context.Context, jobs []RemoteJob) (f NodeFindings, err error) {
	if f.Others, err = askOthers(ctx, jobs); err != nil {
		return f, err
	}
	if missing := missingMembers(f.Others); len(missing) > 0 {
		return f, &MissingError{missing}
	}
	for _, o := range f.Others {
		if found, runs := leftRunning(o); runs {
			f.Obstacles = append(f.Obstacles, found)
		}
	}
	found, err := f.examineAll(ctx, jobs)
	f.Obstacles = append(f.Obstacles, found...)
	return f, err
}

// askOthers has all nodes ask the members that are left out whether they run.
func askOthers(ctx context.Context, jobs []RemoteJob) ([]OtherMember, error) {
	var own []string
	for _, job := range jobs {
		own = append(own, job.node.Addresses...)
	}
	peers, answers := PeerURLs(jobs[0].others(nil), own), make([]PeerAnswers, len(jobs))
	failed := node.Each(jobs, func(i int, job RemoteJob) error {
		if len(peers) == 0 {
			return nil
		}
		var err error
		answers[i], err = askNode(ctx, job.node, askCall, peers)
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrRefused, job.node.Member, err)
		}
		return nil
	})
	all := PeerAnswers{}
	for _, more := range answers {
		all.Add(more)
	}
	return jobs[0].others(all), errors.Join(failed...)
}

// examineAll returns the obstacles on the nodes of the jobs, and sets f.Size and f.Machines.
func (f *NodeFindings) examineAll(ctx context.Context, jobs []RemoteJob) ([]nodecheck.Obstacle, error) {
	needs, err := askNode(ctx, jobs[0].node, needsCall, jobs[0])
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrRefused, jobs[0].node.Member, err)
	}
	if needs.Owner != nil && !jobs[0].OverrideOwner {
		return nil, &node.ManagedError{Owner: *needs.Owner}
	}
	needs.Restored = cmp.Or(jobs[0].size, needs.Restored)
	f.Size, f.Machines = needs.Restored, needs.Machines
	found := make([][]nodecheck.Obstacle, len(jobs))
	failed := node.Each(jobs, func(i int, job RemoteJob) (err error) {
		found[i], err = askNode(ctx, job.node, examineCall, examination{job, needs})
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrRefused, job.node.Member, err)
		}
		return nil
	})
	var all []nodecheck.Obstacle
	met := slices.Concat(found...)
	for _, job := range jobs {
		met = append(met, job.node.Obstacles...)
	}
	for i, job := range jobs {
		// A node that can't listen can't be reached either, or another program answers in its place.
		all = slices.Concat(all, job.node.Obstacles, slices.DeleteFunc(found[i], func(o nodecheck.Obstacle) bool {
			return slices.ContainsFunc(met, func(b nodecheck.Obstacle) bool {
				busy := b.Kind == nodecheck.BusyPortKind && (o.Kind == nodecheck.PortKind || o.Kind == nodecheck.CertificateKind)
				gone := b.Kind == nodecheck.AddressKind && (o.Kind == nodecheck.PortKind || o.Kind == nodecheck.PeerPortKind)
				return b.Member == o.Member && (busy || gone)
			})
		}))
	}
	return all, errors.Join(failed...)
}

// examination asks whether a node can do its job with some data.
type examination struct {
	Job   RemoteJob
	Needs Needs
}

// serveExamine is the node's side of examineAll.
func serveExamine(ctx context.Context, n *Node, _ *Journal, e examination) ([]nodecheck.Obstacle, error) {
	job, needs := e.Job, e.Needs
	if job.Received != "" { // it was checked before the backup took its share of the disk
		needs.Size = 0
	}
	found := n.Lacks(needs)
	if node.Recovery().Running() { // an earlier job has the port, and answers the others on it
		return found, nil
	}
	ctx, cancel := context.WithTimeout(ctx, deadline.Scale(ctx, meetLimit))
	defer cancel()
	found = append(found, n.Meet(ctx, job.Members, job.Port)...)
	ctx = context.WithoutCancel(ctx) // the meeting may have used up the time, and each of these has its own limit
	return slices.Concat(found, n.Own(nodecheck.Servers(ctx, n.Runner())...), n.Own(nodecheck.Peers(ctx, n.Runner(), job.Members)...)), nil
}

// lossOf returns what the jobs change in the data of the first one's node, by resource.
func lossOf(ctx context.Context, jobs []RemoteJob) (*restore.LossReport, error) {
	return askNode(ctx, jobs[0].node, lossCall, jobs[0])
}

// data returns the path of the data that the first job offers to the others.
func (j *RemoteJob) data(n *Node, journal *Journal) string {
	if j.Received != "" {
		return filepath.Join(inbox(n), filepath.Base(j.Received))
	}
	return n.Database(journal, j.Back)
}

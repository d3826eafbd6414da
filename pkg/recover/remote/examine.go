package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// meetLimit is how long the nodes try to reach each other. They don't all start at the same moment.
const meetLimit = 20 * time.Second

// Obstacles asks all nodes what would make their jobs fail, and returns the answers. It changes nothing.
func Obstacles(ctx context.Context, jobs []Job) ([]recover.Obstacle, error) {
	if slices.ContainsFunc(jobs, func(j Job) bool { return !j.node.Examines }) {
		return nil, fmt.Errorf("%w: the program on the nodes is too old to check them in advance", errors.ErrUnsupported)
	}
	var needs recover.Needs
	if err := jobs[0].node.ask(ctx, request{Op: opNeeds, Job: &jobs[0]}, &needs); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", recover.ErrRefused, jobs[0].node.Member, err)
	}
	if needs.Owner != nil && !jobs[0].OverrideOwner {
		return nil, &recover.ManagedError{Owner: *needs.Owner}
	}
	text, err := json.Marshal(needs)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	found := make([][]recover.Obstacle, len(jobs))
	failed := node.Each(jobs, func(i int, job Job) error {
		if err := job.node.call(ctx, request{Op: opExamine, Job: &job}, bytes.NewReader(text), &found[i]); err != nil {
			return fmt.Errorf("%w: %s: %w", recover.ErrRefused, job.node.Member, err)
		}
		return nil
	})
	var all []recover.Obstacle
	met := slices.Concat(found...)
	for i, job := range jobs {
		// A node that can't listen can't be reached either, or another program answers in its place.
		all = slices.Concat(all, job.node.Obstacles, slices.DeleteFunc(found[i], func(o recover.Obstacle) bool {
			return (o.Kind == recover.ClosedPort || o.Kind == recover.BadCertificate) &&
				slices.ContainsFunc(met, func(b recover.Obstacle) bool { return b.Kind == recover.BusyPort && b.Member == o.Member })
		}))
	}
	return all, errors.Join(failed...)
}

// examine is the node's side of Obstacles.
func examine(ctx context.Context, n *recover.Node, job *Job, in io.Reader) ([]recover.Obstacle, error) {
	var needs recover.Needs
	if err := json.NewDecoder(in).Decode(&needs); err != nil {
		return nil, fmt.Errorf("read the request: %w", err)
	}
	if job.Received != "" { // it was checked before the backup took its share of the disk
		needs.Size = 0
	}
	found := n.Lacks(needs)
	if worker().Running() { // an earlier job has the port, and answers the others on it
		return found, nil
	}
	ctx, cancel := context.WithTimeout(ctx, meetLimit)
	defer cancel()
	return append(found, n.Meet(ctx, job.Members, job.Port)...), nil
}

// Loss returns what the jobs change in the data of the first one's node, by resource.
func Loss(ctx context.Context, jobs []Job) (report *restore.LossReport, err error) {
	err = jobs[0].node.ask(ctx, request{Op: opLoss, Job: &jobs[0]}, &report)
	return report, err
}

// data returns the path of the data that the first job offers to the others.
func (j *Job) data(n *recover.Node, journal *recover.Journal) string {
	if j.Received != "" {
		return filepath.Join(inbox(n), filepath.Base(j.Received))
	}
	return n.Database(journal, j.Back)
}

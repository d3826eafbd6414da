package rollout

import (
	"cmp"
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// recovering is held by the process that does this node's part in a recovery, also before its journal has a plan.
const recovering node.Lock = node.Home + "/recovering"

// GiveWay ends this node's restart for a recovery, and keeps others from starting until release is called. Nothing
// that a restart has left may block a recovery, so what fails here is only a warning.
//
// [Work] looks for the lock after its process exists, and GiveWay looks for that process after it has the lock. So one
// of them always sees the other.
func GiveWay(ctx context.Context, n *nodecheck.Node, notice func(command.Text)) (release func()) {
	release, err := recovering.Take(ctx, time.Second)
	if err != nil { // another process of a recovery has it, and the second one fails at their port
		release = func() {}
	}
	stopping, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_ = worker().Stop(stopping) // a process that is left hangs in the kernel, and ends when it returns
	job, err := loadJob()
	if job.running() {
		err = job.abort(ctx, machineOf(n))
		notice(command.Textf("%s", warning.AdvisoryLine(warning.State, "a restart by tune --apply was not finished: %s", job.outcome())))
	}
	if err != nil {
		notice(command.Textf("%s", warning.AdvisoryLine(warning.State, "the next tune --apply may fail on this node: %v", err)))
	}
	return release
}

// abort ends a job that has no process, at once. The member keeps the new manifest only if it works with it, because the
// recovery starts etcd with the manifest that it finds.
func (j *Job) abort(ctx context.Context, m machine) error {
	if _, why := j.look(ctx, m, j.After); why != "" || j.Failure != "" {
		j.Failure = cmp.Or(j.Failure, "a recovery has ended its restart")
		j.rollBack(m)
	}
	j.Ended = time.Now()
	return m.save(j)
}

func (j *Job) outcome() string {
	switch {
	case j.Failure == "":
		return "etcd works with the new settings, and keeps them"
	case j.RolledBack:
		return "it is given up, and etcd has its old manifest again"
	}
	return "etcd's manifest stays as it is, because " + j.Failure
}

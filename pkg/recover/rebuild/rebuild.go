// Package rebuild makes a bare machine the control plane of a cluster whose own machines are gone.
//
// It only prepares the machine. The data is restored by the recovery of package recover, as on any other node:
//
//  1. [Open] copies this program to the machine, and takes a [Survey].
//  2. [PlanMachine] chooses the node files that fit the backup, decides everything from them, and finds what is in the way
//     on the machine. Nothing has changed so far.
//  3. [MachinePlan.Run] writes the files, lets kubeadm make the node's own certificates, and runs the recovery. The
//     manifests are held from the start, and only the recovery releases them, so no API server sees an empty etcd. It then
//     finds out what works, and what remains to do.
//
// Until the recovery has a plan, nothing has run, and an interrupted rebuild starts over. After that, the same calls
// finish it without the backup. [Serve] is the machine's side.
package rebuild

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// Request is what a user asks for.
type Request struct {
	recover.Request

	// Files are the node files that the user has given. Without them, those of the archive are taken.
	Files []Candidate
	// Name, Address and Socket are the node's. Each is chosen if it is empty.
	Name, Address, Socket string
	Now                   func() time.Time

	// backup recognizes the backup and its moment when the command is repeated, whatever that moment means by then.
	backup string
}

// jobRequest is the [recover.RemoteJob.Request] of every rebuild.
const jobRequest = "rebuild"

func (r Request) job() recover.RemoteJob {
	job := recover.RemoteJob{Options: r.Options, Request: jobRequest}
	job.Snapshot = "" // that file is on the caller's machine
	// Package fitting has compared the keys with the data, and the plan warns of tokens that were no longer valid. The node
	// would take those for a sign of another cluster, because its key file is new.
	job.Overruled = slices.Concat(r.Overruled, []nodecheck.ObstacleKind{nodecheck.CAKind})
	return job
}

// Machine is the machine that is rebuilt, as its caller sees it.
type Machine struct {
	Survey

	Target node.Target

	program *node.Binary
	listen  recover.Listener
}

// Open copies this program to a machine, and looks at it. listen gets the progress of all later calls too.
func Open(ctx context.Context, target node.Target, program *node.Binary, listen recover.Listener) (*Machine, error) {
	m := &Machine{Target: target, program: program, listen: listen}
	failed := program.Install(ctx, []node.Target{target}, recover.Program, listen.Step, func(int) error {
		a, err := m.ask(ctx, request{Op: opSurvey})
		if m.Survey = a.Survey; !m.Now.IsZero() {
			m.ahead = time.Until(m.Now)
		}
		return err
	})
	return m, errors.Join(failed...)
}

// check returns a [nodecheck.ObstacleError] if something on the machine is in the way. It sends no key, and changes nothing.
func (m *Machine) check(ctx context.Context, p *Plan, r Request) error {
	a, err := m.ask(ctx, request{Op: opCheck, Order: p.order.withoutContents()})
	if err != nil {
		return err
	}
	p.keep(a.Kept)
	p.Warnings = append(p.Warnings, a.Warnings...)
	return recover.RefuseObstacles(a.Obstacles, r.Overruled)
}

// sender gives the prepared node the backup.
type sender func(context.Context, *recover.Remote) (*recover.Review, error)

// start prepares the machine, restores the backup there, and waits for the result.
func (m *Machine) start(ctx context.Context, p *Plan, r Request, send sender) (*recover.Proof, error) {
	m.listen.Step(fmt.Sprintf("preparing %s: keys, certificates and the kubelet", p.Node))
	a, err := m.ask(ctx, request{Op: opFurnish, Order: *p.order})
	if err != nil {
		return nil, &UnfinishedError{err}
	}
	if err := recover.RefuseObstacles(a.Obstacles, nil); err != nil { // the machine has changed since check
		return nil, err
	}
	jobs, err := m.jobs(ctx, p, r, send)
	if err != nil {
		return nil, &UnfinishedError{err}
	}
	return unfinished(recover.RunOnNodes(ctx, jobs, m.listen))
}

// jobs sends the backup, and makes the checks of every recovery. All old members count as lost.
func (m *Machine) jobs(ctx context.Context, p *Plan, r Request, send sender) ([]recover.RemoteJob, error) {
	nodes, err := m.nodes(ctx)
	if err != nil {
		return nil, err
	}
	backup, err := send(ctx, nodes[0])
	if err != nil {
		return nil, err
	}
	job := r.job()
	job.Lost = slices.Concat(p.OldNodes, backup.Members)
	slices.Sort(job.Lost)
	job.Lost = slices.DeleteFunc(slices.Compact(job.Lost), func(name string) bool { return name == p.Node || name == "" })
	jobs, err := recover.RestoreNodes(nodes, job, backup)
	var found recover.NodeFindings
	if err == nil {
		found, err = recover.Examine(ctx, jobs)
	}
	if err == nil {
		err = recover.RefuseObstacles(explainKubelet(found.Obstacles), job.Overruled)
	}
	if err != nil {
		return nil, errors.Join(err, nodes[0].Discard(ctx))
	}
	return jobs, nil
}

// explainKubelet corrects the advice to start the kubelet. It has just been started, so it has exited.
func explainKubelet(found []nodecheck.Obstacle) []nodecheck.Obstacle {
	for i, o := range found {
		if o.Kind == nodecheck.KubeletKind {
			found[i].Fix = "find out why it has exited, such as swap or a stopped container runtime: journalctl -u kubelet"
		}
	}
	return found
}

// nodes opens the prepared machine as the only node of a recovery.
func (m *Machine) nodes(ctx context.Context) ([]*recover.Remote, error) {
	nodes, failed := recover.OpenNodes(ctx, []node.Target{{Name: m.Target.Name, Shell: m.Target.Shell}}, m.program, m.listen.Step)
	return nodes, errors.Join(failed...)
}

// resume lets the recovery of an earlier command go on, and waits for its result. The proof is nil if that result has
// already been shown.
func (m *Machine) resume(ctx context.Context, r Request) (*recover.Proof, error) {
	nodes, err := m.nodes(ctx)
	switch {
	case err != nil:
		return nil, err
	case recover.UnderWay(nodes) != nil:
		return unfinished(recover.RunOnNodes(ctx, recover.Resume(nodes, r.job()), m.listen))
	case nodes[0].Request != jobRequest:
		return nil, nil
	}
	proof, err := recover.FollowNodes(ctx, nodes, r.GiveUpAfter, m.listen)
	if err != nil && !errors.Is(err, recover.ErrUnknown) && nodes[0].State.Phase == recover.Done { // it may have been repaired since
		return nil, nil
	}
	return unfinished(proof, err)
}

// UnfinishedError is an error after the machine has been changed. The same request can be repeated.
type UnfinishedError struct{ Err error }

func (e *UnfinishedError) Unwrap() error { return e.Err }

func (e *UnfinishedError) Error() string {
	return "the rebuild is not finished: " + strings.TrimPrefix(e.Err.Error(), recover.ErrRefused.Error()+": ")
}

// unfinished marks the error of a recovery, unless that says what has become of the rebuild.
func unfinished(proof *recover.Proof, err error) (*recover.Proof, error) {
	if err != nil && !errors.Is(err, recover.ErrReturned) && !errors.Is(err, recover.ErrUnknown) {
		return nil, &UnfinishedError{err}
	}
	return proof, err
}

// Choice is a part of a [Request] that the user has to set.
type Choice int

// The choices.
const (
	ChooseName Choice = iota + 1
	ChooseAddress
	ChooseSocket
)

// Refusal is [recover.ErrRefused] for a rebuild that can't be planned. It has either a next step or a choice.
type Refusal struct {
	Problem, Next string
	Choose        Choice
}

func (r *Refusal) Unwrap() error { return recover.ErrRefused }
func (r *Refusal) Error() string { return recover.ErrRefused.Error() + ": " + r.Problem }

func refuse(next, format string, values ...any) error {
	return &Refusal{Problem: fmt.Sprintf(format, values...), Next: next}
}

func choose(c Choice, format string, values ...any) error {
	return &Refusal{Problem: fmt.Sprintf(format, values...), Choose: c}
}

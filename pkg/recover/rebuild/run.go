package rebuild

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// MachinePlan is a new rebuild of a machine, or the rest of an earlier one.
type MachinePlan struct {
	Plan *Plan
	// Stage is how far the machine has come. Unless it is [Bare], Plan is that of an earlier command with the same request.
	Stage Stage
	// Archive is the state to restore, if a new rebuild reads an archive.
	Archive *source.Plan
	// Question is what the user must agree to before [MachinePlan.Run]. It is empty if they have done so before.
	Question string

	machine *Machine
	request Request
	later   *source.PresentState
}

// OtherError refuses a machine whose rebuild was begun with another request.
type OtherError struct {
	Earlier  *Plan
	UnderWay bool // or else it has ended
}

func (e *OtherError) Unwrap() error { return recover.ErrRefused }

func (e *OtherError) Error() string {
	if e.UnderWay {
		return fmt.Sprintf("%v: another rebuild of %s is under way, to revision %d", recover.ErrRefused, e.Earlier.Node, e.Earlier.Revision)
	}
	return fmt.Sprintf("%v: %s is already a control plane, which another command has rebuilt from revision %d",
		recover.ErrRefused, e.Earlier.Node, e.Earlier.Revision)
}

// ResultError means that the recovery has ended, but the machine has not said what works. The same request asks again.
type ResultError struct{ Err error }

func (e *ResultError) Error() string { return e.Err.Error() }
func (e *ResultError) Unwrap() error { return e.Err }

// OpenFile sets File to the snapshot that Source names, and verifies it. Unlike that of a recovery from another machine, it
// also takes a data directory that was saved from an old one, and makes its snapshot here. The caller closes the file.
func (r *Request) OpenFile(ctx context.Context) (err error) {
	if r.Source.NamesDataDir() {
		r.File, err = snapshotOfDataDir(ctx, r.Source, r.Moment)
	} else {
		r.File, err = source.ForNode(ctx, r.Source, r.Moment)
	}
	if err != nil {
		return err
	}
	for _, w := range r.File.File.Warnings {
		r.Progress.Warn(w)
	}
	return nil
}

func snapshotOfDataDir(ctx context.Context, spec source.Spec, moment source.Moment) (*source.Restorable, error) {
	file, err := source.Snapshot(ctx, spec, moment, restore.WorkDir(node.Home))
	if err != nil {
		return nil, err
	}
	file.ID = spec.DataDir + spec.Path // one of them is empty
	if whole, err := filepath.Abs(file.ID); err == nil {
		file.ID = whole
	}
	return file, nil
}

// PlanMachine plans the rebuild of a machine from r.File, or else from the archive in r.Source. It changes nothing, and sends
// no key. The caller closes the plan.
//
// Its refusals are [OtherError], [Rejection], [Refusal] and [nodecheck.ObstacleError].
func PlanMachine(ctx context.Context, m *Machine, r Request) (*MachinePlan, error) {
	r.backup = strings.TrimSpace(r.ID() + " " + r.Source.Archive.Name)
	p := &MachinePlan{Stage: m.Stage, machine: m, request: r}
	if m.Stage != Bare { // the backup isn't read: its moment may mean another state by now
		if !m.Earlier.continues(r) {
			return nil, &OtherError{Earlier: m.Earlier, UnderWay: m.Stage == UnderWay}
		}
		p.Plan = m.Earlier
		return p, nil
	}
	if err := p.planAnew(ctx); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (p *MachinePlan) planAnew(ctx context.Context) error {
	m, r := p.machine, &p.request
	if err := r.Moment.CheckClock(m.ahead); err != nil {
		return err
	}
	r.Progress.Step("reading the backup, to find the node files that fit it")
	state, err := p.readBackup(ctx)
	if rejection, ok := errors.AsType[*Rejection](err); ok {
		rejection.System = p.system(ctx)
	}
	if err != nil {
		return err
	}
	p.Plan, err = newPlan(m.Survey, state, *r)
	if err != nil {
		return err
	}
	p.Plan.Later = p.later
	r.Progress.Step("checking the machine, and that no old node answers")
	if err := m.check(ctx, p.Plan, *r); err != nil {
		return err
	}
	r.Progress.WarnOfMovedPods(p.Plan.encryptedPods)
	p.Question = p.Plan.Node + " becomes the control plane, and all changes after the backup are lost. The old control plane must never start again. Continue?"
	return nil
}

func (p *MachinePlan) readBackup(ctx context.Context) (*Backup, error) {
	r := &p.request
	if r.File != nil {
		return readSnapshot(ctx, r.File, r.Files, r.Now())
	}
	archive, later, err := source.PlanWithPresent(ctx, r.Source, r.Moment)
	if err != nil {
		return nil, err
	}
	p.Archive, p.later, r.Highest = archive, later, archive.Highest
	return readArchive(ctx, archive, r.Source.Scratch, r.Files, r.Now())
}

// system returns the distribution that the backup is from, if it shows one.
func (p *MachinePlan) system(ctx context.Context) distro.System {
	if p.Archive != nil {
		return systemOfArchive(ctx, p.Archive, p.request.Source.Scratch)
	}
	return SystemOf(ctx, p.request.File.File)
}

// Run rebuilds the machine, or lets its rebuild go on, and returns what works and what remains to do. After an
// [UnfinishedError] or a [ResultError], the same request can be repeated.
func (p *MachinePlan) Run(ctx context.Context) (_ *Result, err error) {
	m, r := p.machine, p.request
	var proof *recover.Proof
	var gaps []recover.AgentGap
	if p.Stage != Bare {
		proof, err = m.resume(ctx, r)
	} else {
		proof, err = m.start(ctx, p.Plan, r, func(ctx context.Context, to *recover.Remote) (*recover.Review, error) {
			review, err := r.Send(ctx, to, p.Archive)
			if err == nil {
				gaps = r.AgentGaps(ctx, review, to.Look, p.Archive)
			}
			return review, err
		})
	}
	if err != nil {
		return nil, err
	}
	a, err := m.ask(ctx, request{Op: opConclude, Proof: proof})
	if err != nil {
		return nil, &ResultError{err}
	}
	a.Result.Proof = a.Result.Proof.WithAgents(gaps)
	return a.Result, nil
}

// Close closes the archive.
func (p *MachinePlan) Close() {
	if p.Archive != nil {
		_ = p.Archive.Close() // only read
	}
}

package recover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// begin creates the journal, and also the plan if this node has the data to restore.
func (r *run) begin(ctx context.Context) error {
	if r.journal == nil {
		if err := r.forgetOutlived(); err != nil {
			return err
		}
		r.journal = &Journal{State: State{Member: r.Member}}
	}
	id, dir := r.journal.undoable() // before the node is updated: its data directory may have changed since
	r.journal.Node, r.journal.State.CantUndo = *r.Node, false
	if !r.journal.UnderWay() {
		r.journal.formerName = ""
	}
	if r.journal.State.finished() && !r.Unattended {
		r.journal.State.Broken = "" // the user was told, and may have repaired it
	}
	if err := os.MkdirAll(r.data(), 0o700); err != nil {
		return err
	}
	plan, phase := r.journal.State.Plan, r.journal.State.Phase
	switch {
	case r.journal.State.empty() && !r.journal.UnderWay() && (r.Survivor || r.Back && !r.Abandon):
		return ErrNoOldData
	case r.Unattended && plan != nil && plan.ID != r.After,
		r.Back && plan != nil && plan.Undoes != "" && !r.journal.State.finished():
		r.Back = false
		return nil // continue with the earlier instructions
	case r.Back && !r.Abandon && r.journal.State.Undone():
		return ErrUndone
	case r.Back && !r.Abandon && plan != nil && (phase == Done || phase == Returned && r.journal.Before != "" && (r.Unattended || plan.Undoes != "")):
		r.Back, r.undoing = false, id // undoing is a recovery too: others have seen the new data
		if err := r.salvage(ctx, dir, &Plan{Undoes: id}); errors.Is(err, restore.ErrNoSpace) {
			return err
		} else if err != nil {
			r.say("this node's old data can't be used, so it waits for another node's: %s", err)
			r.idle, r.journal.State.CantUndo = plan.ID, true
		}
		return nil
	case r.salvages() && (plan == nil || r.journal.State.finished()):
		return r.rescue(ctx)
	case r.Snapshot == "" || r.Back:
		if r.journal.State.finished() && !r.Back {
			r.idle = plan.ID
		}
		return nil
	}
	file, err := snapshot.Open(ctx, r.Snapshot)
	switch {
	case err != nil:
		return err
	case plan == nil, phase == Returned, phase == Done && (r.Unattended || !r.journal.owesResult()), (phase == Done || phase == Joined) && plan.SHA256 != file.SHA256:
		return r.propose(ctx, file, &Plan{Highest: r.highestSeen(ctx, file), Survivor: r.Survivor})
	case plan.SHA256 != file.SHA256:
		return fmt.Errorf("%w, with another snapshot", ErrOther)
	}
	if phase == Done {
		r.say("the last run restored this snapshot, but did not come to its end, so this one only finishes that; to go back to the snapshot once more, run this again afterwards")
	}
	return nil // the recovery continues
}

// salvages reports whether the node proposes its own data.
func (r *run) salvages() bool { return r.Survivor && r.Snapshot == "" }

// highestSeen returns a revision that clients have not passed, unless a member's data says so. If this node has lost its data,
// the others may have too, and an archive may lack an earlier restore.
func (r *run) highestSeen(ctx context.Context, backup *snapshot.File) int64 {
	data, err := snapshot.ReadDataDir(ctx, database(r.DataDir))
	if err == nil && data.Revision >= backup.Contents.Revision && !blank(ctx, data.Database) && !r.startedAnew(ctx) {
		return r.Highest
	}
	return max(r.Highest, restore.UnseenRevision(time.Now()))
}

// checkQuorum returns nil if etcd has no quorum, or has it only because --force-new-cluster has removed the other members.
func (n *Node) checkQuorum(ctx context.Context, members []restore.Target) error {
	if !n.HasQuorum(ctx) {
		return nil
	}
	switch data, err := snapshot.ReadDataDir(ctx, database(n.DataDir)); {
	case err != nil || len(data.Members) > 1:
		return ErrQuorum
	case len(members) < 2:
		return ErrOnlyMember
	}
	return nil
}

// rescue stops what runs on this node, and proposes the data of its member.
func (r *run) rescue(ctx context.Context) (err error) {
	if err := r.checkQuorum(ctx, r.Members); err != nil {
		return err
	}
	stopping := *r.journal // r.journal keeps the last recovery, which can be undone until a new one succeeds
	stopping.State = State{Member: r.Member, Floor: r.journal.State.Floor}
	if err := stopping.write(); err != nil { // so that undo starts this node's control plane again
		return err
	}
	r.step("stopping this node's control plane, to read all that its etcd has stored")
	defer func() {
		if err == nil {
			return
		}
		failed := r.Runner().Release(allParts...)
		if failed == nil {
			failed = r.journal.write()
		}
		err = errors.Join(err, failed)
	}()
	for began := time.Now(); !r.late(time.Since(began)); {
		switch stopped, err := r.stop(ctx); {
		case errors.Is(err, errNoKubelet):
			r.say("%s; trying again", err)
		case err != nil:
			return err
		case stopped:
			return r.salvage(ctx, r.DataDir, &Plan{Survivor: true, Highest: r.Highest})
		}
		if err := deadline.Sleep(ctx, time.Second/4); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: the control plane of %s does not stop; %w", ErrRefused, r.Member, ErrKubelet)
}

// salvage proposes restoring everything in a data directory.
func (r *run) salvage(ctx context.Context, dir string, plan *Plan) error {
	if err := os.Remove(r.snapshotPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if info, err := os.Stat(database(dir)); err == nil { // Salvage explains a missing file
		if err := r.CheckFree(info.Size()); err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
	}
	saved, err := restore.SalvageWithLog(ctx, dir, r.logOf(dir), 0, r.snapshotPath())
	for began := time.Now(); errors.Is(err, restore.ErrRunning) && time.Since(began) < r.limits.patience; { // a process loses its command line before its locks
		r.step("waiting until the stopped etcd has released its database")
		saved, err = restore.SalvageWithLog(ctx, dir, r.logOf(dir), 0, r.snapshotPath())
	}
	if err != nil {
		return err
	}
	for _, w := range saved.Warnings() {
		r.say("%s", warning.AdvisoryLine(warning.Relayed, "%s", w))
	}
	file, err := snapshot.Open(ctx, r.snapshotPath())
	if err != nil {
		return err
	}
	return r.propose(ctx, file, plan)
}

// propose completes a plan for a snapshot.
func (r *run) propose(ctx context.Context, file *snapshot.File, plan *Plan) error {
	if file.Contents.Partial {
		return ErrPartial
	}
	if blank(ctx, file.Path) {
		return errBlank
	}
	plan.ID, plan.From, plan.Lost, plan.Port = restore.NewToken(), r.Member, r.Lost, r.Port
	plan.SHA256, plan.Revision, plan.Overruled = file.SHA256, file.Contents.Revision, r.Overruled
	leftOut, err := r.chooseMembers(ctx, file, plan)
	if err != nil {
		return err
	}
	if plan.From = r.nameAmong(plan.Members); plan.From == "" {
		return fmt.Errorf("%w: this node's %s is not among them", restore.ErrMembers, r.Member)
	}
	if file.Path != r.snapshotPath() {
		if err := r.CheckFree(file.Size); err != nil {
			return fmt.Errorf("%w: %w", ErrRefused, err)
		}
		from, err := os.Open(file.Path)
		if err != nil {
			return err
		}
		defer from.Close() //nolint:errcheck // only read
		if err := save(ctx, from, r.snapshotPath()); err != nil {
			return err
		}
	}
	if plan.Undoes == "" && !r.OverrideOwner {
		if err := r.checkOwner(ctx, r.snapshotPath()); err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.journal.leftOut = leftOut
	return r.adopt(plan)
}

// adopt makes a plan this node's own.
func (r *run) adopt(plan *Plan) error {
	if err := r.takeName(plan); err != nil {
		return err
	}
	kept := r.old() + "-before-" + filepath.Base(plan.ID)
	if r.journal.State.Phase >= Serving {
		r.journal.Before, r.journal.Kept = r.journal.State.Plan.ID, kept
	}
	if exists(r.old()) { // left by an earlier recovery
		if err := os.Rename(r.old(), kept); err != nil {
			return err
		}
	}
	r.journal.State = State{Member: r.Member, Plan: plan, Floor: max(r.journal.State.Floor, r.journal.NewRevision), Bare: r.journal.State.empty()}
	r.journal.NewRevision, r.journal.Events, r.journal.Strays = 0, nil, nil
	r.journal.absent, r.journal.untold, r.journal.machines = nil, true, keptMachines{}
	if plan.From != r.Member {
		r.journal.leftOut = nil
	}
	if data, err := snapshot.ReadDataDir(context.Background(), database(r.DataDir)); err == nil {
		r.journal.State.Known = data.Revision
	}
	if plan.Survivor && r.journal.State.Known > plan.Revision {
		_, _, err := r.damage(context.Background())
		r.journal.State.Damaged = err != nil || r.journal.formerName != "" && r.startedAnew(context.Background())
	}
	r.seen = map[string]State{}
	return r.journal.write()
}

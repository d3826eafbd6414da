// Package restore creates etcd data directories from snapshots, archives and surviving data
// directories.
//
// PlanDirectories chooses the members and the revision for a snapshot, and NewPlan takes them from
// its caller. Run builds the data directories next to their targets, verifies them, and renames
// them into place: each appears complete or not at all, and existing data is never overwritten.
// NextSteps returns the commands that then switch a kubeadm cluster to the new data.
//
// Package archive finds what to read for a revision or a time, Advance makes the
// snapshot from it, and Prove compares that with hashes of the source. SalvageWithLog makes a snapshot
// from the data directory of a member that no longer runs.
package restore

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var (
	// ErrExists means that a target already exists.
	ErrExists = hint.New("already exists", hint.Plain.Say("nothing was changed; choose a new folder: %s", otherDir))
	// ErrMembers means that the members of the new cluster are unknown or contradict each other.
	ErrMembers = hint.New("the members of the new cluster are not clear",
		hint.Plain.Say("name all members of the new cluster: %s", rerun.Set("--initial-cluster", rerun.Members)))
	// ErrNoMember is ErrMembers if the user has to choose one.
	ErrNoMember = hint.Wrap(fmt.Errorf("%w: choose one", ErrMembers),
		hint.Plain.Say("say which member to restore: %s", rerun.Set("--member", rerun.Member)))
	// ErrNoSpace means that a file system has less free space than the plan needs.
	ErrNoSpace = hint.New("not enough disk space", hint.Plain.Say("nothing was written; choose a folder on a disk with more space: %s", otherDir))
	// ErrNoScratchSpace is ErrNoSpace for the temporary files of a read from an archive.
	ErrNoScratchSpace = hint.Wrap(fmt.Errorf("%w", ErrNoSpace),
		hint.Plain.Say("put the temporary files on a disk with more space: %s", rerun.Set("--scratch-dir", rerun.Dir)))
)

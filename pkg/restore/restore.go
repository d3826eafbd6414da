// Package restore creates etcd data directories from snapshots, archives and surviving data
// directories.
//
// PlanDirectories chooses the members and the revision for a snapshot, and NewPlan takes them from
// its caller. Run builds the data directories next to their targets, verifies them, and renames
// them into place: each appears complete or not at all, and existing data is never overwritten.
// NextSteps returns the commands that then switch a kubeadm cluster to the new data.
//
// PlanArchive finds what to read from an archive for a revision or a time, SnapshotAt makes the
// snapshot from it, and Prove compares that with hashes of the source. Salvage makes a snapshot
// from the data directory of a member that no longer runs.
package restore

import (
	"errors"
	"fmt"
)

var (
	// ErrExists means that a target already exists.
	ErrExists = errors.New("already exists")
	// ErrMembers means that the members of the new cluster are unknown or contradict each other.
	ErrMembers = errors.New("the members of the new cluster are not clear")
	// ErrNoMember is ErrMembers if the user has to choose one.
	ErrNoMember = fmt.Errorf("%w: choose one", ErrMembers)
	// ErrNoSpace means that a file system has less free space than the plan needs.
	ErrNoSpace = errors.New("not enough disk space")
	// ErrNoScratchSpace is ErrNoSpace for the temporary files of a read from an archive.
	ErrNoScratchSpace = fmt.Errorf("%w", ErrNoSpace)
	// ErrAfterLatest comes with store.ErrNoBase for a time after the archive's newest state.
	ErrAfterLatest = errors.New("nothing newer is in the archive")
)

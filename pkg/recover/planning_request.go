package recover

import (
	"fmt"
	"strings"
)

// This part of the package decides which data replaces that of a control plane, and whether an earlier recovery goes on
// instead. Packages recover and remote then do the work.
//
// For all nodes at once, [NextAction] says whether a new recovery starts, and [Propose] plans it. The rule for which data it
// takes is choose, in choose.go. node.go has the decisions for a node that a person recovers by itself.

// Wish is what a user asks of all nodes. With no backup and without Back, it is the newest data on the nodes.
type Wish struct {
	Options

	FileID  string // of the snapshot file or the data directory to restore: source.Restorable.ID
	Archive string // the location of the archive to restore
	// Timeline, Revision and Time are the state to restore, as the user wrote it: "15m" must be the same request a minute
	// later.
	Timeline string
	Revision int64
	Time     string
	// IfNewer restores the archive only if no node has newer data.
	IfNewer bool

	DryRun bool
	// Confirmed means that the user has agreed in advance, and may not read any warning.
	Confirmed bool
}

// ID identifies the request, so that it is recognized after an interruption. The nodes store it, so it must be the same
// in every release.
func (r Wish) ID() string {
	switch {
	case r.Back:
		return "undo"
	case r.FileID != "":
		return strings.TrimSpace(fmt.Sprintf("snapshot %s at %d %s", r.FileID, r.Revision, r.Time))
	case r.Archive != "":
		location, _, _ := strings.Cut(r.Archive, "?")
		return fmt.Sprintf("archive %s %s at %d %s", location, r.Timeline, r.Revision, r.Time)
	}
	return "newest data"
}

func (r Wish) namesBackup() bool { return r.FileID != "" || r.Archive != "" }

// job returns what the jobs of all nodes have in common.
func (r Wish) job() RemoteJob {
	job := RemoteJob{Options: r.Options, Request: r.ID()}
	job.Snapshot = "" // that file is on this machine
	return job
}

// Question is what a user must agree to before the nodes act.
type Question int

// The questions.
const (
	NoQuestion       Question = iota // the user has agreed before, or another node decides
	AskFinishOther                   // finish a recovery that somebody else may have started
	AskLostMeanwhile                 // go on without a node that the recovery began with
	AskUndo                          // go back to the data from before a finished recovery
	AskOwnData                       // start from the data of this node
	AskSnapshot                      // start from a snapshot
)

// Warning is a risk that a user should know before agreeing.
type Warning int

// The warnings.
const (
	// WarnAlreadyUndone: the last recovery was given up, so an undo goes back to before an earlier one.
	WarnAlreadyUndone Warning = iota + 1
	// WarnMovedPods: no node has newer data than the backup, so it is not known where the pods run now.
	WarnMovedPods
	// WarnBackupMembers: the new cluster gets the members of the backup, because the node knows no newer ones.
	WarnBackupMembers
)

package recover

import (
	"fmt"
	"strings"

	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Request is what a user asks for. With no backup and without Back, it is the newest data that is known.
type Request struct {
	Options

	// Source and Moment are the backup to restore. If they name none, the keys and the default archive of Source serve
	// to look for newer data than the nodes', and so does Agent, which needs only Getenv and Log.
	Source source.Spec
	Moment source.Moment
	Agent  *source.Agent
	// File is the snapshot that Source names, from [Request.OpenFile]. [PlanNode] doesn't need it.
	File *source.Restorable
	// Timeline, Revision and Time are the state to restore, as the user wrote it: "15m" must be the same request a minute
	// later.
	Timeline string
	Revision int64
	Time     string
	// IfNewer restores the archive only if no node has newer data.
	IfNewer bool
	// SkipsUnusable goes on without an archive that may have the newest data, but can't be used.
	SkipsUnusable bool

	DryRun bool
	// Confirmed means that the user has agreed in advance, and may not read any warning.
	Confirmed bool

	Progress Progress
}

// Progress gets what happens while a recovery is planned and run. All its funcs must be set.
type Progress struct {
	Notice func(string) // gets what changes what the user does
	Detail func(string) // gets what is as it should be
	Step   func(string) // gets what happens from now on
	Node   Listener     // gets the messages of other machines
	Warn   func(warning.Warning)
	// Found gets an archive that the request doesn't name, and that is restored because it has the newest data.
	Found func(source.Known)
}

// ID identifies the request, so that it is recognized after an interruption. The nodes store it, so it must be the same
// in every release.
func (r Request) ID() string {
	switch {
	case r.Back:
		return "undo"
	case r.File != nil:
		return strings.TrimSpace(fmt.Sprintf("snapshot %s at %d %s", r.File.ID, r.Revision, r.Time))
	case r.Source.NamesArchive():
		location, _, _ := strings.Cut(r.Source.Archive.Location, "?")
		if at := store.TypedAsOf(r.Source.Archive.Location); at != "" { // the bucket had other data at another time
			location += " as of " + at
		}
		return fmt.Sprintf("archive %s %s at %d %s", location, r.Timeline, r.Revision, r.Time)
	}
	return "newest data"
}

// sendsBackup reports whether the request has a backup that a node can be given.
func (r Request) sendsBackup() bool { return r.File != nil || r.Source.NamesArchive() }

// hasSource reports whether a backup is restored.
func (r Request) hasSource() bool { return r.Source.NamesBackup() || !r.Moment.IsZero() }

// job returns what the jobs of all nodes have in common.
func (r Request) job() RemoteJob {
	job := RemoteJob{Options: r.Options, Request: r.ID()}
	job.Snapshot = "" // that file is on this machine
	return job
}

func (p Progress) warnOf(warnings []warning.Warning) {
	for _, w := range warnings {
		p.Warn(w)
	}
}

// WarnOfMovedPods says what may happen to pods if no node has newer data than the backup.
func (p Progress) WarnOfMovedPods(encryptedPods bool) {
	where := "a new or unreachable node"
	if encryptedPods {
		where = "another node"
	} else {
		p.Warn(warning.Advisory(warning.Cost, "don't restart kubelets now; where one was restarted since the failure, pods with volumes may be killed and replaced"))
	}
	p.Warn(warning.Advisory(warning.Cost, "a pod that has moved to %s since the backup may run twice; if that would damage a shared volume, "+
		"stop the application on its node first", where))
}

// WarnOfObstacles names what would make any recovery fail. That may also be why etcd doesn't work.
func (p Progress) WarnOfObstacles(nodes []*Remote) {
	var all nodecheck.ObstacleError
	for _, n := range nodes {
		all.Obstacles = append(all.Obstacles, n.Obstacles...)
	}
	for _, problem := range all.Problems() {
		p.Warn(warning.Advisory(warning.State, "%s", problem))
	}
	for _, fix := range all.Fixes() {
		p.Notice(fmt.Sprintf("hint: %s", fix))
	}
}

// question is what a user must agree to before the nodes act.
type question int

const (
	noQuestion       question = iota // the user has agreed before, or another node decides
	askFinishOther                   // finish a recovery that somebody else may have started
	askLostMeanwhile                 // go on without a node that the recovery began with
	askUndo                          // go back to the data from before a finished recovery
	askOwnData                       // start from the data of this node
	askSnapshot                      // start from a snapshot
)

func (q question) text(lost []string) string {
	switch q {
	case askFinishOther:
		return "Finish the recovery that is under way? It stops Kubernetes, and replaces its data."
	case askLostMeanwhile:
		return askToGoOn("The other nodes finish the recovery that is under way if they can, or else go back to the old data.", lost)
	case askUndo:
		return askToGoOn("Kubernetes stops, and starts again with the data from before the recovery. Everything written since then is lost.", lost)
	case askOwnData:
		return askToGoOn("Kubernetes stops, and starts again with what this node's etcd has stored. Writes that only other members have are lost.", lost)
	case askSnapshot:
		return askToGoOn("Kubernetes stops, and starts again as it was when the snapshot was taken. Everything written since then is lost.", lost)
	}
	return ""
}

func askToGoOn(consequence string, lost []string) string {
	if len(lost) > 0 {
		consequence += " The nodes of " + strings.Join(lost, ", ") + " must be switched off, and stay so."
	}
	return consequence + " Continue?"
}

package agent

import (
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/heartbeat"
)

// The pages of an agent. ReportPath has its Report. A POST to ProvePath runs the proof, and returns its Proof. A POST
// to BasePath returns once the agent has stored a full backup of its own.
const (
	ReportPath  = "/report"
	ProvePath   = "/prove"
	BasePath    = "/base"
	LivePath    = "/livez"
	ReadyPath   = "/readyz"
	MetricsPath = "/metrics"
)

// Report is what an agent says about itself. It has ages, so the reader's clock doesn't matter. Only the [History] has times.
type Report struct {
	Pod     string `json:"pod"`
	Node    string `json:"node"`
	Version string `json:"version"`
	// Archive is the location as [store.Bucket.String] returns it, and Name the archive in it, such as "prod/main".
	Archive string `json:"archive"`
	Name    string `json:"name"`
	// Flush is the longest time that a change may wait, and Every the time between full backups.
	Flush time.Duration `json:"flush"`
	Every time.Duration `json:"every"`
	// Unrecorded are the types that a recording can't read now.
	Unrecorded []string `json:"unrecorded,omitempty"`
	// ProveEvery is the time between two proofs; 0 if they are off.
	ProveEvery time.Duration `json:"proveEvery,omitempty"`

	// Writes means that this agent is the writer, and has been for Since.
	Writes bool          `json:"writes"`
	Since  time.Duration `json:"since,omitempty"`
	// TakingOver means that it is still reading the archive, and has met no error.
	TakingOver bool `json:"takingOver,omitempty"`
	// Writer is the node of another agent that, according to the store, is writing now.
	Writer string `json:"writer,omitempty"`
	// Ready means that the agent reaches etcd and the store, so it writes or could take over.
	Ready bool `json:"ready"`
	// Problem is the last error, until the same thing works again.
	Problem string `json:"problem,omitempty"`
	// Disagree means that etcd's members were found to have different data.
	Disagree bool `json:"membersDisagree,omitempty"`
	// NotPruned is why the writer could not delete old backups.
	NotPruned string `json:"notPruned,omitempty"`
	// OtherCluster means that the agent writes nothing, because the archive is another cluster's.
	OtherCluster bool `json:"otherCluster,omitempty"`
	// OtherWriter is set while a restored copy and its original both write to the archive. It says which of them this is.
	OtherWriter string `json:"otherWriter,omitempty"`
	// IsCopy means that this cluster is a restored copy that has run beside its original.
	IsCopy bool `json:"isCopy,omitempty"`
	// Listing is what the writer has found when it last listed the archive.
	Listing *verdict.Listing `json:"listing,omitempty"`
	// GapAge is set if changes are missing before the writer's timeline. It is how long ago that was found.
	GapAge *time.Duration `json:"gapAge,omitempty"`

	// Stored is the newest state that can be restored, as far as the store has confirmed it to this agent.
	Stored *Stored `json:"stored,omitempty"`
	// Base is the newest full backup that this agent knows.
	Base *Base `json:"base,omitempty"`
	// Waiting is the number of segments that wait for the store.
	Waiting int    `json:"waiting,omitempty"`
	Proofs  Proofs `json:"proofs"`
	// NodeFiles is nil unless the agent stores its node's files.
	NodeFiles *FilesReport `json:"nodeFiles,omitempty"`
	// Heartbeat is nil unless the agent writes, and has one.
	Heartbeat *heartbeat.State `json:"heartbeat,omitempty"`
}

// Stored is a revision in the archive. Age is how long ago it was still etcd's latest.
type Stored struct {
	Revision int64         `json:"revision"`
	Age      time.Duration `json:"age"`
}

// Base is a full backup in the archive.
type Base struct {
	Timeline string        `json:"timeline"`
	Age      time.Duration `json:"age"`
	// Writer is the ID in the base's name, if this agent has written it since it became the writer.
	Writer uint32 `json:"writer,omitempty"`
}

// Outcome is how a proof has ended.
type Outcome string

// The outcomes.
const (
	Passed  Outcome = "passed"
	Failed  Outcome = "failed"  // the archive is damaged, or differs from etcd
	Skipped Outcome = "skipped" // nothing is known: there was no room, the store or etcd didn't answer, or too few of members that differ did
)

// Proof is one test of the archive: its newest state was read back, and its hash was compared with the members'.
type Proof struct {
	Outcome  Outcome       `json:"outcome"`
	Age      time.Duration `json:"age"`
	Revision int64         `json:"revision,omitempty"`
	// Agree and Differ are the members that have the same hash, and another one.
	Agree  []string `json:"agree,omitempty"`
	Differ []string `json:"differ,omitempty"`
	Reason string   `json:"reason,omitempty"` // why it has failed or was skipped
}

// Proofs has the last proof of each outcome. Skipped is nil if another proof has run since.
type Proofs struct {
	Off     bool   `json:"off,omitempty"` // the proof is turned off
	Passed  *Proof `json:"passed,omitempty"`
	Failed  *Proof `json:"failed,omitempty"`
	Skipped *Proof `json:"skipped,omitempty"`
	// History has these too, and the earlier ones. It is kept while the proof is turned off.
	History History `json:"history,omitempty"`
}

// Failing reports whether a proof has failed, and none has passed since.
func (p Proofs) Failing() bool {
	return p.Failed != nil && (p.Passed == nil || p.Failed.Age < p.Passed.Age)
}

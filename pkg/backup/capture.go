package backup

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package follows every change of an etcd cluster, revision by revision.
//
// Revisions are consecutive, and each has at least one event. So nothing is missing if each revision is one above the
// last. The exception is a revision at which etcd was compacted: its events may be shown only in part (see
// follower.begin).
//
// When a connection breaks, the watch starts again at the last captured revision, not after it, and
// its events must be the same as before. This finds a restored cluster, another history or a hole.
// clientv3's own watch resumes one revision later (client/v3 watch.go), where this can't be seen.
//
// No watch asks a member for more than the etcd.Budget: missed changes that may be larger come from a snapshot (see
// follower.connect), and a running watch is read at once (see inbox), or ended (see feed.awaitLag).
//
// Our own memory is bounded by the inbox, one response (see delivery), and the largest revision.

var (
	// ErrFork means that the cluster's history differs from what was captured: it was restored, or
	// it is another cluster.
	ErrFork = errors.New("the cluster's history differs from the captured one")
	// ErrCompacted means that the next changes were compacted before they were captured.
	ErrCompacted = errors.New("the next changes are compacted already")
	// ErrFarBehind means that a watch from so far back could harm the server (etcd issue 22264), and that no snapshot could be read.
	ErrFarBehind = errors.New("the next changes are too many to be watched")
	// ErrEventsWithheld means that etcd sends no events for some revisions, because the user's role
	// doesn't allow reading every key.
	ErrEventsWithheld = hint.New("etcd hides some keys from this user",
		hint.Plain.Say("log in as an etcd user that may read every key: %s", rerun.Set("--etcd-user", rerun.User)))
	// ErrDisagree means that members have different data at the same revision.
	ErrDisagree = hint.New("members hold different data",
		hint.Plain.Say("see which member differs: %s", command.New(command.Cluster, "health", "--check", "H40", "--deep")))
)

// MaxBehind is how many revisions back a watch may start. Starting 4,200 back kept a server busy
// for half a second; 213,000 back raised the p99 latency of its puts from 5 ms to 1.5 s.
const MaxBehind = 10_000

// Point is the last captured revision.
type Point struct {
	Revision segment.Revision
	// Change is the revision's digest without values. If it is zero, nothing is compared.
	Change segment.Digest
	// Cluster is the ID of the etcd cluster; 0 if unknown.
	Cluster etcd.ID
	// Time is when Revision was etcd's latest; zero if unknown.
	Time time.Time
}

// CaptureOptions configures Follow.
type CaptureOptions struct {
	Sources []etcd.Source // each with a Client
	// Every is how often progress is requested when nothing changes, and how often leases and
	// compactions are checked; 0 means 10 s.
	Every time.Duration
	// Timeout is for one call; 0 means 5 s.
	Timeout time.Duration
	// Hashes asks the members for their hash after each compaction.
	Hashes bool
	// Scratch returns the folder for a snapshot, from which changes are read that are too large to be watched, and for changes
	// that wait to be taken. If it is nil, the former are ErrFarBehind.
	Scratch func() (string, error)
	// Growth is tracked by the caller. If it is nil, the capture tracks its own.
	Growth *Growth
	// OnEvent receives what happens; it may be nil, and must not block.
	OnEvent func(CaptureEvent)
	Now     func() time.Time // nil: time.Now
	Logger  *slog.Logger     // nil: silent
}

// CaptureEvent reports a change of the connection, or the result of comparing members' hashes.
type CaptureEvent struct {
	// Connected is the member that is now followed. Lost is why the previous member is no longer followed.
	Connected string
	Lost      error
	// Head is etcd's revision when the watch began.
	Head segment.Revision
	// Missed is set with Connected if the changes of so many revisions are read from a snapshot.
	Missed int64
	// Failing is set with Connected. It has the types that a recording can't read.
	Failing []string
	// Attested is a hash on which Agree of Voters members agree.
	Attested segment.Hash
	Agree    int
	Voters   int
	// Disagree means that members have different data. Warning says which.
	Disagree bool
	Warning  warning.Warning
}

func (o CaptureOptions) withDefaults() CaptureOptions {
	if o.Every <= 0 {
		o.Every = 10 * time.Second
	}
	if o.Timeout <= 0 {
		o.Timeout = 5 * time.Second
	}
	if o.OnEvent == nil {
		o.OnEvent = func(CaptureEvent) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// compactedError is ErrCompacted with the revision at which etcd was compacted.
type compactedError struct{ Floor segment.Revision }

func (e *compactedError) Error() string {
	return fmt.Sprintf("%v: etcd was compacted at revision %d", ErrCompacted, e.Floor)
}

// Is makes errors.Is(e, ErrCompacted) true.
func (e *compactedError) Is(target error) bool { return target == ErrCompacted }

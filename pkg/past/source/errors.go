package source

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var (
	// ErrNoLocation means that an archive is needed, and the Spec has none.
	ErrNoLocation = hint.New("--archive is missing: say where the archive is, in a folder or in object storage",
		hint.Input.Say("run this: %s", rerun.Set("--archive", rerun.Location)))
	// ErrNoScratch means that the Spec names no folder for temporary files, and the user has no cache.
	ErrNoScratch = hint.New("find a folder for scratch files",
		hint.Input.Say("choose a folder with free space: %s", rerun.Set("--scratch-dir", rerun.Dir)))
	// ErrSigned means that it is not known which writer of a signed archive to trust.
	ErrSigned = hint.New("this archive is signed: add --trusted-writer KEY, because somebody else may have written to it",
		hint.Input.Say("%s", hint.PassWriter).
			And("%s", hint.OrReadUnprotected))
	// ErrNoTimes means that a snapshot or a data directory has no Lease of Kubernetes to find a time with.
	ErrNoTimes = hint.New("it has no Kubernetes Lease that shows the time", hint.Input.Choose(waysWithoutTimes))
	// ErrNoChanges means that an archive ends before the moment of a [History].
	ErrNoChanges = hint.New("the archive has no changes after that time", hint.Input.Say("run this: %s", rerun.Without("--since", "--until")))
)

// MomentError means that a text can't be used as a moment.
type MomentError struct {
	Text string
	// SummerTime is set if Text is a time of day that the clocks skip or repeat. It is one way to read it.
	SummerTime time.Time
}

func (e *MomentError) Error() string {
	if !e.SummerTime.IsZero() {
		return fmt.Sprintf("%s is not clear, because summer time starts or ends then: write it with its offset, such as %s", e.Text, e.SummerTime.Format(time.RFC3339))
	}
	return fmt.Sprintf("%q is neither a revision nor an earlier time", e.Text)
}

// UnclearTimeError means that a time has no date, and that the cluster's clock differs from this machine's.
type UnclearTimeError struct {
	Text          string
	Time          time.Time // what Text means by this machine's clock
	Cluster, Here time.Time // what the clocks show
}

func (e *UnclearTimeError) Error() string {
	return fmt.Sprintf("it is not clear when %s was: a clock of the cluster shows %s, and this machine's %s", e.Text, stamp(e.Cluster), stamp(e.Here))
}

// ClocksError is a archive.ClocksError with the archive that it is about.
type ClocksError struct {
	Err         error
	Archive     Archive
	First, Last segment.Revision // the time is one of these revisions
}

func (e *ClocksError) Error() string { return e.Err.Error() }
func (e *ClocksError) Unwrap() error { return e.Err }

// AgentFolderError means that the archive is a folder of the nodes, and not of this machine. Node may be empty.
type AgentFolderError struct{ Folder, Node string }

func (e *AgentFolderError) Error() string {
	if e.Node == "" {
		return fmt.Sprintf("the agent's archive is in the folder %s on a control plane node", e.Folder)
	}
	return fmt.Sprintf("the agent's archive is in the folder %s on node %s", e.Folder, e.Node)
}

// WriterError means that one of Archive.Trusted is not a public key.
type WriterError struct{ Err error }

func (e *WriterError) Error() string { return e.Err.Error() }
func (e *WriterError) Unwrap() error { return e.Err }

// NameError means that no archive can have the name that was found.
type NameError struct{ Err error }

func (e *NameError) Error() string { return e.Err.Error() }
func (e *NameError) Unwrap() error { return e.Err }

// NoArchiveError means that a location has no archive with the given names. It wraps store.ErrNotFound.
type NoArchiveError struct {
	Location string
	Others   []store.ArchiveID
}

func (e *NoArchiveError) Error() string {
	if len(e.Others) == 0 {
		return fmt.Sprintf("there is no archive in %s: %v", command.Quote(e.Location), store.ErrNotFound)
	}
	return fmt.Sprintf("this archive is not in %s: %v", command.Quote(e.Location), store.ErrNotFound)
}

func (e *NoArchiveError) Unwrap() error { return store.ErrNotFound }

// Names lists the archives that the location has.
func (e *NoArchiveError) Names() string { return names(e.Others) }

// SeveralArchivesError means that a location has more than one archive with the given names.
type SeveralArchivesError struct {
	Location      string
	Matching, All []store.ArchiveID
}

func (e *SeveralArchivesError) Error() string {
	return fmt.Sprintf("there are %d archives in %s: %s", len(e.Matching), command.Quote(e.Location), names(e.All))
}

func names(ids []store.ArchiveID) string {
	var list []string
	for _, id := range ids {
		list = append(list, id.String())
	}
	return strings.Join(list, ", ")
}

// NoTimelineError means that an archive doesn't have the named timeline. It wraps store.ErrNotFound.
type NoTimelineError struct {
	Location string
	ID       store.TimelineID
}

func (e *NoTimelineError) Error() string {
	return fmt.Sprintf("archive %s has no timeline %s: %v", command.Quote(e.Location), e.ID, store.ErrNotFound)
}

func (e *NoTimelineError) Unwrap() error { return store.ErrNotFound }

// SeveralTimelinesError means that timelines give different answers, so the user has to name one.
type SeveralTimelinesError struct {
	What    string // was asked for
	Choices []Choice
}

// Choice is a timeline, and what distinguishes it from others.
type Choice struct {
	ID          store.TimelineID
	About       string
	From, To    time.Time
	First, Last segment.Revision
	Keys        int // of its last base
}

func (e *SeveralTimelinesError) Error() string {
	lines := []string{fmt.Sprintf("%d timelines differ in %s:", len(e.Choices), e.What)}
	for _, c := range e.Choices {
		lines = append(lines, fmt.Sprintf("  %s  %s to %s\n    %s\n    revisions %d to %d, %s", c.ID, stamp(c.From), stamp(c.To), c.About, c.First, c.Last, etcd.Count(c.Keys, "key")))
	}
	return strings.Join(lines, "\n")
}

// BetweenTimelinesError means that a time or a revision is after the end of one timeline, and before the next, or in an
// interruption of a recording. It wraps store.ErrNoBase.
type BetweenTimelinesError struct {
	At             time.Time // zero if Revision was asked for
	Revision       int64
	Last           segment.Revision // the last before it
	Until, Resumed time.Time
}

func (e *BetweenTimelinesError) Error() string {
	asked := fmt.Sprintf("revision %d", e.Revision)
	if !e.At.IsZero() {
		asked = stamp(e.At)
	}
	return fmt.Sprintf("%s is not in the archive: etcd or its backup stopped after revision %d at %s, and went on at %s", asked, e.Last, stamp(e.Until), stamp(e.Resumed))
}

func (e *BetweenTimelinesError) Unwrap() error { return store.ErrNoBase }

// DamagedTimelineError means that the user has to name a timeline, because one that may be the newest can't be read.
type DamagedTimelineError struct{ Err error }

func (e *DamagedTimelineError) Error() string { return e.Err.Error() }
func (e *DamagedTimelineError) Unwrap() error { return e.Err }

// LostTimelineError means that a newer timeline has lost its full backups. It wraps store.ErrDamaged.
type LostTimelineError struct{ Lost, Older store.TimelineID }

func (e *LostTimelineError) Error() string {
	return fmt.Sprintf("%v: timeline %s may have the newest state, but has no full backup that can be read", store.ErrDamaged, e.Lost)
}

func (e *LostTimelineError) Unwrap() error { return store.ErrDamaged }

// LostStateError means that an archive once had a newer state than it can restore. It wraps store.ErrDamaged.
type LostStateError struct {
	Trace    store.Trace
	Readable segment.Revision // the newest that can be restored
}

func (e *LostStateError) Error() string {
	return fmt.Sprintf("%v: the newest state can't be restored: %s, but what can be read ends at revision %d", store.ErrDamaged, e.Trace, e.Readable)
}

func (e *LostStateError) Unwrap() error { return store.ErrDamaged }

// NoBaseError means that no timeline has a full backup that can be used. It wraps Damage, or else store.ErrNoBase.
type NoBaseError struct {
	Location string
	Damage   error // nil if there never was one
}

func (e *NoBaseError) Error() string {
	if e.Damage != nil {
		return fmt.Sprintf("archive %s has no full backup that can be used: %v", command.Quote(e.Location), e.Damage)
	}
	return fmt.Sprintf("archive %s has no full backup yet: %v", command.Quote(e.Location), store.ErrNoBase)
}

func (e *NoBaseError) Unwrap() error { return cmp.Or(e.Damage, store.ErrNoBase) }

package backup

import (
	"context"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ArchiveOptions configures TakeBase, Follow and Measure.
type ArchiveOptions struct {
	Archive *store.Archive
	Sources []etcd.Source
	// Recorder is read in place of Sources, unless it is nil. The archive is then a recording, and must be encrypted.
	Recorder *apiserver.Recorder
	// KubeSystemUID is the UID of the namespace kube-system, which identifies a Kubernetes cluster.
	// If it is empty, it is read from etcd, where that is possible. If the archive is that of the main etcd, and
	// etcd has another UID, the error is store.ErrOtherCluster.
	KubeSystemUID string
	// Settings are compared with the archive's record, and added to it.
	Settings store.Settings
	// Every is the time between two bases. With 0 Follow takes none, and the archive must have one
	// already.
	Every time.Duration
	// BaseNow makes Follow take a base before it is due; it may be nil.
	BaseNow <-chan struct{}
	// CheckEvery is how often Follow checks, between two bases, that the last one is still there; 0 means a minute.
	CheckEvery time.Duration
	// Flush is how long after its commit a change is in the archive, provided that the store needs at most a
	// sixth of that time for an upload; 0 means 10 s.
	Flush time.Duration
	// ScratchDir is for temporary files: copies of a base and of its witnesses' snapshots, and a snapshot with missed
	// changes, encrypted with a key that exists only in memory; and changes that wait for the store, encrypted like the
	// archive. SpoolMax limits the size of the latter; 0 means 1 GiB. If the archive is encrypted,
	// they stay for the next writer with this folder.
	ScratchDir string
	SpoolMax   int64
	// Growth is tracked by a caller that waits for its turn to write. If it is nil, Follow tracks its own.
	Growth *Growth
	// MemoryDir is where the writer keeps a copy of the archive's inventory, which outlasts a wipe of the store; "" for none.
	MemoryDir string
	// WaitWhenFull makes Follow stop capturing at SpoolMax, upload what waits once the store is back, and go on with a
	// base. Otherwise it ends with ErrSpoolFull.
	WaitWhenFull bool
	// LastPut limits how long Follow uploads the last changes after its context has ended; 0 means 30 s.
	LastPut time.Duration
	// Rate limits the upload of a base, in bytes per second; 0 means no limit.
	Rate int64
	// Snapshot configures how a base is streamed. Its Path, Overwrite and Recipients are ignored.
	Snapshot Options
	// AfterBase is called after each base, for example to prune; it may be nil. Its error is
	// reported as a Notice.
	AfterBase func(ctx context.Context) error
	// OnNotice receives everything that happens, one notice at a time; it may be nil.
	OnNotice func(Notice)
	Now      func() time.Time // nil: time.Now
	// Random returns the IDs of this writer and of the timelines that it opens.
	Random func() uint32
}

// Notice reports something that happened. Usually one field besides Time is set.
type Notice struct {
	Time    time.Time
	Segment *SegmentNotice
	// Inherited is a segment that an earlier writer had left, and that is now in the archive, perhaps in an older timeline.
	Inherited *SegmentNotice
	Base      *BaseNotice
	Idle      *segment.Progress
	Timeline  *TimelineNotice
	Start     *StartNotice
	Review    *Review // it comes before Start and before Base, and whenever the archive was listed again
	Capture   *CaptureEvent
	Progress  *Event // of a base that is being taken
	Warning   warning.Warning
	Err       error // from the store or from a base; it will be retried
	NoBase    bool  // Err is why a base was not taken
	// BaseGone is set with a Warning if the last base, or a segment after it, was deleted or overwritten. No later change can be restored until the next Base.
	BaseGone bool
	// Waiting is set with the Err of a segment: the number of segments that wait for the store. Captured is their last
	// revision.
	Waiting  int
	Captured segment.Revision
	// OtherWriter is set with Start, Base, Segment and Idle, if a restored copy and its original both write to the
	// archive. It says which of them this is.
	OtherWriter string
	// KeepAll is set with Base if AfterBase must not prune: the base is doubtful, or the cluster is or may be a restored copy.
	KeepAll bool
}

// SegmentNotice reports a segment that was written to the archive.
type SegmentNotice struct {
	Summary segment.Summary
	Writer  segment.WriterID
	Bytes   int64 // size of its body
	Waiting int   // segments still waiting to be uploaded
}

// BaseNotice reports a base that was written to the archive.
type BaseNotice struct {
	Mark     store.Mark        `json:"mark"`
	Info     store.Info        `json:"info"`
	Timeline store.TimelineID  `json:"timeline"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Doubtful bool              `json:"doubtful,omitempty"` // as in Report
}

// StartNotice reports where in the archive Follow starts to capture, or starts again.
type StartNotice struct {
	Timeline store.TimelineID
	// Revision is the last one that can be restored from the timeline, and Until the last time that it was the
	// latest. Both are zero if the timeline has no base yet.
	Revision segment.Revision
	Until    time.Time
	LastBase time.Time
}

// TimelineNotice reports which timeline is written to, and whether it is new.
type TimelineNotice struct {
	Timeline store.Timeline
	Opened   bool
	Until    time.Time // of the newest state that the archive had; zero if it had none
}

func (o ArchiveOptions) withDefaults() ArchiveOptions {
	if o.Flush <= 0 {
		o.Flush = 10 * time.Second
	}
	if o.CheckEvery <= 0 {
		o.CheckEvery = time.Minute
	}
	if o.LastPut <= 0 {
		o.LastPut = 30 * time.Second
	}
	if o.SpoolMax <= 0 {
		o.SpoolMax = 1 << 30
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.OnNotice == nil {
		o.OnNotice = func(Notice) {}
	}
	if o.Rate > 0 && o.Rate < 64<<10 {
		o.Rate = 64 << 10
	}
	return o
}

package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// ErrTooMuch means that the deleted objects are larger than maxBytes.
var ErrTooMuch = hint.New("more than 1 GiB of objects was deleted in that time",
	hint.Plain.Say("bring back one namespace or object at a time: %s", command.New(command.Cluster, "undelete", "namespace/NAME")))

// ErrTooManyChanges means that the values of the creations and changes don't fit into memory.
var ErrTooManyChanges = hint.New("too much was written in that time to keep it in memory",
	hint.Plain.Say("choose a shorter period, or one namespace: %s", rerun.Set("--since", rerun.Moment).Set("--namespace", rerun.Namespace)))

const maxBytes = 1 << 30

// deletion is one deletion of an object.
type deletion struct {
	registry.Object
	key string

	began int64 // the revision that marked the object, or removed it
	gone  int64 // the revision that removed it, or 0
	again int64 // the revision that created its key again, or 0
	whole int64 // the revision to bring back, if that is earlier than the one before began

	// writes are the revisions of its writes in the log. Except for a record of Helm, it has only the last.
	writes []int64
	born   bool // the first write in the log has created it
	size   int  // of the last write's value; 0 if the log has none

	value past.KeyValue                 // before the deletion of its root; without a value for Events and Leases
	meta  *metav1.PartialObjectMetadata // nil if the value is encrypted or missing

	parent       *deletion // the deletion that has caused this one
	also         *deletion // its definition, if the parent is its namespace
	owned        bool      // the parent is not its namespace or its definition
	routine      bool      // Kubernetes or a controller has cleaned it up
	undoMark     string    // see findUndone
	undone       bool      // an undo has deleted it
	older        bool      // it is encrypted, and its last write is skipped
	now          presence
	successor    past.KeyValue // the object that has replaced it
	supersededBy []string      // the keys of the newer records of its Helm release
}

// presence is what an object's key has now.
type presence int

const (
	missing    presence = iota
	going               // the object, which is still being deleted
	back                // the object
	replaced            // another object
	superseded          // for a record of Helm: a later installation of its release
)

// Log has the deletions in the history of a source.
type Log struct {
	// From and To are the oldest and the newest revision that was read.
	From, To int64
	// End is the time of To, by the cluster's clock. It is zero if no Lease shows the time.
	End time.Time
	// Compacted means that the source has forgotten what was before From, or can't send it.
	Compacted bool

	in        Input
	only      string // the only namespace whose objects are read; "" for all
	compared  bool   // what the cluster has lost since To counts as deleted at To+1
	seen      int64  // up to this revision of the cluster, all deletions are known
	ticks     *past.TickLog
	changes   []int64         // the revisions of all changes that were read, in order
	hooks     []int64         // the revisions at which Helm has created a pre-delete hook
	deletions []*deletion     // in the order in which they began
	newer     map[string]bool // the keys whose deletions a log of a later time has
	bytes     int

	// These are set only with Input.Writes.
	readers     []*writeReader          // until the deletions are understood
	writes      []*Write                // in order
	stamps      []stamp                 // in order
	oldestOwned map[types.UID]dependent // by owner
	hasLeases   bool                    // some stamps are renewals of the control plane's Leases
	actions     []*action
}

// Lasting returns the end of a period, for a command that runs later. By then an archive may have the deletions that are now
// after its end, with their real revisions.
func (l *Log) Lasting(until int64) int64 {
	if until > l.To {
		return max(until, l.seen)
	}
	return until
}

// TimeOf returns the time of a revision, to within a few seconds. It is zero if no Lease shows the time.
func (l *Log) TimeOf(revision int64) time.Time {
	if revision < l.in.Recent {
		return time.Time{}
	}
	return l.ticks.TimeOf(revision)
}

// Start returns the revision from which the log is etcd's own history. That is From, unless a watch cache reaches further back.
func (l *Log) Start() int64 { return max(l.From, min(l.in.Recent, l.To)) }

// parse returns the object of a key. It reports false for other keys, and for the namespaces that are not read.
func (l *Log) parse(key string) (registry.Object, bool) {
	o, ok := registry.ParseKey([]byte("/registry/" + strings.TrimPrefix(key, l.in.Prefix)))
	return o, ok && (l.only == "" || cmp.Or(o.Namespace, l.only) == l.only)
}

// IsTransient reports whether the control plane constantly rewrites objects of a type.
func IsTransient(resource string) bool {
	return slices.Contains([]string{"events", "leases", "masterleases", "peerserverleases"}, resource)
}

func transient(o registry.Object) bool { return o.Group == "" && IsTransient(o.Resource) }

// below returns the span of all keys in a folder, which ends with a slash.
func below(folder string) past.Span {
	return past.Span{From: folder, End: strings.TrimSuffix(folder, "/") + "0"} // the character after the slash
}

// isAbsent reports whether the object is gone or going, and nothing has taken its place.
func (d *deletion) isAbsent() bool { return d.now == missing || d.now == going }

// Owned returns the values of the deleted objects that name an owner.
func (l *Log) Owned() (values []past.KeyValue) {
	for _, d := range l.deletions {
		if d.meta != nil && len(d.meta.OwnerReferences) > 0 {
			values = append(values, d.value)
		}
	}
	return values
}

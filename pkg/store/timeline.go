package store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Reason says why a timeline was opened.
type Reason string

// The reasons.
const (
	First Reason = "first" // the archive had none
	Fork  Reason = "fork"  // the cluster's history differs from the parent's
	Gap   Reason = "gap"   // changes after the parent's end were compacted before they were captured

	Unknown Reason = "unknown" // the timeline's first document was lost
)

// Timeline describes an unbroken history. It is stored as timeline.json.
type Timeline struct {
	ID       TimelineID       `json:"id"`
	Opened   time.Time        `json:"opened"`
	Reason   Reason           `json:"reason"`
	Writer   segment.WriterID `json:"writer"`
	Identity Identity         `json:"identity"`
	// Parent is the previous timeline, and After its last captured revision. After a Gap, nothing
	// between After and the first base was captured.
	Parent TimelineID       `json:"parent,omitempty"`
	After  segment.Revision `json:"after,omitempty"`
	// Detail describes the reason in words.
	Detail string `json:"detail,omitempty"`
	// Copied is set if a copy has encrypted the timeline anew.
	Copied CopiedKeys `json:"copied,omitzero"`
	// Damage is ErrDamaged if the document is missing or can't be read. The other fields are then taken from the
	// timeline's name and objects, and Parent is not known.
	Damage error `json:"-"`
}

// Identity is segment.Identity in JSON.
type Identity struct {
	KubeSystemUID string   `json:"kubeSystemUID,omitempty"`
	Cluster       string   `json:"clusterID"`
	Members       []string `json:"memberIDs"`
	// Fingerprint is of the key of the namespace kube-system, which it identifies even if that is encrypted:
	// the revisions of its creation and its last change, and a hash of its value.
	Fingerprint string `json:"fingerprint,omitempty"`
}

// Same reports whether two identities can be those of one cluster. If a namespace is encrypted, its fingerprint stands for the UID.
func (id Identity) Same(other Identity) bool {
	encrypted := (id.KubeSystemUID == "" || other.KubeSystemUID == "") && id.Fingerprint != ""
	return SameCluster(id.Segment(), other.Segment()) == nil || encrypted && id.Fingerprint == other.Fingerprint
}

// completeIdentity takes from the bases what the timeline's document lacks: etcd may have been empty when it was opened.
func (c *Contents) completeIdentity() {
	id := &c.Timeline.Identity
	for _, b := range c.Bases {
		if from := b.Info.Identity; b.Refused == nil && SameCluster(id.Segment(), from.Segment()) == nil {
			id.KubeSystemUID, id.Fingerprint = cmp.Or(id.KubeSystemUID, from.KubeSystemUID), cmp.Or(id.Fingerprint, from.Fingerprint)
		}
	}
}

// OpenTimeline writes a timeline's document.
func (a *Archive) OpenTimeline(ctx context.Context, t Timeline) error {
	return a.putDocument(ctx, t.ID, timelineObject, t, nil)
}

// putDocument writes a new document. If one with the same content exists, it was written by an
// earlier attempt whose answer was lost.
func (a *Archive) putDocument(ctx context.Context, timeline TimelineID, object string, v any, sign func([]byte) []byte) error {
	b, err := encodeDocument(v, sign)
	if err != nil {
		return err
	}
	key := a.key(timeline, object)
	err = a.bucket.put(ctx, key, func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(b))
		return err
	})
	return a.unlessSame(ctx, key, int64(len(b)), int64(len(b)), sha256.Sum256(b), err)
}

func (a *Archive) getDocument(ctx context.Context, timeline TimelineID, object string, v any) (d document, err error) {
	r, err := a.bucket.open(ctx, a.key(timeline, object), -1)
	if err != nil {
		return d, err
	}
	defer func() { err = joinClose(err, r, object) }()
	limit := maxInfo
	if object == prunedObject || strings.HasPrefix(object, editionsFolder) || strings.HasPrefix(object, inventoryFolder) {
		limit = maxPruned
	}
	if d, err = readDocument(r, v, limit); err != nil {
		return d, fmt.Errorf("read %s: %w", a.key(timeline, object), err)
	}
	return d, nil
}

// Timelines returns the archive's timelines in the order in which they were opened; none if the
// archive doesn't exist. For a document that is missing or damaged there is an error, together with
// the list. That timeline is in the list too, with Damage, unless its folder has nothing of a backup.
func (a *Archive) Timelines(ctx context.Context) (list []Timeline, err error) {
	folders, err := a.bucket.folders(ctx, a.id.String()+"/")
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var failed []error
	for _, folder := range folders {
		id, ok := parseTimelineID(folder)
		if !ok {
			continue
		}
		t, cause := a.readTimeline(ctx, id)
		if cause == nil {
			list = append(list, t)
			continue
		}
		if !errors.Is(cause, ErrNotFound) && !errors.Is(cause, ErrDamaged) {
			failed = append(failed, cause)
			break // a store that has stopped answering would take a minute for each timeline
		}
		switch rebuilt, err := a.rebuild(ctx, id, cause); {
		case err != nil:
			failed = append(failed, err)
		case rebuilt != nil:
			list, failed = append(list, *rebuilt), append(failed, rebuilt.Damage)
		case errors.Is(cause, ErrDamaged):
			failed = append(failed, cause)
		}
	}
	slices.SortFunc(list, func(a, b Timeline) int {
		return cmp.Or(a.Opened.Compare(b.Opened), cmp.Compare(a.ID, b.ID))
	})
	return parentsFirst(list), errors.Join(failed...)
}

// parentsFirst moves each timeline before those that continue it, because the clock that dated
// either of them may have been wrong.
func parentsFirst(byTime []Timeline) (list []Timeline) {
	left := map[TimelineID]Timeline{}
	for _, t := range byTime {
		left[t.ID] = t
	}
	var add func(TimelineID)
	add = func(id TimelineID) {
		if t, ok := left[id]; ok {
			delete(left, id) // first, because planted timelines can be each other's parents
			add(t.Parent)
			list = append(list, t)
		}
	}
	for _, t := range byTime {
		add(t.ID)
	}
	return list
}

// OnlyDamaged reports whether an error of Timelines is only about damaged documents, so that all
// other timelines were returned with it.
func OnlyDamaged(err error) bool {
	joined, ok := err.(interface{ Unwrap() []error })
	return ok && !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !errors.Is(err, ErrDamaged) })
}

// Archives returns the IDs of all archives in a bucket.
func Archives(ctx context.Context, bucket *Bucket) (list []ArchiveID, err error) {
	names, err := bucket.folders(ctx, "")
	for _, name := range names {
		if !folderPattern.MatchString(name) {
			continue
		}
		etcds, err := bucket.folders(ctx, name+"/")
		if err != nil {
			return nil, err
		}
		for _, etcd := range etcds {
			if id := (ArchiveID{name, etcd}); id.Validate() == nil {
				list = append(list, id)
			}
		}
	}
	return list, err
}

// NewIdentity converts a segment's identity for a document.
func NewIdentity(id segment.Identity) Identity {
	doc := Identity{KubeSystemUID: id.KubeSystemUID, Cluster: id.Cluster.String()}
	for _, m := range id.Members {
		doc.Members = append(doc.Members, m.String())
	}
	return doc
}

// Segment converts the identity for a segment. Unreadable IDs become 0.
func (id Identity) Segment() segment.Identity {
	parse := func(s string) segment.ID {
		n, err := strconv.ParseUint(s, 16, 64)
		if err != nil {
			return 0
		}
		return segment.ID(n)
	}
	s := segment.Identity{KubeSystemUID: id.KubeSystemUID, Cluster: parse(id.Cluster)}
	for _, m := range id.Members {
		s.Members = append(s.Members, parse(m))
	}
	return s
}

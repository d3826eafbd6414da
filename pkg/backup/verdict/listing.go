package verdict

import (
	"context"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Listing is what an archive's names and records show. It is plain data, so that an agent's report and a recording can have it.
type Listing struct {
	// Damaged counts what is wrong with objects, and Damage is the first of it.
	Damaged int    `json:"damaged,omitempty"`
	Damage  string `json:"damage,omitempty"`
	Faults  int    `json:"faults,omitempty"` // that the last verifications have found
	Cold    int    `json:"cold,omitempty"`   // counts the documents in cold storage, which is no finding
	Lost    Loss   `json:"lost,omitzero"`
	// Lacks are the keys in the archive's record that don't open the newest backups.
	Lacks         []store.KeyID `json:"lacksKeys,omitempty"`
	Dropped       []store.KeyID `json:"droppedKeys,omitempty"` // they open the newest backups, and must not
	UnknownSigner bool          `json:"unknownSigner,omitempty"`
	OtherRecord   bool          `json:"otherRecord,omitempty"` // the record names another cluster
	BadRecords    bool          `json:"badRecords,omitempty"`  // the record or the inventory can't be read
	// Rival and Outlived are the results of [store.Rival].
	Rival    store.TimelineID `json:"rival,omitempty"`
	Outlived bool             `json:"outlived,omitempty"`
	// Doubtful means that the newest state rests on a doubtful base, and that no verification has confirmed it.
	Doubtful bool `json:"doubtful,omitempty"`
	// Unrecorded are the types that could not be read for the newest base of a recording.
	Unrecorded []string `json:"unrecorded,omitempty"`
	// Unread says why the archive could not be listed. The other fields are then from the last listing.
	Unread string `json:"unread,omitempty"`
}

// Loss sums up a [store.Lost].
type Loss struct {
	Bases     int       `json:"fullBackups,omitempty"`
	From      time.Time `json:"from,omitzero"`
	To        time.Time `json:"to,omitzero"`
	Revisions int64     `json:"revisions,omitempty"`
	Nodes     []string  `json:"nodeFiles,omitempty"`
	// Began is set if the bucket has old versions. Before is then the location that reads them.
	Began  time.Time `json:"began,omitzero"`
	Before string    `json:"before,omitempty"`
}

// LossOf sums up what an archive has lost.
func LossOf(a *store.Archive, lost store.Lost) Loss {
	l := Loss{Bases: len(lost.Bases), Revisions: lost.Changes, Nodes: lost.Nodes, Began: lost.Versions.Began}
	if l.Bases > 0 {
		l.From, l.To = lost.Bases[0], lost.Bases[l.Bases-1]
	}
	if !l.Began.IsZero() {
		l.Before = store.WithAsOf(a.Location(), lost.Versions.Before)
	}
	return l
}

// Inspection is what [Inspect] finds.
type Inspection struct {
	Listing
	// Live is the timeline that the backup goes on in; nil if there is no base. Pace says when that was last written, and how often
	// that is due.
	Live *store.Contents
	Pace store.Backup
}

// Inspect returns the facts in the survey of an archive. If the archive has trusted writers, only their backups count as current.
func Inspect(ctx context.Context, a *store.Archive, s *store.Survey) (in Inspection, err error) {
	in.Live, in.Pace, err = Pace(ctx, a, s.Timelines)
	in.Listing = ListingOf(a, s)
	return in, err
}

// ListingOf is [Inspect] for a writer, which knows how current it is.
func ListingOf(a *store.Archive, s *store.Survey) Listing {
	l := Listing{Lost: LossOf(a, s.Lost), BadRecords: s.RecordsAreDamaged()}
	var damage []error
	if s.Unlisted != nil {
		damage = append(damage, s.Unlisted)
	}
	for _, c := range s.Timelines {
		damage, l.Cold = append(damage, s.Damage[c.Timeline.ID]...), l.Cold+len(c.Cold)
		if v := s.Verified[c.Timeline.ID]; v != nil {
			l.Faults += v.Faults
		}
	}
	if len(damage) > 0 {
		l.Damaged, l.Damage = len(damage), damage[0].Error()
	}
	if rival, outlived := store.Rival(s.Timelines); rival != nil {
		l.Rival, l.Outlived = rival.Timeline.ID, outlived
	}
	recorded := func(c *store.Contents) bool { return s.Policy.Cluster.Same(c.Timeline.Identity) }
	l.OtherRecord = s.Policy.Exists() && len(s.Timelines) > 0 && !slices.ContainsFunc(s.Timelines, recorded)
	current := store.Current(s.Timelines)
	if current == nil || l.OtherRecord {
		return l
	}
	l.Lacks, l.UnknownSigner = a.Misfit(s.Policy, current)
	l.Dropped = s.Policy.DroppedIn(current)
	if recorded := current.Bases[len(current.Bases)-1].Info.Recorded; recorded != nil {
		l.Unrecorded = recorded.Failed
	}
	last, _ := current.Latest()
	if chain, err := current.Chain(last); err == nil && chain.Base.Info.Doubtful {
		v := s.Verified[current.Timeline.ID]
		l.Doubtful = v == nil || !v.Deep || v.Last < chain.Base.Info.Last
	}
	return l
}

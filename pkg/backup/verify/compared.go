package verify

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Compared says how much a verdict is worth: what was read, and which checks were made. It doesn't say how they ended.
type Compared struct {
	FullBackups int   `json:"fullBackups"` // 1 for a snapshot
	Segments    int   `json:"segments"`
	Bytes       int64 `json:"bytes"`
	// Checksums means that the data was compared with the checksums that were stored with it.
	Checksums bool `json:"checksums"`
	// Contents means that all data was read in plain text, after it was decrypted if need be.
	Contents bool `json:"contents"`
	// Signatures means that they were compared with the keys of trusted writers.
	Signatures bool `json:"signatures"`
	// Restored means that an archive was restored in a temporary file.
	Restored bool `json:"restored"`
	// Members is the newest hash of the restored data that a quorum of etcd's members had too. It is nil if the newest
	// timeline has none.
	Members *restore.Proof `json:"members,omitempty"`
	// NodeFiles means that a node's keys and manifests were compared with the data.
	NodeFiles bool `json:"nodeFiles"`
}

// Compared says what was compared in all timelines. origin is the archive's.
func (r Result) Compared(origin store.Origin) Compared {
	c := Compared{NodeFiles: r.Rebuild.isCompared()}
	sealed, lacksKey := false, false
	for _, t := range r.Timelines {
		c.FullBackups, c.Segments, c.Bytes = c.FullBackups+t.Bases, c.Segments+t.Segments, c.Bytes+t.Bytes
		sealed, lacksKey = sealed || !t.Opened, lacksKey || t.OtherKey > 0
	}
	c.Checksums = c.FullBackups+c.Segments > 0 && !lacksKey
	c.Contents, c.Signatures = c.Checksums && !sealed, c.Checksums && origin.Proven
	newest, _ := r.Newest()
	if newest.Verification == nil {
		return c
	}
	c.Restored = newest.Deep && c.Contents
	for _, p := range newest.Proofs {
		if p.Proven && (c.Members == nil || p.Revision > c.Members.Revision) {
			c.Members = &p
		}
	}
	return c
}

// isCompared reports whether files were compared with the data. c may be nil.
func (c *Rebuild) isCompared() bool {
	return c != nil && (c.State == RebuildPossible || c.State == RebuildImpossible)
}

// Newest returns the timeline that restores the latest time, and that time. Both are zero if nothing can be restored.
func (r Result) Newest() (newest Timeline, until time.Time) {
	for _, t := range r.Timelines {
		if n := len(t.Spans); n > 0 && t.Spans[n-1].To.After(until) {
			newest, until = t, t.Spans[n-1].To
		}
	}
	return newest, until
}

// HasGaps reports whether some revisions between the oldest and the newest can't be restored. That is no damage if they were
// pruned or never stored.
func (r Result) HasGaps() bool {
	var spans []store.Span
	for _, t := range r.Timelines {
		if len(t.Spans) > 1 {
			return true
		}
		spans = append(spans, t.Spans...)
	}
	slices.SortFunc(spans, func(a, b store.Span) int { return cmp.Compare(a.First, b.First) })
	for i := 1; i < len(spans); i++ {
		if spans[i].First > spans[i-1].Last+1 {
			return true
		}
		spans[i].Last = max(spans[i].Last, spans[i-1].Last)
	}
	return false
}

package source

import (
	"context"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Verification is the result of [Verify].
type Verification struct {
	*restore.Verification
	Indexes int `json:"indexes"`
	// BadIndexes are no Faults: no restore needs an index.
	BadIndexes []segment.IndexProblem `json:"badIndexes,omitempty"`
}

// Verify is restore.Verify, and also compares the timeline's indexes with its segments. An object that is deleted meanwhile
// looks like damage, so it begins again if a job has pruned the timeline.
func Verify(ctx context.Context, a *store.Archive, c *store.Contents, o restore.VerifyOptions) (*Verification, error) {
	for range 5 {
		v, err := verifyOnce(ctx, a, a.SinceProtected(c), o)
		if err != nil || len(v.Faults)+len(v.BadIndexes) == 0 {
			return v, err
		}
		now, err := a.Contents(ctx, c.Timeline)
		if err != nil {
			return nil, err
		}
		var bases []store.Mark
		for _, b := range now.Bases {
			bases = append(bases, b.Mark)
		}
		if gone := c.Without(bases, now.Segments); len(gone.Bases)+len(gone.Segments) == 0 {
			return v, nil
		}
		c = now
	}
	return nil, fmt.Errorf("timeline %s was pruned each time that it was read: verify it while no job deletes old backups", c.Timeline.ID)
}

func verifyOnce(ctx context.Context, a *store.Archive, c *store.Contents, o restore.VerifyOptions) (*Verification, error) {
	files, err := a.Indexes(ctx, c.Timeline)
	if err != nil {
		return nil, err
	}
	audit, searched := segment.NewIndexAudit(files), map[store.Segment]bool{}
	var parts []segment.IndexPart
	for _, s := range c.Cover() {
		searched[s], parts = true, append(parts, segment.IndexPart{Writer: s.Writer, First: s.First, Last: s.Last})
	}
	o.OnSegment = func(s store.Segment, keys segment.IndexPart) (err error) {
		if searched[s] {
			_, err = audit.Check(ctx, keys)
		}
		return err
	}
	v := &Verification{Indexes: len(files)}
	if v.Verification, err = restore.Verify(ctx, a, c, o); err == nil {
		v.BadIndexes, err = audit.Finish(ctx, parts)
	}
	return v, err
}

// Newest reads the newest state of the history in an archive that was opened with s. Its temporary files go into dir.
// The caller closes the result.
func (o *Opened) Newest(ctx context.Context, s Spec, dir string) (*past.Records, error) {
	l, err := archiveReader{s}.lineageOf(ctx, o)
	if err != nil {
		return nil, err
	}
	c, err := l.at(ctx, Moment{})
	if err != nil {
		return nil, err
	}
	plan, err := l.spec.planExactly(ctx, &timeline{l, c}, Moment{})
	if err != nil {
		return nil, err
	}
	return past.OpenArchive(ctx, o.Archive, plan, dir)
}

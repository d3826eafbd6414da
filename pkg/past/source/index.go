package source

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// ErrNoSigner means that the indexes of a signed archive would not be signed, so its readers would ignore them.
var ErrNoSigner = errors.New("the archive is signed, so its index needs a signature too")

// Indexed is what [Index] has done in a timeline.
type Indexed struct {
	Timeline store.TimelineID `json:"timeline"`
	Segments int              `json:"segments"` // all that a search may need
	Added    int              `json:"added"`    // segments that had no index
	Unusable int              `json:"unusable"` // segments that still have none, because they are damaged or not trusted
	Objects  int64            `json:"objects"`
	Bytes    int64            `json:"bytes"`
}

// Index stores indexes for the segments of s.Archive that have none. Encrypted segments get an index that its private
// keys and those of the writer's recipients open. The writer needs a Signer only if the archive is signed. With repair,
// it reads all segments, and also indexes those whose indexes are wrong.
func Index(ctx context.Context, s Spec, writer store.Keys, repair bool) (all []Indexed, err error) {
	s.Archive.Use = Indexing
	opened, err := OpenArchive(ctx, s)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, opened.Close()) }()
	if writer.Signer == nil {
		writer.Signer = opened.signer
	}
	timelines, damage, err := opened.List(ctx, s.Archive.Timeline)
	if err != nil {
		return nil, err
	}
	for _, t := range timelines {
		c, err := opened.Contents(ctx, t)
		if err != nil {
			return all, err
		}
		c = opened.SinceProtected(c)
		for _, cause := range c.Damaged {
			s.warn(warning.Advisory(warning.Detour, "left out: %v", cause))
		}
		if writer.Signer == nil && slices.ContainsFunc(c.Bases, func(b store.Base) bool { return b.Signed }) {
			return all, ErrNoSigner
		}
		a, err := opened.ForIndex(slices.ContainsFunc(c.Segments, func(s store.Segment) bool { return s.Sealed }), writer)
		if err != nil {
			return all, err
		}
		genuine, err := opened.WithoutPlanted(ctx, c) // as a search does
		if err != nil {
			return all, err
		}
		done, err := s.indexTimeline(ctx, a, genuine, repair)
		if err != nil {
			return all, err
		}
		skipped := len(c.Segments) - len(genuine.Segments)
		done.Segments, done.Unusable = done.Segments+skipped, done.Unusable+skipped
		all = append(all, done)
	}
	return all, damage
}

func (s Spec) indexTimeline(ctx context.Context, a *store.Archive, c *store.Contents, repair bool) (done Indexed, err error) {
	segments := c.Cover()
	done = Indexed{Timeline: c.Timeline.ID, Segments: len(segments)}
	var files []segment.IndexFile
	if !repair {
		segments = a.Unindexed(ctx, c.Timeline, segments)
	} else if files, err = a.Indexes(ctx, c.Timeline); err != nil {
		return done, err
	}
	audit := segment.NewIndexAudit(files)
	if len(segments) > 0 {
		s.step("reading %s of timeline %s", etcd.Count(len(segments), "segment"), c.Timeline.ID)
	}
	indexer := a.NewIndexer(c.Timeline.ID, c.Timeline.Identity.Segment())
	read := func(ctx context.Context, one store.Segment) (segment.IndexPart, error) {
		part, err := keysOf(ctx, a, c.Timeline, one)
		if errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrOrigin) || errors.Is(err, store.ErrNotFound) || errors.Is(err, store.ErrOtherCluster) {
			return segment.IndexPart{}, nil
		}
		return part, err
	}
	for part, err := range store.ReadAhead(ctx, segments, read, func(segment.IndexPart) {}) {
		good := false
		if err == nil && part.Last > 0 {
			good, err = audit.Check(ctx, part)
		}
		switch {
		case err != nil, good:
		case part.Last == 0:
			done.Unusable++
		default:
			done.Added++
			err = indexer.Add(ctx, part)
		}
		if err != nil {
			return done, err
		}
	}
	err = indexer.Flush(ctx)
	done.Objects, done.Bytes = indexer.Objects, indexer.Bytes
	return done, err
}

// keysOf returns the keys that a segment changes.
func keysOf(ctx context.Context, a *store.Archive, t store.Timeline, s store.Segment) (part segment.IndexPart, err error) {
	r, err := a.OpenSegment(ctx, t.ID, s)
	if err != nil {
		return part, err
	}
	defer r.Close() //nolint:errcheck // only read
	part.Writer = s.Writer
	for err = store.SameCluster(t.Identity.Segment(), r.Envelope.Identity); err == nil; {
		var record segment.Record
		record, err = r.Next()
		if change, ok := record.(segment.Change); ok {
			part.Add(change)
		}
	}
	if errors.Is(err, io.EOF) {
		return part, nil
	}
	return part, err
}

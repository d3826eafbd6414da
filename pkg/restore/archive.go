package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// FetchBase writes a base of an archive into an empty file, and verifies it. If the size in the base's .info exceeds
// the free space, it returns ErrNoSpace and writes nothing.
func FetchBase(ctx context.Context, a *store.Archive, timeline store.TimelineID, b store.Base, file *os.File) (*snapshot.File, error) {
	var s *snapshot.File
	err := fetchBase(ctx, a, timeline, b, file, func(ctx context.Context) (err error) {
		s, err = snapshot.OpenFile(ctx, file, b.Info.SHA256)
		if err != nil { // the store compares the sha256
			return fmt.Errorf("read base of revision %d: %w", b.Revision, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// fetchBase is [store.Archive.FetchBase] with the checks of the free space and of the base's revision.
func fetchBase(ctx context.Context, a *store.Archive, timeline store.TimelineID, b store.Base, file *os.File, examine func(context.Context) error) error {
	if err := CheckBaseSpace(b, filepath.Dir(file.Name())); err != nil {
		return err
	}
	return a.FetchBase(ctx, timeline, b, file, func(ctx context.Context) error {
		d, err := snapshot.OpenDatabase(ctx, file, b.Info.Size)
		if err != nil {
			_, exact := snapshot.OpenFile(ctx, file, b.Info.SHA256) // it says what the file is instead
			err = cmp.Or(exact, err)
		} else if segment.Revision(d.Revision) != b.Info.Last {
			err = fmt.Errorf("%w: it ends at revision %d, but its .info file says %d", store.ErrDamaged, d.Revision, b.Info.Last)
		}
		if err != nil {
			return fmt.Errorf("read base of revision %d: %w", b.Revision, err)
		}
		return examine(ctx)
	})
}

// CheckBaseSpace returns ErrNoSpace if the size in a base's .info exceeds the free space in dir.
func CheckBaseSpace(b store.Base, dir string) error {
	return checkFree(ErrNoScratchSpace, fmt.Sprintf("base of revision %d", b.Revision), b.Info.Size, dir)
}

// CheckFree returns ErrNoSpace if dir has less than size bytes free.
func CheckFree(what string, size int64, dir string) error {
	return checkFree(ErrNoSpace, what, size, dir)
}

func checkFree(full error, what string, size int64, dir string) error {
	free, _, err := freeSpace(dir)
	if err != nil {
		return fmt.Errorf("look for free space in %s: %w", dir, err)
	}
	if size > free {
		return fmt.Errorf("%w: %s needs %d MiB in %s, which has %d MiB", full, what, size>>20, dir, free>>20)
	}
	return nil
}

// Reading reads the records of several segments in order.
type Reading struct {
	ctx      context.Context
	archive  *store.Archive
	timeline store.TimelineID
	segments []store.Segment // the segments still to read
	open     func() (*store.SegmentReader, error, bool)
	stop     func() // stops opening segments

	redundant []store.Segment // compared only by their envelopes, ascending by last revision

	current *store.SegmentReader
	before  *segment.Envelope // of the previous segment
	last    segment.Revision  // last revision that Next has returned
	overlap overlap           // changes that the next segment has too
}

// ReadSegments returns a Reading of segments in order. They may overlap: if they differ there, Next
// returns ErrFork. The caller must close the Reading.
func ReadSegments(ctx context.Context, a *store.Archive, timeline store.TimelineID, segments []store.Segment) *Reading {
	r := &Reading{ctx: ctx, archive: a, timeline: timeline, segments: segments, overlap: overlap{}}
	open := func(ctx context.Context, s store.Segment) (*store.SegmentReader, error) {
		return a.OpenSegment(ctx, timeline, s)
	}
	r.open, r.stop = iter.Pull2(store.ReadAhead(ctx, segments, open, func(s *store.SegmentReader) { _ = s.Close() }))
	return r
}

// ReadChain is ReadSegments for the segments of a chain. It also compares the segments that the
// chain doesn't need, but only by their envelopes: by the last revision, without values. Verify
// compares everything.
func ReadChain(ctx context.Context, a *store.Archive, timeline store.TimelineID, chain store.Chain) *Reading {
	r := ReadSegments(ctx, a, timeline, chain.Segments)
	r.redundant = chain.Redundant
	return r
}

// Next returns the next record, or io.EOF. It can be used as Changes.
func (r *Reading) Next() (segment.Record, error) {
	for {
		if r.current == nil {
			if len(r.segments) == 0 {
				return nil, io.EOF
			}
			if err := r.next(); err != nil {
				return nil, err
			}
		}
		record, err := r.current.Next()
		if errors.Is(err, io.EOF) {
			if err := r.end(); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		again, err := r.returned(record)
		if err != nil || !again {
			return record, err
		}
	}
}

// next advances to the next segment.
func (r *Reading) next() error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	name := r.segments[0].String()
	r.overlap.forget(r.segments[0].First)
	r.segments = r.segments[1:]
	current, err, _ := r.open()
	if err != nil {
		return err
	}
	r.current = current
	if err := checkPredecessor(r.before, current.Envelope); err != nil {
		return fmt.Errorf("read %s: %w", name, errors.Join(err, r.end()))
	}
	r.before = current.Envelope
	return nil
}

// end ends the current segment.
func (r *Reading) end() error {
	if r.current == nil {
		return nil
	}
	err := r.current.Close()
	r.current = nil
	return err
}

// checkPredecessor returns an error if two successive segments of one writer don't belong together:
// the later one names the envelope of the earlier.
func checkPredecessor(before, e *segment.Envelope) error {
	if before == nil || e.Before.IsZero() || before.Writer != e.Writer || before.Summary.Last+1 != e.Summary.First {
		return nil
	}
	if before.Digest() != e.Before {
		return fmt.Errorf("%w: its writer had another segment before it", store.ErrDamaged)
	}
	return nil
}

// returned reports whether Next has already returned a record, from an earlier segment.
func (r *Reading) returned(record segment.Record) (again bool, err error) {
	switch v := record.(type) {
	case segment.Change:
		if v.Revision <= r.last {
			return true, r.overlap.compare(v)
		}
		r.last = v.Revision
		if len(r.segments) > 0 && v.Revision >= r.segments[0].First {
			r.overlap.keep(v)
		}
		return false, r.compareRedundant(v)
	case segment.Progress:
		return v.Revision < r.last, nil
	}
	return false, nil
}

// compareRedundant compares a change with the redundant segments that end with it. A segment that
// can't be read or is not from a trusted writer is ignored: it isn't needed, and must not be able
// to prevent a restore.
func (r *Reading) compareRedundant(c segment.Change) error {
	for ; len(r.redundant) > 0 && r.redundant[0].Last <= c.Revision; r.redundant = r.redundant[1:] {
		if r.redundant[0].Last < c.Revision {
			continue
		}
		e, err := r.archive.Envelope(r.ctx, r.timeline, r.redundant[0])
		switch {
		case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrNotFound), errors.Is(err, segment.ErrVersion), errors.Is(err, store.ErrOrigin):
		case err != nil:
			return err
		case e.Summary.LastChange != c.DigestWithoutValues():
			return fmt.Errorf("read %s: %w", r.redundant[0], differ(c.Revision))
		}
	}
	return nil
}

// overlap holds the digests of changes that a later segment has too.
type overlap map[segment.Revision]segment.Digest

// keep remembers a change, unless an earlier segment had it.
func (o overlap) keep(c segment.Change) {
	if _, there := o[c.Revision]; !there {
		o[c.Revision] = c.Digest()
	}
}

// compare returns ErrFork if a change differs from the remembered one.
func (o overlap) compare(c segment.Change) error {
	if digest, there := o[c.Revision]; there && digest != c.Digest() {
		return differ(c.Revision)
	}
	return nil
}

// forget removes the revisions before the given revision.
func (o overlap) forget(before segment.Revision) {
	maps.DeleteFunc(o, func(r segment.Revision, _ segment.Digest) bool { return r < before })
}

func differ(revision segment.Revision) error {
	return fmt.Errorf("%w: two writers have different events of revision %d", ErrFork, revision)
}

// Close closes the current segment.
func (r *Reading) Close() error {
	err := r.end()
	r.stop()
	return err
}

// ArchivePlan says what a restore reads from an archive.
type ArchivePlan struct {
	Timeline store.Timeline
	Revision segment.Revision
	Chain    store.Chain
	// Rest are the segments after Revision: what a restore undoes.
	Rest []store.Segment
	// Newest is the last revision of the timeline that can be restored, and NewestTime is the last time it was still
	// the current revision.
	Newest     segment.Revision
	NewestTime time.Time
	Bytes      int64 // size of what will be read
}

// chainTo returns the base and the segments that lead to a revision. It avoids refused or damaged
// ones if others lead there too. Otherwise anyone who can write to the bucket could prevent every
// restore, with one segment whose name covers all others. read caches the segments whose envelopes
// are already checked.
func chainTo(ctx context.Context, a *store.Archive, c *store.Contents, revision segment.Revision, read map[store.Segment]bool) (store.Chain, error) {
	chain, err := c.Chain(revision)
	if err != nil {
		return chain, err
	}
	covering := &store.Contents{Timeline: c.Timeline, Segments: slices.DeleteFunc(slices.Clone(chain.Segments), func(s store.Segment) bool {
		i := sort.Search(len(chain.Redundant), func(i int) bool { return chain.Redundant[i].Last >= s.First })
		return !covers(s, chain.Redundant[i:])
	})}
	if _, _, err := a.RealSegments(ctx, covering, read); err != nil {
		return chain, err
	}
	bad := slices.DeleteFunc(covering.Segments, func(s store.Segment) bool { return read[s] })
	var refused []store.Mark
	if chain.Base.Refused != nil {
		refused = []store.Mark{chain.Base.Mark}
	} else if len(c.Bases) > 1 { // other errors come again when the base is read
		if err := a.ProbeBase(ctx, c.Timeline.ID, chain.Base); errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNotFound) {
			refused = []store.Mark{chain.Base.Mark}
		}
	}
	if len(bad)+len(refused) > 0 {
		if other, err := chainTo(ctx, a, c.Without(refused, bad), revision, read); err == nil {
			return other, nil
		}
	}
	return chain, chain.Base.Refused
}

// covers reports whether s contains all revisions of one of others, which ascend by last revision.
func covers(s store.Segment, others []store.Segment) bool {
	for _, o := range others {
		if o.Last > s.Last {
			break
		}
		if s.First <= o.First {
			return true
		}
	}
	return false
}

// PlanArchive finds what to read to restore a moment. Errors are store.ErrNoBase, store.ErrGap,
// store.ErrOrigin, ErrClocks and the store's.
func PlanArchive(ctx context.Context, a *store.Archive, c *store.Contents, t When) (*ArchivePlan, error) {
	p := &ArchivePlan{Timeline: c.Timeline}
	p.Newest, p.NewestTime = c.Latest()
	var err error
	switch {
	case p.Newest == 0:
		return nil, fmt.Errorf("%w: timeline %s has no full backup", store.ErrNoBase, c.Timeline.ID)
	case t.Latest:
		p.Revision = p.Newest
	case t.Revision > 0:
		p.Revision = t.Revision
	default:
		p.Revision, err = revisionAt(ctx, a, c, t)
	}
	if err != nil {
		return nil, err
	}
	if p.Chain, err = chainTo(ctx, a, c, p.Revision, map[store.Segment]bool{}); err != nil {
		return nil, err
	}
	p.Rest = c.From(p.Revision + 1)
	p.Bytes = p.Chain.Base.Info.StoredSize
	for _, s := range p.Chain.Segments {
		p.Bytes += s.Size
	}
	return p, nil
}

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// Contents lists the objects of a timeline, from their names and documents.
type Contents struct {
	Timeline Timeline
	Bases    []Base    // ascending by revision, then time
	Segments []Segment // ascending by first revision, the longest first
	Idle     []Mark    // ascending by time
	// Unsigned are the idle notes if only trusted writers' objects are read. They are not used,
	// because they have no signature, and retention deletes them.
	Unsigned []Mark
	Pruned   []Hole // ascending
	// Uncommitted are the data of bases without an .info: an upload is still running, or was
	// interrupted.
	Uncommitted []string
	// UncommittedMarks are the marks of Uncommitted, in the same order.
	UncommittedMarks []Mark
	// Damaged are the errors of objects that can't be used.
	Damaged []error
	// Cold are the errors of the documents that are in cold storage.
	Cold []error
	// Unrecognized are names that no version of the format defines.
	Unrecognized []string
	Bytes        int64 // size of all objects

	broken    []Mark    // of the bases among Damaged and Cold
	coldBases []Mark    // those of broken whose .info is only in cold storage
	cut       []Segment // the segments among Damaged
	// doubted are segments that a Pruner has taken out of Segments, because somebody else may have added them.
	doubted   []Segment
	temporary []stored // files of uploads to a folder that have not finished
	inFolder  bool     // so the times of its objects may come from a writer's clock
	lastPut   struct { // the segment that was stored last
		Segment
		at time.Time
	}
	uploads     []storedAt // of Segments, in no order
	wasVerified bool       // it has a verified.json
	// successors has, for each time that a person has named its etcd as the successor of its original, the end of that original.
	successors []time.Time
	keepUntil  time.Time // as in Policy; set by a Pruner
	// openedAt and writtenAt are when the store received timeline.json, and the last segment or idle note.
	openedAt, writtenAt time.Time

	infoBytes     map[Mark]int64 // sizes of the .info files
	documentBytes int64          // size of the other documents
	runs          []run          // of Segments; computed by joined
}

// storedAt is the store's time of a segment, in milliseconds.
type storedAt struct {
	segmentEnd
	at int64
}

// segmentEnd identifies a segment in its timeline. Two writers may each have one that ends at the same revision.
type segmentEnd struct {
	last   segment.Revision
	writer segment.WriterID
}

// storedAfter returns the segments in some ranges that the store dates after their range, ascending.
func (c *Contents) storedAfter(ranges []Hole) []Segment {
	rewritten := map[segmentEnd]bool{}
	for _, u := range c.uploads {
		for _, h := range ranges {
			if h.First <= u.last && u.last <= h.Last && u.at > h.At.UnixMilli() {
				rewritten[u.segmentEnd] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Segments), func(s Segment) bool { return !rewritten[segmentEnd{s.Last, s.Writer}] })
}

// unreadable notes why a document can't be used.
func (c *Contents) unreadable(err error) {
	if errors.Is(err, ErrCold) {
		c.Cold = append(c.Cold, err)
	} else {
		c.Damaged = append(c.Damaged, err)
	}
}

// Hole is a range of revisions that retention has deleted, so they are not reported as lost.
type Hole struct {
	First segment.Revision `json:"first"`
	Last  segment.Revision `json:"last"`
	At    time.Time        `json:"at"`
}

// minSegment is the size of the smallest envelope (docs/archive-format.md). A power failure may
// leave a file without its contents; such an object counts as missing.
const minSegment = 212 + 8 + 1 + 32

// maxInfo limits the size of an .info, because all of a timeline's .info files are kept in memory. With 255 members one
// is about 5 KiB.
const maxInfo = 64 << 10

// Contents lists the objects of a timeline. A base with a damaged .info is listed in Damaged; the
// error is that of the store.
func (a *Archive) Contents(ctx context.Context, t Timeline) (*Contents, error) {
	objects, err := a.bucket.timelineObjects(ctx, a.key(t.ID, ""))
	if err != nil {
		return nil, err
	}
	c := &Contents{Timeline: t, Segments: make([]Segment, 0, len(objects)), inFolder: a.bucket.dir != "", infoBytes: map[Mark]int64{}}
	if t.Damage != nil {
		c.unreadable(t.Damage)
	}
	data, infos := map[string]stored{}, []Mark{}
	for _, o := range objects {
		c.Bytes += o.size
		if mark, ok := c.sort(o, data); ok {
			infos, c.infoBytes[mark] = append(infos, mark), o.size
		}
	}
	if err := a.readInfos(ctx, c, data, infos); err != nil {
		return nil, err
	}
	for name := range data {
		m, _ := parseData(name) // sort has checked the name
		c.Uncommitted, c.UncommittedMarks = append(c.Uncommitted, name), append(c.UncommittedMarks, m)
	}
	if err := a.readPruned(ctx, c, objects); err != nil {
		return nil, err
	}
	if a.requiresSignature() && a.keys.Trust == Named {
		c.Unsigned, c.Idle = c.Idle, nil // idle notes have no signature
	}
	c.order()
	c.completeIdentity()
	return c, nil
}

// sort adds an object to the list that it belongs to. For an .info it returns the mark.
func (c *Contents) sort(o stored, data map[string]stored) (Mark, bool) {
	if s, ok := parseSegment(o); ok && o.size < minSegment {
		c.Damaged = append(c.Damaged, fmt.Errorf("read %s: %w", o.name, damaged("it has %d bytes, and is cut", o.size)))
		c.cut = append(c.cut, s)
		return Mark{}, false
	} else if ok {
		c.Segments, c.writtenAt = append(c.Segments, s), later(c.writtenAt, o.at)
		c.uploads = append(c.uploads, storedAt{segmentEnd{s.Last, s.Writer}, o.at.UnixMilli()})
		if o.at.After(c.lastPut.at) {
			c.lastPut.Segment, c.lastPut.at = s, o.at
		}
		return Mark{}, false
	}
	if m, ok := parseMark(idlePattern, o.name); ok {
		c.Idle, c.writtenAt = append(c.Idle, m), later(c.writtenAt, o.at)
		return Mark{}, false
	}
	if name, ok := strings.CutSuffix(o.name, infoSuffix); ok {
		if m, ok := parseMark(basePattern, name); ok {
			return m, true
		}
	}
	if _, ok := parseData(o.name); ok {
		data[o.name] = o
		return Mark{}, false
	}
	switch o.name {
	case timelineObject:
		c.openedAt = o.at
	case verifiedObject:
		c.wasVerified = true
	}
	if end, err := time.Parse(successorPrefix+segment.TimeLayout, o.name); err == nil {
		c.successors = append(c.successors, end)
		return Mark{}, false
	}
	if o.name == timelineObject || o.name == prunedObject || o.name == verifiedObject {
		c.documentBytes += min(o.size, maxInfo) // a planted one must not fill the archive
		return Mark{}, false
	}
	c.Unrecognized = append(c.Unrecognized, o.name)
	if temporaryPattern.MatchString(o.name) {
		c.temporary = append(c.temporary, o)
	}
	return Mark{}, false
}

// parseData parses the name of a base's data.
func parseData(name string) (Mark, bool) {
	plain, ok := strings.CutSuffix(strings.TrimSuffix(name, ageSuffix), baseSuffix)
	if !ok {
		return Mark{}, false
	}
	return parseMark(basePattern, plain)
}

// dataOf finds the data of a base, encrypted or not. If both exist, someone has planted one of them. That must not hide
// the base, or make its real data look unused. So the size decides, or else the content, regardless of who signed it.
func (a *Archive) dataOf(ctx context.Context, timeline TimelineID, b Base, data map[string]stored) (_ stored, there bool, err error) {
	plain, isPlain := data[a.baseObject(b.Mark, false)]
	sealed, isSealed := data[a.baseObject(b.Mark, true)]
	switch {
	case !isSealed:
		return plain, isPlain, nil
	case !isPlain || plain.size != b.Info.StoredSize:
		return sealed, true, nil
	case sealed.size != b.Info.StoredSize:
		return plain, true, nil
	}
	b.Refused = nil
	err = a.CheckStored(ctx, timeline, b) // b.Sealed is false here, so this checks the plain object
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrNotFound) {
		return sealed, true, nil
	}
	if err != nil {
		return plain, true, err
	}
	const ageHeader = "age-encryption.org/"
	r, err := a.bucket.open(ctx, a.key(timeline, plain.name), int64(len(ageHeader)))
	if err != nil {
		return plain, true, err
	}
	defer r.Close() //nolint:errcheck // only read
	header, err := io.ReadAll(r)
	if string(header) == ageHeader { // it is a copy of the encrypted one
		return sealed, true, nil
	}
	return plain, true, err
}

func (a *Archive) readInfos(ctx context.Context, c *Contents, data map[string]stored, infos []Mark) error {
	type result struct {
		Base
		err error
	}
	read := func(ctx context.Context, m Mark) (result, error) {
		b, err := a.readInfo(ctx, c.Timeline.ID, m)
		return result{b, err}, nil
	}
	for one, err := range askAhead(ctx, infos, read) {
		if err != nil {
			return err
		}
		m, b, err := one.Mark, one.Base, one.err
		var o stored
		var there bool
		if err == nil {
			o, there, err = a.dataOf(ctx, c.Timeline.ID, b, data)
		}
		switch {
		case errors.Is(err, ErrCold):
			c.Cold, c.coldBases = append(c.Cold, err), append(c.coldBases, m)
		case errors.Is(err, ErrDamaged):
			c.Damaged = append(c.Damaged, err)
		case errors.Is(err, ErrNotFound): // pruned since the listing
		case err != nil:
			return err
		case !there:
			c.Damaged = append(c.Damaged, fmt.Errorf("base of revision %d: %w", m.Revision, damaged("its data is missing, and its .info is there")))
		case o.size != b.Info.StoredSize:
			c.Damaged = append(c.Damaged, fmt.Errorf("read %s: %w", o.name, damaged("it has %d bytes, and should have %d", o.size, b.Info.StoredSize)))
		default:
			b.Stored = o.at
			b.Sealed = strings.HasSuffix(o.name, ageSuffix)
			if a.keys.refusesPlain(b.Sealed) {
				b.Refused = fmt.Errorf("read %s: %w", a.key(c.Timeline.ID, o.name), ErrPlain)
			}
			c.Bases = append(c.Bases, b)
			delete(data, o.name)
			continue
		}
		if !errors.Is(err, ErrNotFound) {
			c.broken = append(c.broken, m)
		}
		delete(data, a.baseObject(m, false)) // it is unknown which one belongs to the base
		delete(data, a.baseObject(m, true))
	}
	return nil
}

func (a *Archive) readPruned(ctx context.Context, c *Contents, objects []stored) error {
	if !slices.ContainsFunc(objects, func(o stored) bool { return o.name == prunedObject }) {
		return nil
	}
	_, err := a.getDocument(ctx, c.Timeline.ID, prunedObject, &c.Pruned)
	if err == nil {
		var later []Hole
		if later, _, err = newestEdition[[]Hole](ctx, record{a, c.Timeline.ID, prunedObject}); err == nil && len(later) > 0 {
			c.Pruned = mergeHoles(append(c.Pruned, later...))
		}
	}
	if errors.Is(err, ErrDamaged) {
		c.unreadable(err)
		return nil
	}
	if errors.Is(err, ErrNotFound) { // deleted since the listing
		return nil
	}
	return err
}

// Without returns the contents without some bases and segments.
func (c *Contents) Without(bases []Mark, segments []Segment) *Contents {
	rest := *c
	rest.runs = nil
	rest.Bases = slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool { return slices.Contains(bases, b.Mark) })
	gone := make(map[Segment]bool, len(segments))
	for _, s := range segments {
		gone[s] = true
	}
	rest.Segments = slices.DeleteFunc(slices.Clone(c.Segments), func(s Segment) bool { return gone[s] })
	return &rest
}

func (c *Contents) order() {
	slices.SortFunc(c.Bases, func(a, b Base) int {
		return cmp.Or(cmp.Compare(a.Info.Last, b.Info.Last), a.Time.Compare(b.Time), cmp.Compare(a.Writer, b.Writer))
	})
	sortSegments(c.Segments)
	slices.SortFunc(c.Idle, func(a, b Mark) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Revision, b.Revision)) })
	slices.SortFunc(c.Pruned, func(a, b Hole) int { return cmp.Compare(a.First, b.First) })
	slices.Sort(c.Unrecognized)
}

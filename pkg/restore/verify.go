package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"iter"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/durable"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// Fault is an error in an archive.
type Fault struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

// Verification is the result of Verify.
type Verification struct {
	Timeline store.TimelineID `json:"timeline"`
	Opened   bool             `json:"opened"` // everything was decrypted and read
	Bases    int              `json:"bases"`
	Segments int              `json:"segments"`
	Changes  int64            `json:"revisions"`
	Bytes    int64            `json:"bytes"`
	// Spans are the revisions that can be restored from undamaged objects.
	Spans  []store.Span `json:"spans"`
	Faults []Fault      `json:"faults,omitempty"`
	// Proofs are the results of a deep verification, one per hash that could be compared.
	Proofs []Proof `json:"proofs,omitempty"`
	Deep   bool    `json:"deep"`
	// Origin says whether a trusted writer signed everything; not set if there are faults.
	Origin store.Origin `json:"origin"`
	// OtherKey is how many of the faults are objects that none of the private keys opens.
	OtherKey int `json:"otherKey,omitempty"`
	// Cold counts the objects that were not read, because they are in cold storage. They are no faults.
	Cold int `json:"cold,omitempty"`
}

func (v *Verification) fault(object string, err error) {
	if errors.Is(err, store.ErrCold) {
		v.Cold++
		return
	}
	v.Faults = append(v.Faults, Fault{object, err.Error()})
	if errors.Is(err, store.ErrSealed) {
		v.OtherKey++
	}
}

// VerifyOptions configures Verify.
type VerifyOptions struct {
	// Sealed checks only what can be checked without the key to decrypt.
	Sealed bool
	// Deep also restores each unbroken run of revisions in ScratchDir, and compares every hash of
	// the source.
	Deep       bool
	ScratchDir string
	OnStep     func(string) // may be nil
	// OnSegment gets the keys of each segment that was read, in order. It may be nil.
	OnSegment func(store.Segment, segment.IndexPart) error
}

// Verify reads all objects of a timeline. What is damaged is listed in Faults; the error is that of
// the store or of ctx.
func Verify(ctx context.Context, a *store.Archive, c *store.Contents, o VerifyOptions) (*Verification, error) {
	if o.OnStep == nil {
		o.OnStep = func(string) {}
	}
	v := &verifier{archive: a, contents: c, options: o, versions: newKeyVersions(), overlap: archive.Overlap{}}
	v.out = &Verification{Timeline: c.Timeline.ID, Opened: !o.Sealed, Deep: o.Deep, Spans: c.Spans(), Bytes: c.Bytes}
	for _, err := range slices.Concat(c.Damaged, c.Cold) {
		v.out.fault(string(c.Timeline.ID), err)
	}
	for _, s := range c.Stranded() {
		v.out.fault(s.String(), fmt.Errorf("%w: segments before it are missing", store.ErrGap))
	}
	if trace, ok := c.Beyond(); ok && trace.Lost && v.out.unusable() == 0 {
		v.out.fault(trace.Object, fmt.Errorf("%w: the changes up to revision %d are missing", store.ErrGap, trace.Revision))
	}
	for _, step := range []func(context.Context) error{v.bases, v.segments, v.dropFaulty, v.deep} {
		if err := step(ctx); err != nil {
			return v.out, err
		}
	}
	if len(v.out.Faults) == 0 {
		v.out.Origin = a.Origin()
	}
	return v.out, nil
}

// unusable counts the objects that can't be restored from.
func (v *Verification) unusable() int { return len(v.Faults) + v.Cold }

type verifier struct {
	archive  *store.Archive
	contents *store.Contents
	options  VerifyOptions
	out      *Verification
	versions *keyVersions
	overlap  archive.Overlap // changes that later segments have too
	// badBases and badSegments are those with a fault.
	badBases    []store.Mark
	badSegments []store.Segment
}

// dropFaulty removes faulty objects from the contents.
func (v *verifier) dropFaulty(context.Context) error {
	v.contents = v.contents.Without(v.badBases, v.badSegments)
	v.out.Spans = v.contents.Spans()
	return nil
}

// judge records damage as a fault, and returns all other errors.
func (v *verifier) judge(object string, err error) error {
	if !isFault(err) {
		return err
	}
	v.out.fault(object, err)
	return nil
}

// isFault reports whether an error is about the archive's contents, and not about the way to them.
func isFault(err error) bool {
	faults := []error{
		store.ErrDamaged, store.ErrOrigin, store.ErrNotFound, store.ErrSealed, segment.ErrVersion,
		snapshot.ErrDamaged, snapshot.ErrNotSnapshot, archive.ErrFork, ErrGap, ErrHash, ErrNotCaptured,
	}
	return slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}

func (v *verifier) bases(ctx context.Context) error {
	type checked struct{ err error } // it doesn't end the reading
	check := func(ctx context.Context, b store.Base) (checked, error) { return checked{v.base(ctx, b)}, nil }
	next, stop := iter.Pull2(store.ReadAhead(ctx, v.contents.Bases, check, func(checked) {}))
	defer stop()
	for _, b := range v.contents.Bases {
		name, faults := fmt.Sprintf("base of revision %d", b.Info.Last), v.out.unusable()
		v.options.OnStep(name)
		result, _, _ := next()
		if err := v.judge(name, result.err); err != nil {
			return err
		}
		if v.out.unusable() > faults {
			v.badBases = append(v.badBases, b.Mark)
		}
		v.out.Bases++
	}
	return nil
}

func (v *verifier) base(ctx context.Context, b store.Base) error {
	if v.options.Sealed {
		return v.archive.CheckStored(ctx, v.contents.Timeline.ID, b)
	}
	r, err := v.archive.OpenBase(ctx, v.contents.Timeline.ID, b)
	if errors.Is(err, store.ErrSealed) { // a damaged header looks like another key
		return cmp.Or(v.archive.CheckStored(ctx, v.contents.Timeline.ID, b), err)
	}
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r)
	return errors.Join(err, r.Close())
}

// openedSegment is what is known of a segment before its turn.
type openedSegment struct {
	store.Segment
	envelope *segment.Envelope    // nil if it can't be used
	reader   *store.SegmentReader // nil after an error, and if the archive stays sealed
	err      error
}

func (s openedSegment) close() {
	if s.reader != nil {
		_ = s.reader.Close() // only read
	}
}

// open needs one request for an intact segment. Errors are part of the result, because the others are still read.
func (v *verifier) open(ctx context.Context, s store.Segment) (openedSegment, error) {
	id, o := v.contents.Timeline.ID, openedSegment{Segment: s}
	if v.options.Sealed {
		o.envelope, o.err = v.archive.CheckedEnvelope(ctx, id, s)
	} else {
		o.reader, o.err = v.archive.OpenSegment(ctx, id, s)
	}
	if errors.Is(o.err, store.ErrSealed) { // as for a base
		o.err = cmp.Or(v.archive.CheckSegment(ctx, id, s), o.err)
	}
	if o.reader != nil {
		o.envelope = o.reader.Envelope
	}
	if isFault(o.err) { // the next segment names its envelope, whatever is wrong with its body
		var err error
		o.envelope, err = v.archive.Envelope(ctx, id, s)
		o.err = cmp.Or(err, o.err)
	}
	return o, nil
}

func (v *verifier) segments(ctx context.Context) error {
	envelopes := map[segment.Revision][]*segment.Envelope{} // by the last revision
	for s := range store.ReadAhead(ctx, v.contents.Segments, v.open, openedSegment.close) {
		faults := v.out.unusable()
		err := v.check(s, envelopes, v.contents.Segments[v.out.Segments+1:])
		s.close()
		if err := v.judge(s.String(), err); err != nil {
			return err
		}
		if v.out.unusable() > faults {
			v.badSegments = append(v.badSegments, s.Segment)
		}
		if s.envelope != nil {
			envelopes[s.Last] = append(envelopes[s.Last], s.envelope)
		}
		v.out.Segments++
	}
	return nil
}

// check compares a segment with the envelopes of the earlier ones, and reads its records.
func (v *verifier) check(s openedSegment, envelopes map[segment.Revision][]*segment.Envelope, next []store.Segment) error {
	if s.envelope == nil {
		return s.err
	}
	if err := checkPredecessors(s.envelope, envelopes[s.First-1]); err != nil {
		return err
	}
	if v.options.Sealed {
		v.sameEnd(s.envelope, envelopes[s.Last])
	}
	if s.reader == nil {
		return s.err
	}
	return v.segment(s.Segment, s.reader, next)
}

// checkPredecessors returns an error if a segment has a predecessor other than the segments that end just before it. A
// segment names the envelope of its predecessor.
func checkPredecessors(e *segment.Envelope, before []*segment.Envelope) error {
	if e.Before.IsZero() || len(before) == 0 {
		return nil
	}
	if slices.ContainsFunc(before, func(b *segment.Envelope) bool { return b.Digest() == e.Before }) {
		return nil
	}
	return fmt.Errorf("%w: the segment before it was replaced", store.ErrDamaged)
}

// sameEnd checks that segments with the same last revision have the same events in it.
func (v *verifier) sameEnd(e *segment.Envelope, others []*segment.Envelope) {
	if len(others) > 0 && others[0].Summary.LastChange != e.Summary.LastChange {
		v.out.fault(e.Name().String(), archive.ForkAt(e.Summary.Last))
	}
}

// segment reads a segment and compares the revisions that an earlier one has too. It needs about 80
// bytes of memory for each revision that later segments have too.
func (v *verifier) segment(s store.Segment, r *store.SegmentReader, next []store.Segment) error {
	v.overlap.Forget(s.First)
	forked, keys := false, segment.IndexPart{Writer: s.Writer}
	for {
		record, err := r.Next()
		if errors.Is(err, io.EOF) && v.options.OnSegment != nil {
			return v.options.OnSegment(s, keys)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		change, ok := record.(segment.Change)
		if !ok {
			continue
		}
		v.out.Changes++
		keys.Add(change)
		if err := v.overlap.Compare(change); err != nil && !forked {
			forked = true // the first difference is enough
			v.out.fault(s.String(), err)
		}
		if len(next) > 0 && change.Revision >= next[0].First {
			v.overlap.Keep(change)
		}
		if r.Envelope.Sparse { // an API server doesn't show the versions of keys
			continue
		}
		if err := v.versions.check(change); err != nil {
			return err
		}
	}
}

// keyVersions checks the versions of keys: each put of a key increments its version by one. It needs about 60 bytes for
// each key that changed.
type keyVersions struct {
	seed maphash.Seed
	keys map[uint64]keyVersion
	last segment.Revision
}

type keyVersion struct{ version, create int64 }

func newKeyVersions() *keyVersions {
	return &keyVersions{seed: maphash.MakeSeed(), keys: map[uint64]keyVersion{}}
}

func (c *keyVersions) check(change segment.Change) error {
	if change.Revision <= c.last {
		return nil // another writer has recorded it too
	}
	if change.Revision != c.last+1 {
		clear(c.keys) // after a gap nothing is known about the keys
	}
	c.last = change.Revision
	for _, e := range change.Events {
		var kv mvccpb.KeyValue
		if err := proto.Unmarshal(e.Record, &kv); err != nil {
			return fmt.Errorf("%w: revision %d: %w", store.ErrDamaged, change.Revision, err)
		}
		id := maphash.Bytes(c.seed, kv.Key)
		if e.Tombstone {
			c.keys[id] = keyVersion{}
			continue
		}
		if len(kv.Key) == 0 && kv.ModRevision == 0 {
			continue // the record of etcdutl's bump
		}
		was, known := c.keys[id]
		if known && (kv.Version != was.version+1 || was.version > 0 && kv.CreateRevision != was.create) {
			return fmt.Errorf("%w: revision %d has version %d of a key, after version %d", store.ErrDamaged, change.Revision, kv.Version, was.version)
		}
		c.keys[id] = keyVersion{kv.Version, kv.CreateRevision}
	}
	return nil
}

// deep restores each run of revisions to its end, and compares all hashes.
func (v *verifier) deep(ctx context.Context) error {
	if !v.options.Deep {
		return nil
	}
	for _, span := range v.out.Spans {
		if err := v.judge(fmt.Sprintf("revisions %d to %d", span.First, span.Last), v.run(ctx, span)); err != nil {
			return err
		}
	}
	return nil
}

func (v *verifier) run(ctx context.Context, span store.Span) error {
	chain, err := v.contents.OldestChain(span)
	if err != nil {
		return err
	}
	v.options.OnStep(fmt.Sprintf("restore revision %d from the full backup of %d", span.Last, chain.Base.Info.Last))
	file, err := durable.CreateTemp(v.options.ScratchDir)
	if err != nil {
		return err
	}
	defer durable.CloseTemp(file) //nolint:errcheck // a scratch file
	plan := &archive.ReadPlan{Timeline: v.contents.Timeline, Revision: span.Last, Chain: chain}
	result, err := Fetch(ctx, v.archive, plan, file, func() {})
	if err != nil {
		return err
	}
	over := result.File.Overlay() // nil only without changes, and so without hashes
	defer over.Close()            //nolint:errcheck // a scratch file
	if len(result.Moment.Attestations) == 0 {
		return nil
	}
	return v.proveAll(ctx, over, groupHashes(result.Moment.Attestations), result.Proof.Voters)
}

// proveAll compares each group of hashes with a restored database, the latest first.
func (v *verifier) proveAll(ctx context.Context, over *snapshot.Overlay, groups [][]segment.Hash, voters int) error {
	d, err := snapshot.OpenDatabase(ctx, over, over.Size())
	if err != nil {
		return err
	}
	own, err := d.HashKVs(ctx, rangesOf(groups))
	if err != nil {
		return err
	}
	for _, group := range groups {
		if err := checkAgreement(group); err != nil {
			return err
		}
		got, inside := own[rangeOf(group[0])]
		if !inside {
			continue
		}
		if err := checkHash(got, group[0]); err != nil {
			return err
		}
		v.out.Proofs = append(v.out.Proofs, *(&Proof{Voters: voters}).by(group))
	}
	return nil
}

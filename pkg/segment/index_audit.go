package segment

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
)

// IndexFile is a stored index.
type IndexFile struct {
	Name string
	IndexRange
	// Read returns the unpacked index, or nil if it is encrypted and there is no key. If the index can't be used, the
	// error is an [*UnusableError].
	Read func(context.Context) ([]byte, error)
}

// UnusableIndexError means that a search ignores an index.
type UnusableIndexError struct {
	Err error
	// OtherKey means that it is encrypted for somebody else, which is no damage.
	OtherKey bool
}

func (e *UnusableIndexError) Error() string { return e.Err.Error() }
func (e *UnusableIndexError) Unwrap() error { return e.Err }

// IndexProblem is an index that is damaged, or that hides changes.
type IndexProblem struct {
	Object string `json:"object"`
	Error  string `json:"error"`
	// Harmless means that no search needs it: other indexes cover its segments, or it is for another key.
	Harmless bool `json:"harmless,omitempty"`
}

// maxCached is how many bytes of indexes an Audit keeps. Only planted ones overlap that much.
const maxCached = 16 * MaxIndexSize

// IndexAudit compares indexes with the segments that they describe.
type IndexAudit struct {
	files  []*audited
	cached int
}

type audited struct {
	IndexFile
	read, sealed bool
	head         IndexHead
	entries      []byte // nil unless cached
	unusable     error
	otherKey     bool
	hides        bool
}

// NewIndexAudit returns an Audit that has read nothing yet.
func NewIndexAudit(files []IndexFile) *IndexAudit {
	a := &IndexAudit{}
	for _, f := range files {
		a.files = append(a.files, &audited{IndexFile: f})
	}
	return a
}

// load returns the entries of an index; nil if it can't be used.
func (a *IndexAudit) load(ctx context.Context, f *audited) ([]byte, error) {
	if f.entries != nil || f.unusable != nil || f.sealed {
		return f.entries, nil
	}
	index, err := f.Read(ctx)
	if unusable, ok := errors.AsType[*UnusableIndexError](err); ok {
		f.read, f.unusable, f.otherKey = true, unusable.Err, unusable.OtherKey
		return nil, nil
	}
	if f.read, f.sealed = true, index == nil; err != nil || f.sealed {
		return nil, err
	}
	if f.head, _, f.unusable = Unchanged(index, f.Last, 0); f.unusable != nil {
		return nil, nil
	}
	_, entries, _ := bytes.Cut(index, []byte("\n"))
	if a.cached+len(entries) <= maxCached {
		f.entries, a.cached = entries, a.cached+len(entries)
	}
	return entries, nil
}

// Check reports whether the indexes cover a segment, and name every key that it changes. Segments must come in order.
func (a *IndexAudit) Check(ctx context.Context, p IndexPart) (good bool, err error) {
	missing := map[KeyHash]bool{}
	for _, key := range p.keys {
		missing[key] = true
	}
	var asked []*audited
	for _, f := range a.files {
		if f.Last < p.First {
			f.entries, a.cached = nil, a.cached-len(f.entries)
		}
		if f.Last < p.First || f.First > p.Last {
			continue
		}
		entries, err := a.load(ctx, f)
		if err != nil {
			return false, err
		}
		if f.unusable == nil && !f.sealed && f.head.Writer == p.Writer {
			asked = append(asked, f)
			f.strike(entries, IndexRange{p.First, p.Last}, missing)
		}
	}
	if !covers(asked, IndexRange{p.First, p.Last}) {
		return false, nil
	}
	for _, f := range asked {
		f.hides = f.hides || len(missing) > 0
	}
	return len(missing) == 0, nil
}

// strike removes the keys that changed in a range, according to valid entries.
func (f *audited) strike(entries []byte, r IndexRange, keys map[KeyHash]bool) {
	var within [256]bool
	first := f.head.First
	for part, length := range f.head.Lengths {
		next := first + Revision(length)
		within[part], first = first <= r.Last && r.First < next, next
	}
	for len(entries) > 0 {
		key, steps, part := KeyHash(binary.BigEndian.Uint32(entries)), entries[5:5+int(entries[4])], byte(0)
		for _, step := range steps {
			if part += step; within[part] {
				delete(keys, key)
			}
		}
		entries = entries[5+len(steps):]
	}
}

// covers reports whether some indexes together have all revisions of a range.
func covers(files []*audited, r IndexRange) bool {
	next := r.First
	for _, f := range slices.SortedFunc(slices.Values(files), func(a, b *audited) int { return cmp.Compare(a.First, b.First) }) {
		if f.First <= next {
			next = max(next, f.Last+1)
		}
	}
	return next > r.Last
}

// Finish reads the remaining indexes, and returns the problems. segments are those that a search may read.
func (a *IndexAudit) Finish(ctx context.Context, segments []IndexPart) (problems []IndexProblem, err error) {
	for _, f := range a.files {
		if !f.read {
			if _, err := a.load(ctx, f); err != nil {
				return nil, err
			}
		}
		f.entries, a.cached = nil, a.cached-len(f.entries)
	}
	for _, f := range a.files {
		switch {
		case f.hides:
			problems = append(problems, IndexProblem{Object: f.Name, Error: "it leaves out keys that have changed, so history and undelete miss changes"})
		case f.unusable != nil:
			needed := slices.ContainsFunc(segments, func(p IndexPart) bool { return p.First <= f.Last && f.First <= p.Last && !a.indexed(p) })
			problems = append(problems, IndexProblem{Object: f.Name, Error: f.unusable.Error(), Harmless: f.otherKey || !needed})
		}
	}
	return problems, nil
}

func (a *IndexAudit) indexed(p IndexPart) bool {
	var usable []*audited
	for _, f := range a.files {
		if f.First <= p.Last && p.First <= f.Last && f.unusable == nil && (f.sealed || f.head.Writer == p.Writer) {
			usable = append(usable, f)
		}
	}
	return covers(usable, IndexRange{p.First, p.Last})
}

package segment

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// This part of the package encodes which keys changed in which ranges of revisions. docs/archive-format.md describes the bytes.
//
// An index has hashes in place of keys. So it may name a range in which a key did not change, but never leaves one out.

const (
	// maxIndexParts is the number of segments that a writer completes in half an hour, the usual time between two bases.
	maxIndexParts = 225
	// MaxIndexSize limits an encoded index.
	MaxIndexSize = 4 << 20
	maxHead      = 16 << 10
	// maxEntries is how many pairs of a key and a part fit into that size, even if all keys differ.
	maxEntries = (MaxIndexSize - maxHead) / 6

	version = 1
)

// errInvalid means that bytes are not an index of this version.
var errInvalid = errors.New("invalid index")

// KeyHash stands for a key.
type KeyHash uint32

// KeyHashOf returns the hash of a key.
func KeyHashOf(key []byte) KeyHash {
	sum := sha256.Sum256(key)
	return KeyHash(binary.BigEndian.Uint32(sum[:]))
}

// IndexPart is a range of revisions, and all keys that changed in it.
type IndexPart struct {
	// Writer is that of the segment. After a restore, another writer may have other changes with the same revisions.
	Writer      WriterID
	First, Last Revision
	keys        []KeyHash
}

// Add adds the next change, which must be valid.
func (p *IndexPart) Add(c Change) {
	if p.First == 0 {
		p.First = c.First()
	}
	p.Last = c.Revision
	for _, event := range c.Events {
		if len(p.keys) == cap(p.keys) { // most keys repeat
			slices.Sort(p.keys)
			p.keys = slices.Compact(p.keys)
			p.keys = slices.Grow(p.keys, len(p.keys))
		}
		p.keys = append(p.keys, KeyHashOf(event.Key()))
	}
}

// IndexHead says where an index belongs, and which parts it has.
type IndexHead struct {
	Version       int      `json:"version"`
	Timeline      string   `json:"timeline"`
	KubeSystemUID string   `json:"kubeSystemUID,omitempty"`
	Cluster       ID       `json:"clusterID"`
	Writer        WriterID `json:"writer"`
	First         Revision `json:"first"`
	Lengths       []int64  `json:"lengths"` // of the parts, in revisions
}

// IndexBuilder collects parts that follow one another. Its zero value is empty.
type IndexBuilder struct {
	writer      WriterID
	first, last Revision
	lengths     []int64
	entries     []uint64 // the hash, and then the number of the part
}

// Span returns the first and the last revision. They are 0 if b is empty.
func (b *IndexBuilder) Span() (first, last Revision) { return b.first, b.last }

// Fits reports whether p can be added: b is empty, or has room and p's writer, and ends in or just before p.
func (b *IndexBuilder) Fits(p IndexPart) bool {
	return b.last == 0 || p.Writer == b.writer && p.First <= b.last+1 && p.Last > b.last && !b.Full() && len(b.entries)+len(p.keys) <= maxEntries
}

// Full reports whether b has all its parts.
func (b *IndexBuilder) Full() bool { return len(b.lengths) == maxIndexParts }

// Add adds a part that fits.
func (b *IndexBuilder) Add(p IndexPart) {
	if b.last == 0 {
		b.writer, b.first, b.last = p.Writer, p.First, p.First-1
	}
	for _, key := range p.keys {
		b.entries = append(b.entries, uint64(key)<<32|uint64(len(b.lengths)))
	}
	b.lengths, b.last = append(b.lengths, int64(p.Last-b.last)), p.Last
}

// Encode returns the index, for the place that head names.
func (b *IndexBuilder) Encode(head IndexHead) ([]byte, error) {
	head.Version, head.Writer, head.First, head.Lengths = version, b.writer, b.first, b.lengths
	out, err := json.Marshal(head)
	if err != nil {
		return nil, err
	}
	out = append(out, '\n')
	slices.Sort(b.entries)
	b.entries = slices.Compact(b.entries)
	for rest := b.entries; len(rest) > 0; {
		count := 1
		for count < len(rest) && rest[count]>>32 == rest[0]>>32 {
			count++
		}
		out = append(binary.BigEndian.AppendUint32(out, uint32(rest[0]>>32)), byte(count))
		before := byte(0)
		for _, entry := range rest[:count] {
			out, before = append(out, byte(entry)-before), byte(entry)
		}
		rest = rest[count:]
	}
	if len(out) > MaxIndexSize { // only a single part can be that large
		return nil, fmt.Errorf("revisions %d to %d change more than the %d keys that an index can have", b.first, b.last, maxEntries)
	}
	return out, nil
}

// IndexRange is a range of revisions, including both ends.
type IndexRange struct{ First, Last Revision }

// Unchanged returns the head of an index, and the ranges in which a key certainly did not change, ascending. The index
// must end at the revision last.
func Unchanged(index []byte, last Revision, key KeyHash) (head IndexHead, ranges []IndexRange, err error) {
	line, entries, _ := bytes.Cut(index, []byte("\n"))
	parsed := len(line) <= maxHead && json.Unmarshal(line, &head) == nil && head.Version == version
	if !parsed || len(head.Lengths) > maxIndexParts || head.First < 1 {
		return head, nil, fmt.Errorf("%w: its first line", errInvalid)
	}
	changed, err := partsOf(entries, key)
	if err != nil {
		return head, nil, err
	}
	end := head.First - 1
	for part, length := range head.Lengths {
		if length < 1 || length > int64(last-end) {
			return head, nil, fmt.Errorf("%w: a part has %d revisions", errInvalid, length)
		}
		first := end + 1
		end += Revision(length)
		switch n := len(ranges); {
		case changed[part]:
		case n > 0 && ranges[n-1].Last+1 == first:
			ranges[n-1].Last = end
		default:
			ranges = append(ranges, IndexRange{first, end})
		}
	}
	if end != last {
		return head, nil, fmt.Errorf("%w: it ends at revision %d", errInvalid, end)
	}
	return head, ranges, nil
}

// partsOf returns for each part whether a key has changed in it.
func partsOf(entries []byte, key KeyHash) (changed [256]bool, err error) {
	const head = 5
	for len(entries) > 0 {
		if len(entries) < head || len(entries) < head+int(entries[4]) {
			return changed, fmt.Errorf("%w: it is cut off", errInvalid)
		}
		steps := entries[head : head+int(entries[4])]
		if KeyHash(binary.BigEndian.Uint32(entries)) == key {
			part := byte(0)
			for _, step := range steps {
				part += step
				changed[part] = true
			}
		}
		entries = entries[head+len(steps):]
	}
	return changed, nil
}

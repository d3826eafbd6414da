package segment

import (
	"encoding/binary"
	"fmt"
	"time"
)

// The first bytes of the parts of a body.
const (
	bodyMagic   = "KETCDLOG"
	blockMagic  = "BLCK"
	footerMagic = "FOOT"
	endMagic    = "KETCDEND"
)

// Sizes in bytes.
const (
	bodyHeadSize  = 16
	blockHeadSize = 56
	// footerEndSize is the size of the footer's fixed end, which says how long the footer is.
	footerEndSize = 4 + 4 + 8
)

// newBodyHead returns the first bytes of a body.
func newBodyHead() []byte {
	b := []byte(bodyMagic)
	b = binary.BigEndian.AppendUint16(b, Version)
	b = append(b, 0, 0)
	return binary.BigEndian.AppendUint32(b, checksum(b))
}

// checkBodyHead checks the first bodyHeadSize bytes of a body.
func checkBodyHead(b []byte) error {
	if string(b[:8]) != bodyMagic {
		return damaged("it does not start like a body")
	}
	if checksum(b[:12]) != binary.BigEndian.Uint32(b[12:]) {
		return damaged("checksum of its first bytes")
	}
	if err := checkVersion(binary.BigEndian.Uint16(b[8:]), Version); err != nil {
		return err
	}
	if b[10] != 0 || b[11] != 0 {
		return damaged("its first bytes")
	}
	return nil
}

// span is the range of a block's changes. Times are in nanoseconds since 1970.
type span struct {
	first, last Revision
	firstTime   int64 // upper time bound of the first change
	lastTime    int64 // latest time in the block
}

func (s span) append(b []byte) []byte {
	for _, v := range []int64{int64(s.first), int64(s.last), s.firstTime, s.lastTime} {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func parseSpan(b []byte) span {
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	return span{Revision(at(0)), Revision(at(1)), at(2), at(3)}
}

// follows returns an error if the span is invalid or can't follow the previous one. The zero value
// of before means that there is none.
func (s span) follows(before span) error {
	switch {
	case s.first < 1 || s.last < s.first || s.firstTime < 1 || s.lastTime < s.firstTime:
		return fmt.Errorf("it spans the revisions %d to %d", s.first, s.last)
	case before.last != 0 && s.first != before.last+1:
		return fmt.Errorf("it begins at revision %d, after %d", s.first, before.last)
	case s.firstTime < before.lastTime:
		return fmt.Errorf("time goes back to %s", stamp(moment(s.firstTime)))
	}
	return nil
}

// add extends the span by a record.
func (s *span) add(record Record) {
	switch r := record.(type) {
	case Change:
		s.last, s.lastTime = r.Revision, r.Upper.UnixNano()
		if s.first == 0 {
			s.first, s.firstTime = r.First(), s.lastTime
		}
	case Progress:
		s.lastTime = r.Time.UnixNano()
	}
}

// blockHead is the header of a block. Its compressed records follow it.
type blockHead struct {
	packed   uint32 // size, compressed
	size     uint32 // size, uncompressed
	events   uint32
	checksum uint32 // crc32c of the compressed bytes
	span     span
}

func (h blockHead) append(b []byte) []byte {
	begin := len(b)
	b = append(b, blockMagic...)
	for _, v := range []uint32{h.packed, h.size, h.events} {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	b = h.span.append(b)
	b = binary.BigEndian.AppendUint32(b, h.checksum)
	return binary.BigEndian.AppendUint32(b, checksum(b[begin:]))
}

// parseBlockHead decodes a header of blockHeadSize bytes whose magic is already checked, and limits
// the sizes that it claims.
func parseBlockHead(b []byte) (blockHead, error) {
	const end = blockHeadSize - 4
	if checksum(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return blockHead{}, fmt.Errorf("checksum of its header")
	}
	h := blockHead{
		packed:   binary.BigEndian.Uint32(b[4:]),
		size:     binary.BigEndian.Uint32(b[8:]),
		events:   binary.BigEndian.Uint32(b[12:]),
		span:     parseSpan(b[16:]),
		checksum: binary.BigEndian.Uint32(b[48:]),
	}
	// zstd adds 3 bytes to each 128 KiB that it can't compress, and a header.
	most := uint64(h.size) + uint64(h.size)>>10 + 64
	if h.size > maxBlock || uint64(h.packed) > most || uint64(h.events) > 1+uint64(h.size)/minEvent {
		return blockHead{}, fmt.Errorf("it claims %d bytes for %d bytes with %d events", h.packed, h.size, h.events)
	}
	return h, nil
}

// indexEntry is the position of a block and its range of changes.
type indexEntry struct {
	offset int64 // of the block's header, from the body's first byte
	span   span
}

// appendFooter appends the last part of a body. sum returns the SHA-256 of the body up to the end
// of the index; it is called with the last bytes of that.
func appendFooter(b []byte, index []indexEntry, sum func(index []byte) Digest) []byte {
	begin := len(b)
	b = append(b, footerMagic...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(index)))
	for _, entry := range index {
		b = binary.BigEndian.AppendUint64(b, uint64(entry.offset))
		b = entry.span.append(b)
	}
	digest := sum(b[begin:])
	b = append(b, digest[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(b)-begin+footerEndSize))
	b = binary.BigEndian.AppendUint32(b, checksum(b[begin:]))
	return append(b, endMagic...)
}

// Summary describes the contents of a body. The envelope has a copy.
type Summary struct {
	First, Last Revision
	// FirstTime is the upper time bound of the first change, LastTime the latest time in the body:
	// until then there were no other changes.
	FirstTime, LastTime time.Time
	Events              int64
	Size                int64 // size of the records in bytes, uncompressed
	// LastChange is the last change's DigestWithoutValues. A writer needs it to compare the archive with etcd, and has no private key.
	LastChange Digest
	// Attestation is the last Hash; zero if there is none.
	Attestation Hash
}

// add counts a record. It doesn't set Size and LastChange.
func (s *Summary) add(record Record) {
	switch r := record.(type) {
	case Change:
		s.Last, s.LastTime = r.Revision, moment(r.Upper.UnixNano())
		if s.First == 0 {
			s.First, s.FirstTime = r.First(), s.LastTime
		}
		s.Events += int64(len(r.Events))
	case Progress:
		s.LastTime = moment(r.Time.UnixNano())
	case Hash:
		s.Attestation = r
	}
}

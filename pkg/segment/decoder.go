package segment

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
)

// Decoder reads a body. It is not safe for concurrent use.
//
// The records stay valid, because no memory is reused. A record that is kept keeps the memory of
// its whole block.
type Decoder struct {
	r       source
	unpack  unpacker
	offset  int64     // in the body
	sum     hash.Hash // of all that was read
	order   order
	summary Summary
	last    Change // the last one returned
	part    string // what is being read, for errors

	index []indexEntry // of the blocks so far, the current one included

	// The current block.
	head    blockHead
	seen    span // the span of the records read so far
	events  int
	records records
	packed  bytes.Buffer

	err error // returned by every further call
}

// NewDecoder returns a Decoder for the body in r.
func NewDecoder(r io.Reader) *Decoder {
	return &Decoder{r: source{Reader: r}, sum: sha256.New(), part: "its beginning"}
}

// Next returns the next record. It returns io.EOF when the body ends correctly: all checksums are
// right and nothing follows. Other errors are ErrDamaged, ErrVersion or the reader's; they say
// where, and every further call returns the same.
//
// Each returned record has been verified by its block's checksum, but only io.EOF shows that none
// is missing at the end.
func (d *Decoder) Next() (Record, error) {
	if d.err != nil {
		return nil, d.err
	}
	record, err := d.next()
	switch {
	case err != nil:
		d.err = fmt.Errorf("read %s: %w", d.place(), err)
	case record == nil:
		d.err = io.EOF
	}
	return record, d.err
}

func (d *Decoder) place() string {
	if d.order.last == 0 {
		return d.part
	}
	return fmt.Sprintf("%s after revision %d", d.part, d.order.last)
}

// Summary describes what was read so far; after io.EOF, the whole body.
func (d *Decoder) Summary() Summary {
	if d.last.Events != nil {
		d.summary.LastChange = d.last.DigestWithoutValues()
	}
	return d.summary
}

// next returns nil without an error at the end.
func (d *Decoder) next() (Record, error) {
	if d.offset == 0 {
		if err := d.begin(); err != nil {
			return nil, err
		}
	}
	if len(d.records.b) == 0 {
		if more, err := d.nextPart(); !more {
			return nil, err
		}
	}
	record, err := d.records.next()
	if err == nil {
		err = d.order.admit(record)
	}
	if err != nil {
		return nil, damaged("%w", err)
	}
	d.see(record)
	if err := d.checkBlock(); err != nil {
		return nil, err
	}
	return record, nil
}

func (d *Decoder) see(record Record) {
	d.seen.add(record)
	d.summary.add(record)
	if change, ok := record.(Change); ok {
		d.events += len(change.Events)
		d.last = change
	}
}

// checkBlock compares a block with its header once all its records are read.
func (d *Decoder) checkBlock() error {
	if len(d.records.b) > 0 {
		return nil
	}
	if d.seen != d.head.span || d.events != int(d.head.events) {
		return damaged("the records don't match the header, which lists %d events in revisions %d to %d",
			d.head.events, d.head.span.first, d.head.span.last)
	}
	d.summary.Size += int64(d.head.size)
	return nil
}

func (d *Decoder) begin() error {
	var head [bodyHeadSize]byte
	if err := d.fill(head[:]); err != nil {
		return err
	}
	d.sum.Write(head[:])
	return checkBodyHead(head[:])
}

// nextPart reads a block or the footer. After the footer, more is false.
func (d *Decoder) nextPart() (more bool, err error) {
	d.part = fmt.Sprintf("block %d", len(d.index))
	magic := make([]byte, len(blockMagic), blockHeadSize)
	if err := d.fill(magic); err != nil {
		return false, err
	}
	switch {
	case string(magic) == blockMagic:
		err := d.nextBlock(magic[:blockHeadSize])
		return err == nil, err
	case string(magic) == footerMagic && len(d.index) > 0:
		d.part = "footer"
		return false, d.end()
	}
	return false, damaged("no block begins here")
}

// nextBlock reads a block. head contains the magic of its header.
func (d *Decoder) nextBlock(head []byte) error {
	entry := indexEntry{offset: d.offset - int64(len(blockMagic))}
	if err := d.fill(head[len(blockMagic):]); err != nil {
		return err
	}
	var err error
	if d.head, err = parseBlockHead(head); err != nil {
		return damaged("%w", err)
	}
	entry.span = d.head.span
	var before span
	if len(d.index) > 0 {
		before = d.index[len(d.index)-1].span
	}
	if err := entry.span.follows(before); err != nil {
		return damaged("%w", err)
	}
	d.index = append(d.index, entry)
	d.sum.Write(head)
	return d.open()
}

// open reads and decompresses the records of the current block.
func (d *Decoder) open() error {
	if d.packed.Cap() > 4*blockSize { // don't keep the memory of one large revision
		d.packed = bytes.Buffer{}
	}
	d.packed.Reset()
	d.offset += int64(d.head.packed)
	if _, err := io.CopyN(&d.packed, &d.r, int64(d.head.packed)); err != nil { // allocates only for bytes that really arrive
		return d.r.ended()
	}
	d.sum.Write(d.packed.Bytes())
	if checksum(d.packed.Bytes()) != d.head.checksum {
		return damaged("checksum of its records")
	}
	plain, err := d.unpack.unpack(d.packed.Bytes(), int(d.head.size))
	if err != nil {
		return damaged("%w", err)
	}
	d.records = records{scanner: scanner{b: plain}, events: make([]Event, 0, min(d.head.events, maxRoom))}
	d.seen, d.events = span{}, 0
	return nil
}

// end checks that the footer matches what was read, and that nothing follows.
func (d *Decoder) end() error {
	want := appendFooter(nil, d.index, func(index []byte) Digest {
		d.sum.Write(index)
		return Digest(d.sum.Sum(nil))
	})
	got := make([]byte, len(want))
	copy(got, footerMagic)
	if err := d.fill(got[len(footerMagic):]); err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return damaged("it doesn't match these blocks")
	}
	if n, _ := io.ReadFull(&d.r, got[:1]); n > 0 {
		return damaged("unexpected data after it")
	}
	return d.r.err
}

// fill reads all of b.
func (d *Decoder) fill(b []byte) error {
	d.offset += int64(len(b))
	return d.r.fill(b)
}

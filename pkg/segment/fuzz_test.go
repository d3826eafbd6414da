package segment

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
)

// FuzzDecode checks that any input gives an error or a proper end, with memory in proportion to the
// data.
func FuzzDecode(f *testing.F) {
	body, _ := smallSpec().encodeIn(f, smallBlock)
	f.Add(body)
	f.Add(body[:len(body)/2])
	f.Add([]byte(bodyMagic))
	f.Fuzz(func(t *testing.T, body []byte) { checkDecode(t, body) })
}

// FuzzForged is FuzzDecode with correct checksums, to reach the code behind them: a block of any
// records under any header.
func FuzzForged(f *testing.F) {
	body, _ := sample().encodeIn(f, blockSize)
	for _, part := range blocks(f, body)[:1] {
		for _, plain := range append(mutations(part.plain), part.plain) {
			f.Add(plain, part.events, int64(part.span.first), int64(part.span.last), part.span.firstTime, part.span.lastTime)
		}
	}
	f.Fuzz(func(t *testing.T, plain []byte, events uint32, first, last, firstTime, lastTime int64) {
		head := blockHead{size: uint32(len(plain)), events: events, span: span{Revision(first), Revision(last), firstTime, lastTime}}
		checkDecode(t, assemble(t, []block{{head, plain}}))
	})
}

// mutations returns copies of data with a few changed bytes, the same in every run. Without -fuzz, only seeds are tried.
func mutations(data []byte) (all [][]byte) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 200 {
		changed := bytes.Clone(data)
		for range 1 + i%3 {
			changed[random.IntN(min(len(changed), 64<<(i%8)))] = byte(random.IntN(256))
		}
		all = append(all, changed)
	}
	return all
}

func checkDecode(t *testing.T, body []byte) {
	t.Helper()
	d := NewDecoder(bytes.NewReader(body))
	var plain int
	took := allocated(func() {
		for {
			_, err := d.Next()
			if err != nil {
				break
			}
			if len(d.index) > 0 {
				plain = max(plain, int(d.head.size))
			}
		}
	})
	if most := uint64(8<<20 + 16*d.summary.Size + 16*int64(plain)); took > most {
		t.Errorf("%d bytes took %d MiB", len(body), took>>20)
	}
	_, err := d.Next()
	if !errors.Is(err, io.EOF) && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrVersion) {
		t.Errorf("Next = %v", err)
	}
}

// FuzzRoundTrip checks that records are the same after encoding and decoding, whatever the size of
// the blocks.
func FuzzRoundTrip(f *testing.F) {
	for _, s := range []spec{smallSpec(), sample()[:6]} {
		var plain []byte
		var at cursor
		for _, record := range s {
			plain = record.append(plain, &at)
		}
		f.Add(plain, 64)
	}
	f.Fuzz(func(t *testing.T, plain []byte, block int) {
		var want spec
		var o order
		r := records{scanner: scanner{b: plain}}
		for len(r.b) > 0 {
			record, err := r.next()
			if err != nil {
				break
			}
			if o.admit(record) == nil {
				want = append(want, record)
			}
		}
		if o.last == 0 {
			return
		}
		for _, record := range want {
			if c, ok := record.(Change); ok {
				for _, event := range c.Events {
					checkKeyValue(t, event.Record)
				}
			}
		}
		body, told := want.encodeIn(t, block)
		got, read, err := readAll(bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		same(t, want, got)
		if told != read {
			t.Errorf("the encoder tells %+v, the decoder %+v", told, read)
		}
	})
}

// FuzzFlip checks that every changed byte of a segment is found.
func FuzzFlip(f *testing.F) {
	object := sample().segment(f)
	f.Add(uint(0), byte(1))
	f.Add(uint(len(object)-1), byte(0x80))
	f.Fuzz(func(t *testing.T, i uint, flip byte) {
		if flip == 0 {
			return
		}
		flipped := bytes.Clone(object)
		flipped[i%uint(len(object))] ^= flip
		if _, _, err := readSegment(flipped); !errors.Is(err, ErrDamaged) {
			t.Errorf("byte %d flipped: %v", i%uint(len(object)), err)
		}
	})
}

// FuzzEnvelope checks that every accepted envelope is encoded to the same bytes.
func FuzzEnvelope(f *testing.F) {
	e, _ := smallEnvelope(f)
	f.Add(e.encode()[:e.size()-32])
	f.Fuzz(func(t *testing.T, front []byte) {
		sum := digestOf(front)
		encoded := append(bytes.Clone(front), sum[:]...)
		e, err := ReadEnvelope(bytes.NewReader(encoded))
		if err != nil {
			if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrVersion) {
				t.Errorf("ReadEnvelope = %v", err)
			}
			return
		}
		again, err := e.MarshalBinary()
		if err != nil || !bytes.HasPrefix(encoded, again) {
			t.Errorf("%q became %q (%v)", encoded, again, err)
		}
	})
}

// FuzzName checks that every accepted name is formatted to the same text.
func FuzzName(f *testing.F) {
	f.Add(Name{1, 2, at(0), 3}.String())
	f.Fuzz(func(t *testing.T, s string) {
		if name, err := ParseName(s); err == nil && name.String() != s {
			t.Errorf("%q became %q", s, name)
		}
	})
}

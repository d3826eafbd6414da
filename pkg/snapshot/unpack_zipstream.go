package snapshot

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
)

// A zip file's list is at its end, and a stream need not have one. So a stream is read by the header before each file
// (https://pkware.cachefly.net/webdocs/casestudies/APPNOTE.TXT, 4.3.7 and 4.3.9).
const (
	zipFileMark       = "PK\x03\x04"
	zipDescriptorMark = "PK\x07\x08" // of the checksum and the sizes, if they follow the data
	zipListMark       = "PK\x01\x02"

	zipHasPassword   = 1
	zipHasDescriptor = 8
)

var (
	errZipPassword = fmt.Errorf("%w: it is a zip file with a password: unpack it first", ErrNotSnapshot)
	errZipMethod   = fmt.Errorf("%w: it is a zip file with an unusual compression: unpack it first", ErrNotSnapshot)
)

type zipHeader struct {
	Mark                    [4]byte
	Version, Flags, Method  uint16
	Time, CRC, Packed, Size uint32
	NameSize, ExtraSize     uint16
}

// inZipStream is inZip for a stream. It stores nothing but the snapshot, and ends at the list.
func (s *search) inZipStream(ctx context.Context, stream io.Reader, depth int) error {
	r := bufio.NewReaderSize(stream, 64<<10) // flate takes no byte too many from it
	for {
		if mark, _ := r.Peek(len(zipListMark)); string(mark) == zipListMark {
			s.instead = errNone
			_, err := io.Copy(io.Discard, io.LimitReader(r, maxAfter)) // the other end of a pipe fails if it is not read
			return err
		}
		header, name, content, err := nextInZip(r)
		if err != nil {
			return unpackDamaged(err)
		}
		sum := crc32.NewIEEE()
		content = io.TeeReader(content, sum)
		if err := s.skip(s.in(ctx, content, name, depth+1)); err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, &layer{Reader: content, search: s, stopped: ctx.Err}); err != nil {
			return err
		}
		if header.Flags&zipHasDescriptor != 0 {
			header.CRC, err = readDescriptor(r)
			if err != nil {
				return unpackDamaged(err)
			}
		}
		if header.CRC != sum.Sum32() {
			return unpackDamaged(zip.ErrChecksum)
		}
	}
}

// nextInZip reads a file's header, and returns its content.
func nextInZip(r *bufio.Reader) (h zipHeader, name string, content io.Reader, err error) {
	if err := binary.Read(r, binary.LittleEndian, &h); err != nil || string(h.Mark[:]) != zipFileMark {
		return h, "", nil, errors.Join(zip.ErrFormat, err)
	}
	rest := make([]byte, int(h.NameSize)+int(h.ExtraSize))
	if _, err := io.ReadFull(r, rest); err != nil {
		return h, "", nil, err
	}
	name, size := string(rest[:h.NameSize]), int64(h.Packed)
	if _, sizes, _ := bytes.Cut(rest[h.NameSize:], []byte("\x01\x00\x10\x00")); h.Packed == math.MaxUint32 && len(sizes) >= 16 { // zip64
		size = int64(binary.LittleEndian.Uint64(sizes[8:]))
	}
	switch {
	case h.Flags&zipHasPassword != 0:
		return h, name, nil, errZipPassword
	case h.Method == zip.Deflate:
		return h, name, flate.NewReader(r), nil
	case h.Method != zip.Store:
		return h, name, nil, errZipMethod
	case h.Flags&zipHasDescriptor != 0:
		return h, name, &untilDescriptor{r: r}, nil
	}
	return h, name, io.LimitReader(r, size), nil
}

// readDescriptor returns the checksum in a descriptor. Its mark is optional, and its two sizes have 4 or 8 bytes each.
func readDescriptor(r *bufio.Reader) (crc uint32, err error) {
	next, err := r.Peek(28) // the list that follows is longer
	if err != nil {
		return 0, err
	}
	fields := bytes.TrimPrefix(next, []byte(zipDescriptorMark))
	crc, size := binary.LittleEndian.Uint32(fields), 20
	if mark := string(fields[12:16]); mark == zipFileMark || mark == zipListMark {
		size = 12
	}
	_, err = r.Discard(len(next) - len(fields) + size)
	return crc, err
}

// untilDescriptor reads a file that is not compressed, up to the descriptor that has its size.
type untilDescriptor struct {
	r    *bufio.Reader
	size uint32
}

func (u *untilDescriptor) Read(p []byte) (int, error) {
	const needed = 12 // the mark, the checksum and a size
	next, err := u.r.Peek(max(needed, u.r.Buffered()))
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return 0, err
	}
	if bytes.HasPrefix(next, []byte(zipDescriptorMark)) && binary.LittleEndian.Uint32(next[8:]) == u.size {
		return 0, io.EOF
	}
	safe := len(next) - len(zipDescriptorMark)
	if at := bytes.Index(next[1:], []byte(zipDescriptorMark)); at >= 0 {
		safe = at + 1
	}
	n, err := u.r.Read(p[:min(len(p), safe)])
	u.size += uint32(n)
	return n, err
}

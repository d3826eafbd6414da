package relay

import (
	"bufio"
	"io"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	// window is how far back zstd looks for repetitions. Kubernetes objects resemble their
	// neighbours in the database. A larger window needs more memory at both ends.
	window = 4 << 20
	// chunkSize is the size of a full TLS record (RFC 8446 section 5.1). A single Read never
	// returns more.
	chunkSize = 16 << 10
	// chunks is how many chunks may wait for the compressor.
	chunks = 16
	// flushDelay is how long to wait for more data after a full record. Large transfers
	// consist of full records, and flushing after each of them costs a third of the
	// compression.
	flushDelay = 2 * time.Millisecond
)

// compressor writes compressed data. It may buffer data until flush.
type compressor struct {
	zstd *zstd.Encoder
	out  *bufio.Writer
}

// newCompressor returns a compressor that starts no goroutines.
func newCompressor(w io.Writer) (*compressor, error) {
	out := bufio.NewWriterSize(w, 64<<10)
	encoder, err := zstd.NewWriter(out,
		zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(window), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, err
	}
	return &compressor{encoder, out}, nil
}

func (s *compressor) Write(p []byte) (int, error) { return s.zstd.Write(p) }

func (s *compressor) flush() error {
	if err := s.zstd.Flush(); err != nil {
		return err
	}
	return s.out.Flush()
}

// finish flushes and ends the zstd frame. The reader then gets io.EOF.
func (s *compressor) finish() error {
	if err := s.zstd.Close(); err != nil {
		return err
	}
	return s.out.Flush()
}

// newDecompressor returns a reader for the output of a compressor. It starts no goroutines, and
// returns all flushed data without waiting for more.
func newDecompressor(r io.Reader) (io.Reader, error) {
	return zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(window))
}

// compress copies from r to s until r ends, and flushes whenever r has no more data ready. It
// closes r, and returns the first error of r or s, but nil for io.EOF.
func compress(s *compressor, r io.ReadCloser) error {
	source := newSource(r)
	defer source.stop(r)
	for chunk := range source.full {
		for more := true; more; {
			if _, err := s.Write(chunk); err != nil {
				return err
			}
			source.empty <- chunk[:0:cap(chunk)]
			chunk, more = source.next(len(chunk))
		}
		if err := s.flush(); err != nil {
			return err
		}
	}
	return source.err
}

// source reads ahead while the compressor works.
type source struct {
	full  chan []byte // closed at the end; err may be read then
	empty chan []byte // chunks to reuse
	err   error       // of the reader, but nil for io.EOF
	done  chan struct{}
}

// newSource starts a goroutine that reads r until it ends or stop is called.
func newSource(r io.Reader) *source {
	s := &source{full: make(chan []byte, chunks), empty: make(chan []byte, chunks), done: make(chan struct{})}
	for range chunks {
		s.empty <- make([]byte, 0, chunkSize)
	}
	go s.read(r)
	return s
}

func (s *source) read(r io.Reader) {
	defer close(s.full)
	for {
		var chunk []byte
		select {
		case chunk = <-s.empty:
		case <-s.done:
			return
		}
		n, err := r.Read(chunk[:cap(chunk)])
		if n > 0 {
			s.full <- chunk[:n] // never blocks: the channel has room for all chunks
		}
		if err == io.EOF {
			return
		}
		if err != nil {
			s.err = err
			return
		}
	}
}

// next returns the next chunk if it is ready. If the last chunk was a full record, next waits up
// to flushDelay for it.
func (s *source) next(last int) (chunk []byte, ok bool) {
	select {
	case chunk, ok = <-s.full:
		return chunk, ok
	default:
	}
	if last < chunkSize {
		return nil, false
	}
	timer := time.NewTimer(flushDelay)
	defer timer.Stop()
	select {
	case chunk, ok = <-s.full:
		return chunk, ok
	case <-timer.C:
		return nil, false
	}
}

// stop closes r and waits until the goroutine has ended.
func (s *source) stop(r io.Closer) {
	close(s.done)
	_ = r.Close() // so that a blocked Read returns
	for range s.full {
	}
}

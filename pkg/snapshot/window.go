package snapshot

import "io"

// maxAhead is the most that a window reads in advance. That much stays in the processor's cache.
const maxAhead = 128 << 10

// window is the part of a file that was read last. While the reads follow one another, it reads further and further
// ahead, because a system call for each page takes longer than checking the page.
type window struct {
	data   []byte
	offset int64 // of data
	run    int64 // the offset since which the reads have followed one another
}

// read returns size bytes, which are valid until the next call. It doesn't read ahead beyond end.
func (w *window) read(r io.ReaderAt, offset, size, end int64) ([]byte, error) {
	at, has := offset-w.offset, int64(len(w.data))
	switch {
	case at >= 0 && at+size <= has:
		return w.data[at : at+size : at+size], nil
	case at < 0 || at > has+2*size: // a small gap is a branch, or a free page
		w.run = offset
	}
	ahead := min(offset-w.run, maxAhead, end-offset)
	if ahead <= size || w.fill(r, offset, ahead) != nil { // a disk may fail at a page that nobody needs
		if err := w.fill(r, offset, size); err != nil {
			return nil, err
		}
	}
	return w.data[:size:size], nil
}

func (w *window) fill(r io.ReaderAt, offset, size int64) error {
	if int64(cap(w.data)) < size {
		w.data = make([]byte, size)
	}
	w.data, w.offset = w.data[:size], offset
	_, err := r.ReadAt(w.data, offset)
	if err != nil {
		w.data = w.data[:0]
	}
	return err
}

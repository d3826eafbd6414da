package snapshot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
)

// The layout of a bbolt file (go.etcd.io/bbolt internal/common: page.go, meta.go,
// bucket.go). It is written in the byte order of the machine, as bbolt does.
const (
	boltMagic   = 0xED0CDAED
	boltVersion = 2

	pageHeaderSize  = 16 // id u64, flags u16, count u16, overflow u32
	pageElementSize = 16 // leaf: flags, pos, ksize, vsize u32; branch: pos, ksize u32, page u64
	metaSize        = 64 // magic, version, page size, flags u32; root, sequence, free list, high water, txid, checksum u64
	bucketHeader    = 16 // root page u64, sequence u64; root 0: the page itself follows

	flagBranch   = 0x01
	flagLeaf     = 0x02
	flagMeta     = 0x04
	flagFreelist = 0x10
	flagBucket   = 0x01 // of a leaf element

	noFreelist   = ^uint64(0)
	maxTreeDepth = 40 // bbolt's branches hold two pages or more, so 2^40 pages
)

var bo = binary.NativeEndian

// boltFile reads a bbolt file page by page and checks everything in it. bbolt itself maps the file
// and follows its pointers: a damaged page makes it fault or recurse endlessly, which recover()
// can't catch. So only checked files may be opened with bbolt.
type boltFile struct {
	r        io.ReaderAt
	size     int64
	pageSize int64
	meta     boltMeta
	claimed  bitmap // pages that belong to the tree or the free list; nil outside of scan
	windows  [maxTreeDepth]window
}

type boltMeta struct {
	pageSize             uint32
	root, freelist, high uint64 // pages
	txid                 uint64
}

// bucket is a top-level bucket: the number of its root page, or the page itself.
type bucket struct {
	name   []byte
	root   uint64
	inline []byte
}

// entry is an element of a leaf. Key and value are valid until the callback returns.
type entry struct {
	flags      uint32
	key, value []byte
	leaf       uint64 // its page
	offset     int    // of the value in that page
}

// openBolt finds the current meta page and checks that the file has all the pages that it mentions.
// It doesn't read the tree yet.
func openBolt(r io.ReaderAt, size int64) (*boltFile, error) {
	meta, err := findMeta(r, size)
	if err != nil {
		return nil, err
	}
	f := &boltFile{r: r, size: size, pageSize: int64(meta.pageSize), meta: meta}
	if pages := uint64(size) / uint64(f.pageSize); meta.high > pages || pages < 2 {
		return nil, damaged("it is cut off: %d of %d pages are there", pages, meta.high)
	}
	return f, f.checkMetaPages()
}

// checkMetaPages checks the headers of pages 0 and 1, which no checksum covers.
func (f *boltFile) checkMetaPages() error {
	for id := range uint64(2) {
		var header [pageHeaderSize]byte
		if _, err := f.r.ReadAt(header[:], int64(id)*f.pageSize); err != nil {
			return err
		}
		if p := parsePage(header[:]); p.id != id || p.flags != flagMeta {
			return damaged("page %d says that it is page %d with flags %#x", id, p.id, p.flags)
		}
	}
	return nil
}

// findMeta returns the newest valid meta page. The position of the second one depends on the page
// size, so if the first is invalid, it tries all sizes like bbolt.
func findMeta(r io.ReaderAt, size int64) (boltMeta, error) {
	first, ok := readMeta(r, 0)
	if ok {
		if second, ok := readMeta(r, int64(first.pageSize)); ok && second.txid > first.txid && second.pageSize == first.pageSize {
			return second, nil
		}
		return first, nil
	}
	for offset := int64(1024); offset <= 1<<24 && offset < size; offset *= 2 {
		if second, ok := readMeta(r, offset); ok && int64(second.pageSize) == offset {
			return second, nil
		}
	}
	return boltMeta{}, damaged("neither of its two meta pages is valid")
}

func readMeta(r io.ReaderAt, offset int64) (boltMeta, bool) {
	var b [metaSize]byte
	if _, err := r.ReadAt(b[:], offset+pageHeaderSize); err != nil {
		return boltMeta{}, false
	}
	sum := fnv.New64a()
	sum.Write(b[:metaSize-8])
	m := boltMeta{
		pageSize: bo.Uint32(b[8:]), root: bo.Uint64(b[16:]), freelist: bo.Uint64(b[32:]),
		high: bo.Uint64(b[40:]), txid: bo.Uint64(b[48:]),
	}
	ok := bo.Uint32(b[:]) == boltMagic && bo.Uint32(b[4:]) == boltVersion && bo.Uint64(b[56:]) == sum.Sum64()
	return m, ok && m.pageSize >= 1024 && m.pageSize <= 1<<24 && m.pageSize&(m.pageSize-1) == 0
}

// buckets returns the top-level buckets in order.
func (f *boltFile) buckets(ctx context.Context) ([]bucket, error) {
	var all []bucket
	err := f.descend(ctx, f.meta.root, bounds{}, bounds{}, 0, func(e entry) error {
		if e.flags != flagBucket || len(e.value) < bucketHeader {
			return damaged("%q at the top is not a bucket", e.key)
		}
		b := bucket{name: bytes.Clone(e.key), root: bo.Uint64(e.value)}
		if b.root == 0 {
			b.inline = bytes.Clone(e.value[bucketHeader:])
		}
		all = append(all, b)
		return nil
	})
	return all, err
}

// walk calls fn, in order, for the entries of a bucket whose keys are within want. It reads only
// the pages that may contain them.
func (f *boltFile) walk(ctx context.Context, b bucket, want bounds, fn func(entry) error) error {
	flat := func(e entry) error {
		if e.flags != 0 {
			return damaged("bucket %q: entry %q has unknown flags %#x", b.name, e.key, e.flags)
		}
		if !want.has(e.key) {
			return nil
		}
		return fn(e)
	}
	if b.inline == nil {
		return f.descend(ctx, b.root, bounds{}, want, 0, flat)
	}
	if len(b.inline) < pageHeaderSize {
		return damaged("bucket %q: its page of %d bytes is too short", b.name, len(b.inline))
	}
	p := parsePage(b.inline)
	if p.flags != flagLeaf {
		return damaged("bucket %q: its page has flags %#x", b.name, p.flags)
	}
	return p.leaves(bounds{}, flat)
}

// bounds is a range of keys: lo <= key < hi. nil means no limit.
type bounds struct{ lo, hi []byte }

func (b bounds) has(key []byte) bool {
	return bytes.Compare(key, b.lo) >= 0 && (b.hi == nil || bytes.Compare(key, b.hi) < 0)
}

func (b bounds) overlap(o bounds) bool {
	return (b.hi == nil || bytes.Compare(o.lo, b.hi) < 0) && (o.hi == nil || bytes.Compare(b.lo, o.hi) < 0)
}

// descend visits a page and its descendants whose keys may be within want. in is the range that the
// page's keys must be in, according to the branches above.
func (f *boltFile) descend(ctx context.Context, id uint64, in, want bounds, depth int, fn func(entry) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p, err := f.page(id, depth)
	if err != nil {
		return err
	}
	switch p.flags {
	case flagLeaf:
		return p.leaves(in, fn)
	case flagBranch:
		return f.children(ctx, p, in, want, depth, fn)
	}
	return damaged("page %d: flags %#x are neither a leaf's nor a branch's", id, p.flags)
}

func (f *boltFile) children(ctx context.Context, p page, in, want bounds, depth int, fn func(entry) error) error {
	if p.count == 0 {
		return damaged("page %d: a branch without children", p.id)
	}
	key, child, err := p.branch(0)
	for i := 0; i < p.count; i++ {
		if err != nil {
			return err
		}
		below := bounds{lo: key, hi: in.hi}
		next, nextChild := []byte(nil), uint64(0)
		if i+1 < p.count {
			if next, nextChild, err = p.branch(i + 1); err != nil {
				return err
			}
			below.hi = next
		}
		if err := p.inOrder(i, key, bounds{in.lo, below.hi}); err != nil {
			return err
		}
		if want.overlap(below) {
			if err := f.descend(ctx, child, below, want, depth+1, fn); err != nil {
				return err
			}
		}
		key, child = next, nextChild
	}
	return nil
}

// last returns the greatest key of a bucket, or nil if it is empty.
func (f *boltFile) last(ctx context.Context, b bucket) (key []byte, err error) {
	if b.inline != nil {
		err := f.walk(ctx, b, bounds{}, func(e entry) error { key = bytes.Clone(e.key); return nil })
		return key, err
	}
	p, _, err := f.leafAt(b.root, 1)
	if err != nil || p.count == 0 {
		return nil, err
	}
	e, err := p.leaf(p.count - 1)
	return bytes.Clone(e.key), err
}

// leafAt returns the leaf at a place in a tree, from 0 to 1, and how many leaves the tree would have if all its branches
// were like those on the way. The mean of that over all places is the true number (Knuth's estimate of a tree's size).
func (f *boltFile) leafAt(id uint64, place float64) (leaf page, leaves float64, err error) {
	leaves = 1
	for depth := 0; ; depth++ {
		p, err := f.page(id, depth)
		if err != nil || p.flags == flagLeaf {
			return p, leaves, err
		}
		if p.flags != flagBranch || p.count == 0 {
			return p, 0, damaged("page %d: flags %#x and %d elements are not valid in a tree", id, p.flags, p.count)
		}
		place *= float64(p.count)
		child := min(int(place), p.count-1)
		place, leaves = place-float64(child), leaves*float64(p.count)
		_, id, err = p.branch(child)
		if err != nil {
			return p, 0, err
		}
	}
}

// page reads a page with its overflow pages. Each depth has its own window, so that the pages above and the bounds that
// refer to them stay valid.
func (f *boltFile) page(id uint64, depth int) (page, error) {
	if depth >= maxTreeDepth {
		return page{}, damaged("page %d: the tree is deeper than %d", id, maxTreeDepth)
	}
	header, err := f.read(id, 1, depth)
	if err != nil {
		return page{}, err
	}
	p := parsePage(header)
	if p.id != id {
		return page{}, damaged("page %d says that it is page %d", id, p.id)
	}
	if p.overflow > 0 {
		if p.data, err = f.read(id, p.overflow+1, depth); err != nil {
			return page{}, err
		}
	}
	if f.claimed != nil {
		if err := f.claim(id, p.overflow+1); err != nil {
			return page{}, err
		}
	}
	return p, nil
}

func (f *boltFile) read(id, pages uint64, depth int) ([]byte, error) {
	if id < 2 || id >= f.meta.high || pages > f.meta.high-id {
		return nil, damaged("page %d and %d after it are outside the file's %d", id, pages-1, f.meta.high)
	}
	b, err := f.windows[depth].read(f.r, int64(id)*f.pageSize, int64(pages)*f.pageSize, f.meta.size())
	if errors.Is(err, io.EOF) {
		return nil, damaged("it is cut off inside page %d", id)
	}
	return b, err
}

func (f *boltFile) claim(id, pages uint64) error {
	for ; pages > 0; id, pages = id+1, pages-1 {
		if id >= f.meta.high {
			return damaged("page %d is outside the file's %d", id, f.meta.high)
		}
		if f.claimed.has(id) {
			return damaged("page %d is used twice", id)
		}
		f.claimed.set(id)
	}
	return nil
}

// checkFreelist claims the free pages. If the tree used one of them too, etcd's next write would
// overwrite it. Snapshots of etcd have no free list (NoFreelistSync).
func (f *boltFile) checkFreelist() error {
	if f.meta.freelist == noFreelist {
		return nil
	}
	p, err := f.page(f.meta.freelist, 0)
	if err != nil {
		return err
	}
	if p.flags != flagFreelist {
		return damaged("page %d: flags %#x are not a free list's", p.id, p.flags)
	}
	ids, count := p.data[pageHeaderSize:], uint64(p.count)
	if count == 0xFFFF { // the count didn't fit into 16 bits, so it is the first element
		count, ids = bo.Uint64(ids), ids[8:]
	}
	if count > uint64(len(ids)/8) {
		return damaged("page %d: a free list of %d pages does not fit", p.id, count)
	}
	for ; count > 0; count, ids = count-1, ids[8:] {
		if id := bo.Uint64(ids); id < 2 || f.claim(id, 1) != nil {
			return damaged("page %d is free and in use", id)
		}
	}
	return nil
}

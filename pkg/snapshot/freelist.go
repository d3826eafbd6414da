package snapshot

import (
	"os"
)

// ListFreePages adds a list of its free pages to an unchanged copy of f's database, without the sha256. etcd stores none,
// and without one bbolt reads every page when it opens the file, and keeps a map of them in memory.
func (f *File) ListFreePages(database *os.File) error {
	if f.layout == nil || f.layout.meta.freelist != noFreelist {
		return nil
	}
	meta, size := f.layout.meta, int(f.layout.meta.pageSize)
	list := make([]byte, pageHeaderSize+8) // the long form, whose first element is the count
	for id := uint64(2); id < meta.high; id++ {
		if !f.layout.used.has(id) {
			list = bo.AppendUint64(list, id)
		}
	}
	bo.PutUint64(list[pageHeaderSize:], uint64((len(list)-pageHeaderSize)/8-1))
	pages := (len(list) + size - 1) / size
	list = append(list, make([]byte, pages*size-len(list))...)
	putHeader(list, page{id: meta.high, flags: flagFreelist, count: 0xFFFF, overflow: uint64(pages - 1)})
	if _, err := database.WriteAt(list, meta.size()); err != nil {
		return err
	}
	meta.freelist, meta.high = meta.high, meta.high+uint64(pages)
	for range 2 { // both, so that neither has a state without the list
		meta.txid++
		if _, err := database.WriteAt(meta.page(), int64(meta.txid%2)*int64(size)); err != nil {
			return err
		}
	}
	return nil
}

// page returns the start of the page that has this meta. bbolt alternates between pages 0 and 1.
func (m boltMeta) page() []byte {
	return pageMeta{PageSize: m.pageSize, Root: m.root, Freelist: m.freelist, Pages: m.high, Transaction: m.txid}.Page()
}

func putHeader(b []byte, p page) {
	bo.PutUint64(b, p.id)
	bo.PutUint16(b[8:], p.flags)
	bo.PutUint16(b[10:], uint16(p.count))
	bo.PutUint32(b[12:], uint32(p.overflow))
}

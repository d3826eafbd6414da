package snapshot

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
)

const (
	// fewest is how many elements a page gets even if they overflow. bbolt panics when it deletes below a branch with only
	// one (node.rebalance).
	fewest = 2
	// most is how many elements a page's header can count.
	most = math.MaxUint16 - 1
)

// PageTree is a bucket that is being written. Its keys must ascend.
type PageTree struct {
	w        *PageWriter
	flags    uint32 // of the leaves' elements
	last     []byte // key
	leaf     node
	branches []*node // the open one of each level, from the leaves up
}

// node is a page that is not written yet.
type node struct {
	elements []element
	data     []byte // their keys and values
}

type element struct {
	key, value int    // sizes
	child      uint64 // in a branch
}

func (n *node) size() int { return headerSize + len(n.elements)*elementSize + len(n.data) }

func (n *node) firstKey() []byte { return n.data[:n.elements[0].key] }

// Put adds an entry, and copies it. An error of the file may come from a later call, or from Commit.
func (t *PageTree) Put(key, value []byte) error {
	if err := t.advance(key); err != nil {
		return err
	}
	if n := len(t.leaf.elements); n == most || n >= fewest && t.leaf.size()+elementSize+len(key)+len(value) > t.w.fill {
		t.closeLeaf()
	}
	t.leaf.elements = append(t.leaf.elements, element{key: len(key), value: len(value)})
	t.leaf.data = append(append(t.leaf.data, key...), value...)
	return t.w.err
}

// PutAll is Put for each of the entries, in order.
func (t *PageTree) PutAll(entries map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if err := t.Put([]byte(key), entries[key]); err != nil {
			return err
		}
	}
	return nil
}

// Link adds all entries of an older leaf, which begins with the key first.
func (t *PageTree) Link(first []byte, leaf uint64) error {
	if err := t.advance(first); err != nil {
		return err
	}
	t.closeLeaf()
	t.addChild(0, first, leaf)
	return t.w.err
}

func (t *PageTree) advance(key []byte) error {
	if bytes.Compare(key, t.last) <= 0 { // bbolt has no empty key either
		return fmt.Errorf("the key %q can't follow %q", key, t.last)
	}
	t.last = append(t.last[:0], key...)
	return nil
}

func (t *PageTree) closeLeaf() {
	if len(t.leaf.elements) > 0 {
		t.addChild(0, t.leaf.firstKey(), t.write(&t.leaf, pagesFlagLeaf))
		t.leaf = node{t.leaf.elements[:0], t.leaf.data[:0]}
	}
}

// addChild adds a page to the open branch of a level. A full branch leaves its last children to the next one, which may
// get no others.
func (t *PageTree) addChild(level int, first []byte, child uint64) {
	if level == len(t.branches) {
		t.branches = append(t.branches, &node{})
	}
	open := t.branches[level]
	open.elements, open.data = append(open.elements, element{key: len(first), child: child}), append(open.data, first...)
	n := len(open.elements)
	if n < 2*fewest || open.size() <= t.w.fill && n < most {
		return
	}
	rest, end := open.elements[n-fewest:], len(open.data)
	for _, e := range rest {
		end -= e.key
	}
	t.addChild(level+1, open.firstKey(), t.write(&node{open.elements[:n-fewest], open.data[:end]}, pagesFlagBranch))
	open.elements, open.data = append(open.elements[:0], rest...), append(open.data[:0], open.data[end:]...)
}

// root writes the open pages, and returns the highest.
func (t *PageTree) root() uint64 {
	if len(t.branches) == 0 {
		return t.write(&t.leaf, pagesFlagLeaf)
	}
	t.closeLeaf()
	for level := 0; ; level++ {
		open := t.branches[level]
		if len(open.elements) == 1 { // only the highest level can have so few
			return open.elements[0].child
		}
		t.addChild(level+1, open.firstKey(), t.write(open, pagesFlagBranch))
	}
}

// value completes a bucket, and returns its entry for the top level. A small one is inside that (Bucket.inlineable).
func (t *PageTree) value() []byte {
	if len(t.branches) > 0 || t.leaf.size() > t.w.size/4 {
		return bucketValue(t.root(), nil)
	}
	page := make([]byte, t.leaf.size())
	t.encode(page, 0, &t.leaf, pagesFlagLeaf)
	return bucketValue(0, page)
}

func (t *PageTree) write(n *node, kind uint16) uint64 {
	id, page := t.w.allocate(n.size())
	t.encode(page, id, n, kind)
	return id
}

func (t *PageTree) encode(page []byte, id uint64, n *node, kind uint16) {
	t.w.putHeader(page, id, kind, len(n.elements))
	data := headerSize + len(n.elements)*elementSize
	copy(page[data:], n.data)
	for i, e := range n.elements {
		at := headerSize + i*elementSize
		b, distance := page[at:at+elementSize], uint32(data-at)
		if kind == pagesFlagLeaf {
			order.PutUint32(b, t.flags)
			order.PutUint32(b[4:], distance)
			order.PutUint32(b[8:], uint32(e.key))
			order.PutUint32(b[12:], uint32(e.value))
		} else {
			order.PutUint32(b, distance)
			order.PutUint32(b[4:], uint32(e.key))
			order.PutUint64(b[8:], e.child)
		}
		data += e.key + e.value
	}
}

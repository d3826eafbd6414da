package snapshot

import (
	"bytes"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

const (
	// diskBlock is the size of what a file system loses at once. bbolt's pages begin at a multiple of it.
	diskBlock = 4096
	// strayZeros is how many zeros of the value itself may border on a lost block.
	strayZeros = 7
	// shortestTail is the fewest zeros at the end of an object that count as lost.
	shortestTail = 64
)

// lostBlocks counts the values of which a disk has lost a block. A large value goes on in pages without a header, so
// nothing else shows that.
type lostBlocks struct {
	values int
	first  string // a key
}

func (l *lostBlocks) see(r Record, e entry) {
	if hasLostBlock(e.value, e.offset, r.Value) {
		l.values++
		if l.values == 1 {
			l.first = string(r.Key)
		}
	}
}

// warning is zero if no value has lost a block.
func (l *lostBlocks) warning() warning.Warning {
	if l.values == 0 {
		return warning.Warning{}
	}
	return warning.Advisory(warning.State, "the disk may have lost a part of %s, such as %s: it has a whole page of zeros", etcd.Count(l.values, "value"), l.first)
}

// hasLostBlock reports whether a record, at offset in its page, has zeros that begin and end with blocks of the disk.
// Bitmaps and tar files have pages of zeros too, but those begin and end anywhere. value is the part of the record that
// its key stores.
func hasLostBlock(record []byte, offset int, value []byte) bool {
	isObject := bytes.HasPrefix(value, []byte("k8s")) || bytes.HasPrefix(value, []byte("{")) // these never end with many zeros
	for at := diskBlock - offset%diskBlock; at < len(record); at += diskBlock {
		if record[at] != 0 {
			continue
		}
		before := at - len(bytes.TrimRight(record[:at], "\x00"))
		length := len(record) - at - len(bytes.TrimLeft(record[at:], "\x00"))
		wholeBlocks := length >= diskBlock && length%diskBlock <= strayZeros
		tail := isObject && at+length == len(record) && length >= shortestTail
		if before <= strayZeros && (wholeBlocks || tail) {
			return true
		}
		at += length / diskBlock * diskBlock
	}
	return false
}

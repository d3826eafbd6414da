package apiserver

import (
	"math/bits"
	"sync"
)

// A type whose objects may be large is listed in small pages, which bounds what etcd builds but costs the API server about twice the
// work. After its first full backup, a recorder has seen every object and every change, and so knows how large a page can get.
const (
	pageBudget  = 8 << 20
	largestPage = 1000
)

// sizeCounts is how many values have a size of each bit length.
type sizeCounts [32]int64

// page returns how many objects stay within pageBudget even if they are the largest.
func (c *sizeCounts) page() (objects int64) {
	left := int64(pageBudget)
	for length := len(c) - 1; length >= 0; length-- {
		fitting := min(c[length], left>>length)
		objects, left = objects+fitting, left-fitting<<length
		if fitting < c[length] {
			return min(objects, largestPage)
		}
	}
	return largestPage
}

// seenSizes has the sizes of each type's values, from the start of its last whole list on.
type seenSizes struct {
	mu     sync.Mutex
	counts map[string]*sizeCounts // by folder
	whole  map[string]bool        // that list has come to its end
}

func (s *seenSizes) add(folder string, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.counts[folder]; c != nil && value != nil {
		c[min(bits.Len(uint(len(value))), len(c)-1)]++
	}
}

// beginList returns the size of a page for the list that begins, or 0 if it is not known.
func (s *seenSizes) beginList(folder string) (page int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts == nil {
		s.counts, s.whole = map[string]*sizeCounts{}, map[string]bool{}
	}
	if s.whole[folder] {
		page = s.counts[folder].page()
	}
	s.counts[folder], s.whole[folder] = &sizeCounts{}, false
	return page
}

func (s *seenSizes) endList(folder string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.whole[folder] = true
}

package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// The inventory says what the archive should have, so that a backup that vanishes is missed, whoever has started since.
//
// Writers add what they see, and pruning releases what it is about to delete. Several may do that at once, and not every store can
// order their writes. So each stores a page under a new name, with all that it has read in the other pages, and then deletes those.
// Readers merge the pages that they find.

const (
	inventoryVersion = 1
	inventoryFolder  = "inventory/"
	// maxPages is how many pages are read, from the newest. There are more only in a bucket that refuses deletions.
	maxPages = 16
	// maxListed limits the bases in a page to the oldest and the newest, so that it stays below maxPruned.
	maxListed = 10_000
)

var pagePattern = regexp.MustCompile(`^[0-9]{10}-[0-9a-f]{8}\.json$`)

// inventory is the content of one page, or of several that are merged.
type inventory struct {
	Version int `json:"version"`
	// Objects has each base as TIMELINE/NAME, with the store's time of its data in milliseconds, and each set of node files as nodes/NODE/NAME.
	Objects map[string]int64 `json:"objects,omitempty"`
	// Changes are the revisions in segments. At is the store's time of the last upload.
	Changes map[TimelineID][]Hole `json:"changes,omitempty"`
	// Released and ReleasedChanges were pruned, or a person has accepted their loss. They have the time of that.
	Released        map[string]time.Time  `json:"released,omitempty"`
	ReleasedChanges map[TimelineID][]Hole `json:"releasedChanges,omitempty"`
	// Emptied is a loss that only the bucket's versions have shown. It is over if Accepted is not before its beginning.
	Emptied  Loss      `json:"emptied,omitzero"`
	Accepted time.Time `json:"accepted,omitzero"`
	// Looked means that a writer has looked for such a loss. One that may not list the versions leaves that to the readers.
	Looked bool `json:"looked,omitempty"`

	pages   []string // the names of all pages in the store, ascending
	damaged bool     // the newest of them can't be read
	found   bool     // one of them could be read
}

func newInventory() *inventory {
	return &inventory{
		Version: inventoryVersion, Objects: map[string]int64{}, Changes: map[TimelineID][]Hole{},
		Released: map[string]time.Time{}, ReleasedChanges: map[TimelineID][]Hole{},
	}
}

func baseEntry(timeline TimelineID, m Mark) string { return string(timeline) + "/" + m.name("base") }

// merge adds another page.
func (v *inventory) merge(page *inventory) {
	for name, stored := range page.Objects {
		v.Objects[name] = max(v.Objects[name], stored)
	}
	for name, at := range page.Released {
		v.Released[name] = later(v.Released[name], at)
	}
	for id, ranges := range page.Changes {
		v.Changes[id] = mergeHoles(slices.Concat(v.Changes[id], ranges))
	}
	for id, ranges := range page.ReleasedChanges {
		v.ReleasedChanges[id] = mergeHoles(slices.Concat(v.ReleasedChanges[id], ranges))
	}
	if page.Emptied.Began.After(v.Emptied.Began) {
		v.Emptied = page.Emptied
	}
	v.Accepted, v.Looked = later(v.Accepted, page.Accepted), v.Looked || page.Looked
}

// readInventory merges the newest pages. It passes over those that can't be read. Errors are the store's.
func (a *Archive) readInventory(ctx context.Context) (v *inventory, err error) {
	read := func(ctx context.Context, name string) (*inventory, error) {
		page := &inventory{}
		_, err := a.getDocument(ctx, recordsFolder, inventoryFolder+name, page)
		if errors.Is(err, ErrCold) { // no writer has been here for a long time
			return newInventory(), nil
		}
		if errors.Is(err, ErrDamaged) || err == nil && page.Version != inventoryVersion {
			return nil, nil
		}
		return page, err
	}
	for range 10 { // a newer page may replace the listed ones
		v = newInventory()
		v.pages, err = a.bucket.names(ctx, a.key(recordsFolder, inventoryFolder))
		if err != nil {
			return nil, err
		}
		v.pages = slices.DeleteFunc(v.pages, func(name string) bool { return !pagePattern.MatchString(name) })
		slices.Sort(v.pages)
		for page, failure := range askAhead(ctx, v.newestPages(), read) {
			err, v.damaged = failure, page == nil
			if page != nil && err == nil {
				v.merge(page)
				v.found = true
			}
		}
		if !errors.Is(err, ErrNotFound) {
			break
		}
	}
	return v, err
}

func (v *inventory) newestPages() []string { return v.pages[max(len(v.pages)-maxPages, 0):] }

// settled returns the page to store: without what is released. A release stays for a day, and while another page needs it, because
// a writer that has listed the archive just before may still add the object.
func (v *inventory) settled(now time.Time) *inventory {
	next := newInventory()
	next.Emptied, next.Accepted, next.Looked = v.Emptied, v.Accepted, v.Looked
	names := slices.Sorted(maps.Keys(v.Objects))
	if len(names) > maxListed {
		names = slices.Delete(names, maxListed/2, len(names)-maxListed/2)
	}
	for _, name := range names {
		if _, released := v.Released[name]; !released {
			next.Objects[name] = v.Objects[name]
		}
	}
	for name, at := range v.Released {
		if _, listed := v.Objects[name]; listed || now.Sub(at).Abs() < day {
			next.Released[name] = at
		}
	}
	for id := range v.Changes {
		if expected := v.expectedChanges(id); len(expected) > 0 {
			next.Changes[id] = expected
		}
	}
	for id, ranges := range v.ReleasedChanges {
		for _, h := range ranges {
			if touches(v.Changes[id], h.First, h.Last) || now.Sub(h.At).Abs() < day {
				next.ReleasedChanges[id] = append(next.ReleasedChanges[id], h)
			}
		}
	}
	return next
}

// rewrittenIn returns the objects of a timeline that the store dates later than the inventory does.
func (v *inventory) rewrittenIn(c *Contents) ([]Base, []Segment) {
	bases := slices.DeleteFunc(slices.Clone(c.Bases), func(b Base) bool {
		stored, listed := v.Objects[baseEntry(c.Timeline.ID, b.Mark)]
		return !listed || b.Stored.UnixMilli() <= stored
	})
	return bases, c.storedAfter(v.Changes[c.Timeline.ID])
}

// expectedChanges returns the revisions that the segments of a timeline should have.
func (v *inventory) expectedChanges(id TimelineID) []Hole {
	return outside(v.Changes[id], spansOf(v.ReleasedChanges[id]))
}

func spansOf(ranges []Hole) (spans []Span) {
	for _, h := range ranges {
		spans = append(spans, Span{First: h.First, Last: h.Last})
	}
	return spans
}

// rangesOf returns the revisions in some segments.
func rangesOf(segments []Segment, at time.Time) (ranges []Hole) {
	for _, s := range segments {
		ranges = append(ranges, Hole{s.First, s.Last, at})
	}
	return mergeHoles(ranges)
}

// putInventory stores v as a new page, and deletes the older ones.
func (a *Archive) putInventory(ctx context.Context, v *inventory) error {
	const lastPage = 9_999_999_999
	var number int64
	if n := len(v.pages); n > 0 {
		digits, _, _ := strings.Cut(v.pages[n-1], "-")
		number, _ = strconv.ParseInt(digits, 10, 64) // pagePattern has checked it
	}
	name := fmt.Sprintf("%010d-%08x.json", min(number+1, lastPage), rand.Uint32())
	if err := a.putDocument(ctx, recordsFolder, inventoryFolder+name, v.settled(deadline.ClockOf(ctx)()), nil); err != nil {
		return fmt.Errorf("store the archive's inventory: %w", err)
	}
	older := v.pages
	v.pages, v.damaged = []string{name}, false
	for _, old := range older { // the oldest first, or one would be read again without the releases that came after it
		if a.remove(ctx, recordsFolder, inventoryFolder+old) != nil {
			break // a bucket may refuse deletions, and the pages do no harm
		}
	}
	return nil
}

// release notes what a Pruning deletes, so that it is not missed. An archive without an inventory misses nothing.
func (a *Archive) release(ctx context.Context, p *Pruning) error {
	if len(p.Bases)+len(p.Segments) == 0 {
		return nil
	}
	v, err := a.readInventory(ctx)
	if err != nil || len(v.pages) == 0 {
		return err
	}
	now := deadline.ClockOf(ctx)().UTC()
	for _, b := range p.Bases {
		v.Released[baseEntry(p.Timeline, b.Mark)] = now
	}
	v.merge(&inventory{ReleasedChanges: map[TimelineID][]Hole{p.Timeline: rangesOf(p.Segments, now)}})
	return a.putInventory(ctx, v)
}

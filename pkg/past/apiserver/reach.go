package apiserver

import (
	"context"
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// findCompaction searches for the oldest revision that can be listed, given that an earlier one can't.
func (s *Source) findCompaction(ctx context.Context, forgotten int64) error {
	s.compacting.Lock()
	defer s.compacting.Unlock()
	if s.compacted.Load() > forgotten {
		return nil
	}
	head, err := s.reference.revision(ctx, 0)
	low, high := forgotten+1, head
	for middle := low; err == nil && low < high; middle = low + (high-low)/2 {
		if _, err = s.reference.revision(ctx, middle); errors.Is(err, past.ErrForgotten) {
			low, err = middle+1, nil
		} else {
			high = middle
		}
	}
	if err == nil {
		s.compacted.Store(high)
	}
	return err
}

// listOldest lets the journal begin no later than etcd's history.
func (t *table) listOldest(ctx context.Context) error {
	for range mostTries {
		oldest := t.source.compacted.Load()
		if t.journal.knownAfter(0) <= oldest {
			break
		}
		if err := t.sample(ctx, oldest); !errors.Is(err, past.ErrForgotten) {
			return err
		}
		if err := t.source.findCompaction(ctx, oldest); err != nil {
			return err
		}
	}
	return nil
}

// start returns the revision after which the type's changes are known, or can be searched for.
func (t *table) start() int64 { return min(t.journal.knownAfter(0), t.source.compacted.Load()) }

// exactFrom returns the oldest revision at which every object of the type is known as it was.
func (t *table) exactFrom() int64 {
	from := t.journal.knownAfter(0)
	for l := range t.journal.in(below(t.folder)) {
		if first := l.versions[0]; first.opening && first.value == nil {
			from = max(from, first.until+1)
		}
	}
	return min(from, t.source.compacted.Load())
}

// setFloor sets the oldest revision of [Source.Bounds] from what the journals have.
func (s *Source) setFloor() {
	earliest, exact := s.floor.Load(), int64(0)
	for t := range journalsOf(followed(s.all())) {
		earliest, exact = min(earliest, t.start()), max(exact, t.exactFrom())
	}
	if s.options.Deletions || exact == 0 {
		s.floor.Store(earliest)
	} else {
		s.floor.Store(min(exact, s.head.Load()))
	}
}

// Compacted returns the revision at which etcd's own history begins. Only the watch cache has earlier changes.
func (s *Source) Compacted() int64 { return s.compacted.Load() }

// asked returns the tables whose deletions the caller has asked for. A question about one namespace needs the cluster-scoped
// types only for a plan.
func (s *Source) asked() []*table {
	return slices.DeleteFunc(followed(s.all()), func(t *table) bool { return s.options.Within != "" && !t.namespaced && t.folder != namespaces })
}

// Reach returns the revision after which the deletions of all types that are read are known, apart from [Source.Gaps].
func (s *Source) Reach() int64 {
	reach := s.floor.Load()
	for t := range journalsOf(s.asked()) {
		reach = max(reach, t.start(), t.journal.lost)
	}
	return reach
}

// Forgotten returns the types whose history begins later than a revision, so that any deletion since then may be missing. An
// object with too many changes counts only if it is in one of some namespaces, or if none is given.
func (s *Source) Forgotten(after int64, namespaces ...string) (types []string) {
	for t := range journalsOf(s.asked()) {
		begin := max(t.start(), t.journal.lost)
		for namespace, busy := range t.journal.busy {
			if len(namespaces) == 0 || slices.Contains(namespaces, namespace) {
				begin = max(begin, busy)
			}
		}
		if begin > after {
			types = append(types, t.name())
		}
	}
	return types
}

// Focus names the last revision before the caller's period. Gaps are then searched for all objects that existed at it.
func (s *Source) Focus(revision int64) {
	s.focus.Store(revision)
	for t := range journalsOf(s.all()) {
		t.journal.searchedTo = min(t.journal.searchedTo, max(revision-1, 0))
	}
}

// Gaps returns the types of which an object may be missing, if it was both created and deleted after a revision.
func (s *Source) Gaps(after int64) (types []string) {
	for t := range journalsOf(s.asked()) {
		if slices.ContainsFunc(t.journal.gaps(max(after, t.start())), func(g stretch) bool { return t.usedBy(g.to) }) {
			types = append(types, t.name())
		}
	}
	return types
}

// usedBy reports whether a gap may hide something. That of a custom resource may only be the time before its definition.
func (t *table) usedBy(revision int64) bool {
	for l := range t.journal.in(below(t.folder)) {
		if l.versions[0].revision <= revision {
			return true
		}
	}
	return !t.custom()
}

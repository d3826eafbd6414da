package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Changes implements [past.Source]. Within a gap, it has every version of a single key. Of several keys it has the
// deletions, and the last write of each object: with [Options.Deletions], only if its key has a deletion. The changes of all
// keys have some renewals of Leases, which date the deletions.
func (s *Source) Changes(ctx context.Context, key string, from, to int64) iter.Seq2[past.Change, error] {
	return func(yield func(past.Change, error) bool) {
		changes, err := s.changes(ctx, key, stretch{from - 1, to})
		if err != nil {
			yield(past.Change{}, err)
			return
		}
		for _, change := range changes {
			if !yield(change, nil) {
				return
			}
		}
	}
}

func (s *Source) changes(ctx context.Context, key string, period stretch) (changes []past.Change, err error) {
	span := below(key)
	tables, several, err := s.within(span)
	if err != nil || period.to <= period.from {
		return nil, err
	}
	if err := s.complete(ctx, tables, span, several, period); err != nil {
		return nil, err
	}
	if floor := s.floor.Load(); period.from < floor-1 {
		return nil, fmt.Errorf("%w: it was compacted at %d", past.ErrForgotten, floor)
	}
	var adding sync.Mutex
	err = eachJournal(ctx, tables, several, func(ctx context.Context, t *table) error {
		some, err := t.changes(ctx, span, period)
		adding.Lock()
		defer adding.Unlock()
		changes = append(changes, some...)
		return err
	})
	if err == nil && key == Prefix {
		changes, err = s.withRenewals(ctx, changes, period)
	}
	slices.SortStableFunc(changes, func(a, b past.Change) int { return cmp.Compare(a.ModRevision, b.ModRevision) })
	return changes, err
}

// complete lets the journals have the deletions that a span has in a period.
func (s *Source) complete(ctx context.Context, tables []*table, span past.Span, several bool, period stretch) error {
	err := each(ctx, tables, func(ctx context.Context, t *table) error { return t.follow(ctx, several) })
	if err == nil {
		err = eachJournal(ctx, tables, several, func(ctx context.Context, t *table) error { return t.advance(ctx, period.to) })
	}
	if err != nil {
		return err
	}
	s.searching.Lock()
	defer s.searching.Unlock()
	hasGap := false
	for t := range journalsOf(tables) {
		after := max(period.from, t.start())
		if !isKey(span) { // one key is searched more closely
			after = max(after, t.journal.searchedTo)
		}
		gaps := t.journal.gaps(after)
		hasGap = hasGap || len(gaps) > 0 && gaps[0].from < period.to
	}
	if hasGap {
		err = s.searchGaps(ctx, tables, span, several)
	}
	s.setFloor()
	return err
}

// changes returns those whose values can be read, also with an error. It reads the deleted objects too, because etcd may
// forget them before the caller asks.
func (t *table) changes(ctx context.Context, span past.Span, period stretch) (changes []past.Change, err error) {
	var written, deleted []entry
	options := t.source.options
	all := isKey(span) || !options.Deletions && !options.Writes
	for l := range t.journal.in(span) {
		start := t.start()
		if unlinked := l.lastUnlinked(); t.needsWrites(l) && unlinked > max(start, period.from) {
			start, t.journal.busy[l.namespace] = unlinked, max(t.journal.busy[l.namespace], unlinked)
		}
		matters := all || t.needsWrites(l) || slices.ContainsFunc(t.journal.lives[l.key], func(l *life) bool { return l.began() > start })
		for _, v := range l.versions {
			known, wanted := !v.opening && v.revision > start, matters || t.journal.watches(v.revision)
			if known && wanted && period.has(v.revision) {
				written = append(written, entry{l, v})
			}
		}
		if v := l.at(l.began() - 1); v != nil && t.source.options.Deletions && period.has(l.began()) {
			deleted = append(deleted, entry{l, v})
		}
	}
	entries := slices.Concat(written, deleted)
	err = t.fill(ctx, entries)
	unknown := map[*life]bool{}
	for _, e := range entries[len(written):] {
		unknown[e.life] = e.value == nil
	}
	byLife := map[*life][]past.Change{}
	for _, e := range entries[:len(written)] {
		change := past.Change{KeyValue: e.keyValue(false)}
		if e.version == e.versions[0] && !e.marked { // the search of a gap may have found it after the caller's first read
			change.CreateRevision = e.revision
		} else if change.CreateRevision == e.revision { // a guess from before that search, which would make this a creation
			change.CreateRevision--
		}
		if e.value != nil {
			byLife[e.life] = append(byLife[e.life], change)
		}
	}
	for l := range t.journal.in(span) {
		if period.has(l.gone) {
			byLife[l] = append(byLife[l], past.Change{KeyValue: past.KeyValue{Key: l.key, ModRevision: l.gone}, Deleted: true})
		}
		if !unknown[l] {
			changes = append(changes, byLife[l]...)
		}
	}
	return changes, err
}

// mostRenewals is how many of a period's deletions are dated. Each of the others has the time of an earlier one that is near.
const mostRenewals = 64

// withRenewals adds the Leases of the control plane as they were at the deletions among changes. A watch would have all
// renewals, but seldom reaches back far enough.
func (s *Source) withRenewals(ctx context.Context, changes []past.Change, period stretch) ([]past.Change, error) {
	var deletions []int64
	for _, change := range changes {
		object, _ := registry.Metadata(change.Value)
		deletes := change.Deleted || object != nil && object.DeletionTimestamp != nil
		if (deletes || s.options.Writes) && change.ModRevision >= s.compacted.Load() {
			deletions = append(deletions, change.ModRevision)
		}
	}
	var adding sync.Mutex
	err := each(ctx, afterLongestPauses(deletions, mostRenewals), func(ctx context.Context, revision int64) error {
		renewals, err := s.renewalsAt(ctx, revision)
		adding.Lock()
		defer adding.Unlock()
		for _, kv := range renewals {
			if period.has(kv.ModRevision) {
				changes = append(changes, past.Change{KeyValue: kv})
			}
		}
		return err
	})
	return changes, err
}

// renewalsAt returns the Leases of the control plane at a revision. There are none if they can't be read.
func (s *Source) renewalsAt(ctx context.Context, revision int64) (renewals []past.KeyValue, err error) {
	err = s.read(ctx, below(leases+metav1.NamespaceSystem+"/"), revision, false, func(kv past.KeyValue) bool {
		renewals = append(renewals, kv)
		return true
	})
	if past.IsUnread(err) || errors.Is(err, past.ErrForgotten) {
		return nil, nil
	}
	return renewals, err
}

// Dependents returns the objects that name one of some owners at the newest revision, and are not being deleted.
func (s *Source) Dependents(ctx context.Context, isOwner func(types.UID) bool) (found []past.KeyValue, err error) {
	_, head, err := s.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	var adding sync.Mutex
	err = eachJournal(ctx, followed(s.all()), true, func(ctx context.Context, t *table) error {
		all, err := t.entries(ctx, below(t.folder), head, true)
		all = slices.DeleteFunc(all, func(e entry) bool { return e.marked || !slices.ContainsFunc(e.owners, isOwner) })
		if err == nil {
			err = t.fill(ctx, all)
		}
		adding.Lock()
		defer adding.Unlock()
		for _, e := range all {
			if e.value != nil {
				found = append(found, e.keyValue(false))
			}
		}
		return err
	})
	return found, err
}

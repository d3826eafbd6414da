package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

const mostBytes = 1 << 30

// errTooMuch means that the history has too many changes to keep them in memory, or to search for them.
var errTooMuch = hint.New("too much has changed in the last minutes to read it through the API server",
	hint.Plain.Say("save what you need now: the command at shows it as it was, one type at a time"))

// count returns an error if a value doesn't fit into memory.
func (t *table) count(value []byte) error {
	t.bytes += int64(len(value))
	if t.source.bytes.Add(int64(len(value))) > mostBytes {
		return t.unreadable(errTooMuch)
	}
	return nil
}

// fill reads the values that entries lack. etcd may be compacted at any time, so it tries three revisions for each: one that
// many share, the last one at which the version is known to be current, and the present.
func (t *table) fill(ctx context.Context, entries []entry) error {
	compacted, lost := t.source.compacted.Load(), false
	for _, revisionOf := range []func(entry) (int64, bool){
		func(e entry) (int64, bool) { return min(max(e.listed, compacted), e.until), true },
		func(e entry) (int64, bool) { return e.until, true },
		func(e entry) (int64, bool) { return 0, e.gone == 0 && e.version == e.last() },
	} {
		err := t.readValues(ctx, entries, revisionOf)
		if err != nil && !errors.Is(err, past.ErrForgotten) {
			return err
		}
		lost = lost || err != nil
	}
	for _, e := range entries {
		switch {
		case e.value != nil:
		case !lost:
			return t.unreadable(fmt.Errorf("read %s at revision %d: %w", e.key, e.until, errInexact))
		case !t.source.options.Deletions:
			return forgotten(e.until)
		case !e.borrowNext():
			t.journal.lost = max(t.journal.lost, e.began())
		}
	}
	return nil
}

// readValues lists the entries without a value, each at its revision. If some revisions are forgotten, it reads the others.
func (t *table) readValues(ctx context.Context, entries []entry, revisionOf func(entry) (int64, bool)) error {
	lacking, wanted := map[int64][]*life{}, map[*version]bool{}
	for i, e := range entries {
		e.version = cmp.Or(e.at(e.revision), e.version) // it may have turned out to be the opening version
		entries[i] = e
		if e.value == nil && e.gone > 0 {
			e.value = e.outline
		}
		if revision, tries := revisionOf(e); tries && e.value == nil && !wanted[e.version] {
			lacking[revision], wanted[e.version] = append(lacking[revision], e.life), true
		}
	}
	var looks []look
	for revision, lives := range lacking {
		looks = append(looks, t.looksFor(lives, revision)...)
	}
	var keeping sync.Mutex
	var lost error
	err := each(ctx, looks, func(ctx context.Context, l look) (full error) {
		err := t.list(ctx, l.scope, l.revision, true, t.pageSize(), func(page listing) bool {
			keeping.Lock()
			defer keeping.Unlock()
			full = t.keep(page, wanted)
			return full == nil
		})
		if !errors.Is(err, past.ErrForgotten) {
			return cmp.Or(err, full)
		}
		keeping.Lock()
		defer keeping.Unlock()
		lost = err
		return nil
	})
	return cmp.Or(err, lost)
}

// keep keeps the values that are wanted, and those of deleted objects, which will be.
func (t *table) keep(page listing, wanted map[*version]bool) error {
	for _, s := range page.objects {
		l := t.journal.find(s)
		if l == nil {
			continue
		}
		l.identifyOpening(s, page.revision)
		v := l.at(s.revision)
		lacking := v != nil && v.revision == s.revision && v.value == nil
		if lacking && (wanted[v] || l.began() > 0) {
			v.value = s.value
			if err := t.count(s.value); err != nil {
				return err
			}
		}
	}
	return nil
}

// borrowNext gives a forgotten version the value of the next one that is known, and reports whether there is one. If that
// write has begun the object's deletion, the value has no mark.
func (e entry) borrowNext() bool {
	i := slices.IndexFunc(e.versions, func(v *version) bool { return v.revision > e.revision && v.value != nil })
	if i < 0 {
		return false
	}
	next := e.versions[i]
	e.value = next.value
	if marks := next.justMarked || !e.opening; marks && next.marked && !e.marked {
		e.value = withoutMark(next.value)
	}
	return true
}

// withoutMark returns an object without what a request to delete it has added.
func withoutMark(value []byte) []byte {
	var o unstructured.Unstructured
	if err := o.UnmarshalJSON(value); err != nil {
		return value
	}
	added := []string{metav1.FinalizerDeleteDependents, metav1.FinalizerOrphanDependents, "customresourcecleanup.apiextensions.k8s.io"}
	o.SetFinalizers(slices.DeleteFunc(o.GetFinalizers(), func(name string) bool { return slices.Contains(added, name) }))
	o.SetDeletionTimestamp(nil)
	o.SetDeletionGracePeriodSeconds(nil)
	unmarked, err := o.MarshalJSON()
	if err != nil {
		return value
	}
	return unmarked
}

package apiserver

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/bits"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

const (
	mostLooks = 20_000 // for one type

	// Within a gap, one key is looked for at keySamples revisions, and a type at typeSamples, and before mostBursts of deletions.
	keySamples  = 64
	typeSamples = 2
	mostBursts  = 4
	burstRounds = 2 // what the first has found may show an earlier beginning
	// mostVersions is how many versions of each object are looked for within gaps, with [Options.Writes].
	mostVersions = 64
	// fewVersions are looked for one by one. After that, halving finds the change among many writes of the status.
	fewVersions = 6

	// historyBits ends the search for a removal when it is known to one part in 262,144 of etcd's history, and no other known
	// write lies in that part. That is 2 milliseconds of 10 minutes, and usually exact if revisions are counted.
	historyBits = 18
	// fewRemovals are searched for exactly all the same, so that a hint can name the revision just before one.
	fewRemovals = 5
)

// look is a list of a part of a type.
type look struct {
	scope
	revision int64
}

// looksFor returns the cheapest lists that show some objects at a revision.
func (t *table) looksFor(lives []*life, revision int64) (looks []look) {
	common := scope{namespace: lives[0].namespace}
	if slices.ContainsFunc(lives, func(l *life) bool { return l.namespace != common.namespace }) {
		common = t.scope
	}
	if len(lives) > 1 && len(t.journal.nearest(below(t.key(common)), cmp.Or(revision, t.journal.head))) < len(lives)*t.objectsPerLook() {
		return []look{{scope{common.namespace, t.scope.name}, revision}}
	}
	for _, l := range lives {
		looks = append(looks, look{l.scope, revision})
	}
	return looks
}

// lookAt adds lists to the journal. It passes over the revisions that were compacted meanwhile, and returns the last of those.
func (t *table) lookAt(ctx context.Context, looks []look) (forgotten int64, err error) {
	t.looks += len(looks)
	if t.looks > mostLooks {
		return 0, t.unreadable(errTooMuch)
	}
	type answer struct {
		look
		all []sighting
		err error
	}
	answers := make([]*answer, len(looks))
	for i, l := range looks {
		answers[i] = &answer{look: l, all: t.journal.certain(below(t.key(l.scope)), l.revision)}
	}
	err = each(ctx, answers, func(ctx context.Context, a *answer) error {
		a.all, a.err = t.collectBeside(ctx, a.scope, a.revision, a.all)
		if errors.Is(a.err, past.ErrForgotten) {
			return nil
		}
		return a.err
	})
	if err != nil {
		return 0, err
	}
	for _, a := range answers {
		if a.err != nil {
			forgotten = max(forgotten, a.revision)
		} else {
			t.journal.see(below(t.key(a.scope)), a.revision, a.all)
		}
	}
	return forgotten, nil
}

// dating is the search for the revisions of one type's deletions.
type dating struct {
	*table
	single    bool    // it is for one key, and finds every version
	forgotten int64   // the revisions up to this one can't be listed
	ignored   int     // the number of low bits in which a removal's revision may be wrong
	writes    []int64 // the known ones of all types, in order; may be nil
}

// date finds the revisions at which the deletions in a span began and ended. It keeps their order among writes.
func (t *table) date(ctx context.Context, span past.Span, writes []int64) error {
	oldest := t.source.compacted.Load()
	d := dating{table: t, single: isKey(span), forgotten: oldest - 1, writes: writes}
	removals := 0
	for l := range t.journal.in(span) {
		if d.nextForRemoval(l) > 0 {
			removals++
		}
	}
	if removals > fewRemovals {
		d.ignored = max(bits.Len64(uint64(max(t.source.head.Load()-oldest, 0)))-historyBits, 0)
	}
	for {
		wanted := map[int64][]*life{}
		for l := range t.journal.in(span) {
			if revision := cmp.Or(d.nextForRemoval(l), d.nextForVersions(l)); revision > 0 {
				wanted[revision] = append(wanted[revision], l)
			}
		}
		var looks []look
		for revision, lives := range wanted {
			looks = append(looks, t.looksFor(lives, revision)...)
		}
		if len(looks) == 0 {
			return nil
		}
		lost, err := t.lookAt(ctx, looks)
		if err != nil {
			return err
		}
		d.forgotten = max(d.forgotten, lost)
	}
}

// skips reports whether an object is one of many that never come back.
func (d dating) skips(l *life) bool { return !d.single && d.remade() && l.last().controlled }

// nextForRemoval returns the revision that tells more about an object's removal, or 0. All objects are looked for at the same
// round numbers, so they share lists, and inexact results keep their order.
func (d dating) nextForRemoval(l *life) int64 {
	low, high := max(l.last().until, d.forgotten), l.gone-1
	if high <= low || l.settled || d.skips(l) {
		return 0
	}
	if differing := bits.Len64(uint64(low ^ high)); differing > d.ignored {
		return high >> (differing - 1) << (differing - 1)
	}
	if i, _ := slices.BinarySearch(d.writes, low+1); i < len(d.writes) && d.writes[i] <= l.gone {
		return min(d.writes[i], high)
	}
	return 0
}

// nextForVersions returns the revision that shows what preceded a mark, or any version of a single key. It returns 0 if that is
// known, and while the object's removal is searched for.
func (d dating) nextForVersions(l *life) int64 {
	if d.skips(l) || d.nextForRemoval(l) > 0 {
		return 0
	}
	every := d.single || d.needsWrites(l) && len(l.versions) < mostVersions
	for i, v := range l.versions {
		precedesMark := v.opening && i+1 < len(l.versions) && l.versions[i+1].marked
		wanted, follows := every || v.marked || precedesMark, i > 0 && l.versions[i-1].until == v.revision-1
		if !wanted || v.linked || v.revision-1 <= d.forgotten {
			continue
		}
		if v.opening {
			v.linked = true // until the list replaces it
			return v.revision
		}
		if follows {
			continue
		}
		if forWrites := every && !d.single; forWrites && !v.marked && v.content != 0 {
			if middle, skip := d.halve(l, i); skip {
				v.linked = true
				continue
			} else if middle > 0 {
				return middle
			}
		}
		v.linked = true
		return v.revision - 1
	}
	return 0
}

// halve looks at the unknown time before a version. It reports skip if only the status has changed in it. Otherwise it returns the
// revision in its middle, or 0 if the one just before the version is the better guess.
func (d dating) halve(l *life, i int) (middle int64, skip bool) {
	v, low := l.versions[i], d.forgotten
	switch {
	case i > 0 && l.versions[i-1].content == v.content:
		return 0, true
	case len(l.versions) < fewVersions:
		return 0, false
	case i > 0:
		low = max(low, l.versions[i-1].until)
	case l.probed < v.revision: // it didn't exist yet
		low = max(low, l.probed)
	}
	if v.revision-low < 3 {
		return 0, false
	}
	middle = low + (v.revision-low)/2
	if i == 0 {
		l.probed = middle
	}
	return middle, false
}

// endBy takes a revision for that of an undated removal, although that may have been earlier.
func (l *life) endBy(revision int64) {
	if l.undated() && revision > l.last().until {
		l.gone, l.settled = min(l.gone, revision), true
	}
}

// search dates the deletions of a span. It also looks for objects that existed only within a gap, at revisions that are spread
// evenly over it.
func (t *table) search(ctx context.Context, span past.Span) error {
	samples := int64(typeSamples)
	if isKey(span) {
		samples = keySamples
	}
	var revisions []int64
	for _, g := range t.journal.gaps(t.source.compacted.Load()) {
		step, rest := (g.to-g.from)/(samples+1), (g.to-g.from)%(samples+1)
		for i := int64(1); i <= samples; i++ {
			revisions = append(revisions, g.from+step*i+rest*i/(samples+1))
		}
	}
	return t.searchAt(ctx, span, revisions)
}

// searchAt looks for unknown objects of a key or of the whole type at some revisions, and dates the deletions of a span.
func (t *table) searchAt(ctx context.Context, span past.Span, revisions []int64) error {
	j, part := t.journal, t.scope
	if isKey(span) {
		part = t.scopeOf(span)
	} else if t.remade() && part.namespace == "" { // they are many, and nearly all have a controller
		revisions = nil
	}
	if err := t.date(ctx, span, nil); err != nil { // so that it is known how many there were
		return err
	}
	var looks []look
	for _, revision := range revisions {
		l := look{part, revision}
		if j.knows(revision) || j.searched[l] {
			continue
		}
		j.searched[l] = true
		same, err := t.hasOnly(ctx, part, revision, j.living(below(t.key(part)), revision))
		if err != nil && !errors.Is(err, past.ErrForgotten) {
			return err
		}
		if !same {
			looks = append(looks, l)
		}
	}
	if _, err := t.lookAt(ctx, looks); err != nil {
		return err
	}
	return t.date(ctx, span, nil)
}

// searchGaps finds the deletions of a span that no watch has shown. What a namespace or a definition had is listed just
// before its deletion, and needs no dates of its own. What other deletions took with them is looked for just before those.
func (s *Source) searchGaps(ctx context.Context, tables []*table, span past.Span, several bool) error {
	var err error
	step := func(tables []*table, do func(context.Context, *table) error) {
		if err == nil {
			err = eachJournal(ctx, tables, several, do)
		}
	}
	step(tables, func(ctx context.Context, t *table) error { return t.listOldest(ctx) })
	holding := slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return !several || !t.holds() })
	step(holding, func(ctx context.Context, t *table) error { return t.search(ctx, span) })
	holders := holdersIn(holding)
	step(tables, func(ctx context.Context, t *table) error { return t.searchHeld(ctx, span, holders) })
	for range burstRounds {
		bursts := burstsIn(tables, span)
		if focus := s.focus.Load(); focus > s.compacted.Load() {
			bursts = append(bursts, focus)
		}
		step(tables, func(ctx context.Context, t *table) error { return t.searchAt(ctx, span, bursts) })
	}
	step(tables, func(ctx context.Context, t *table) error { return t.searchReplaced(ctx, span) })
	writes := revisionsIn(tables)
	step(tables, func(ctx context.Context, t *table) error { return t.date(ctx, span, writes) })
	if err != nil {
		return err
	}
	for t := range journalsOf(tables) {
		for l := range t.journal.in(span) {
			l.endBy(l.gone)
		}
		if whole := below(t.key(t.scope)); span.From <= whole.From && whole.End <= span.End {
			t.journal.searchedTo = t.journal.head
		}
	}
	return nil
}

// holder is a namespace or a definition whose deletion has begun.
type holder struct {
	name         string
	isDefinition bool
	stretch      // of its deletion
}

func holdersIn(tables []*table) (holders []holder) {
	for t := range journalsOf(tables) {
		for l := range t.journal.in(below(t.folder)) {
			if l.began() > t.source.compacted.Load() {
				holders = append(holders, holder{l.name, t.folder != namespaces, stretch{l.began() - 1, cmp.Or(l.gone, t.journal.head)}})
			}
		}
	}
	return holders
}

// searchHeld lists what holders had of the type, and dates its removal by theirs. It then searches for the other deletions.
func (t *table) searchHeld(ctx context.Context, span past.Span, holders []holder) error {
	for _, h := range holders {
		part := scope{namespace: h.name}
		switch {
		case h.isDefinition && h.name == t.name():
			part = t.scope
		case h.isDefinition, !t.namespaced, t.scope.namespace != "" && t.scope.namespace != h.name:
			continue
		}
		if l := (look{part, h.from}); !t.journal.knows(h.from) && !t.journal.searched[l] {
			t.journal.searched[l] = true
			if _, err := t.lookAt(ctx, []look{l}); err != nil {
				return err
			}
		}
		for _, e := range t.journal.at(below(t.key(part)), h.from) {
			e.until = max(e.until, h.from)
			e.endBy(h.to)
		}
	}
	return t.search(ctx, span)
}

// burstsIn returns the revisions just before some series of deletions, and before Helm's uninstalls. Controllers' own deletions
// begin none.
func burstsIn(tables []*table, span past.Span) (bursts []int64) {
	if isKey(span) {
		return nil
	}
	var began, uninstalls []int64
	for t := range journalsOf(tables) {
		for l := range t.journal.in(span) {
			mark := slices.IndexFunc(l.versions, func(v *version) bool { return v.helmStatus == "uninstalling" })
			if mark >= 0 && l.versions[mark].revision > t.source.compacted.Load() {
				uninstalls = append(uninstalls, l.versions[mark].revision)
			}
			inexact := l.settled && !l.last().marked
			if l.began() > t.source.compacted.Load() && !l.last().controlled && !inexact {
				began = append(began, l.began())
			}
		}
	}
	for _, revision := range slices.Concat(afterLongestPauses(began, mostBursts), afterLongestPauses(uninstalls, mostBursts)) {
		bursts = append(bursts, revision-1)
	}
	return bursts
}

// afterLongestPauses returns at most count of some revisions: the first, and those that are furthest from the one before.
func afterLongestPauses(revisions []int64, count int) []int64 {
	revisions = slices.Compact(slices.Sorted(slices.Values(revisions)))
	pauses := map[int64]int64{}
	for i, revision := range revisions {
		pauses[revision] = math.MaxInt64
		if i > 0 {
			pauses[revision] = revision - revisions[i-1]
		}
	}
	revisions = slices.DeleteFunc(revisions, func(revision int64) bool { return pauses[revision] == 1 }) // nothing lies between them
	slices.SortFunc(revisions, func(a, b int64) int { return cmp.Or(cmp.Compare(pauses[b], pauses[a]), cmp.Compare(b, a)) })
	return revisions[:min(len(revisions), count)]
}

// revisionsIn returns the known revisions of all writes and removals, in order.
func revisionsIn(tables []*table) (revisions []int64) {
	for t := range journalsOf(tables) {
		for l := range t.journal.in(below(t.folder)) {
			for _, v := range l.versions {
				revisions = append(revisions, v.revision)
			}
			if l.gone > 0 && !l.undated() {
				revisions = append(revisions, l.gone)
			}
		}
	}
	slices.Sort(revisions)
	return revisions
}

package apiserver

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// journal is what lists and watches have shown of one type. It sends no request.
type journal struct {
	head     int64            // the revision of the newest list
	listed   map[int64]bool   // the revisions at which all objects are known
	watched  []stretch        // all their changes are known; oldest first
	lost     int64            // up to this revision, a deletion is left out because etcd has forgotten the object
	busy     map[string]int64 // by namespace: up to this revision, the changes of an object are left out because it has too many
	lives    map[string][]*life
	keys     []string      // those of lives, sorted; nil after a new one
	searched map[look]bool // for unknown objects
	// searchedTo is the revision up to which the gaps were searched for all objects. Callers rely on the dates from that search.
	searchedTo int64
}

func newJournal() *journal {
	return &journal{listed: map[int64]bool{}, busy: map[string]int64{}, lives: map[string][]*life{}, searched: map[look]bool{}}
}

// stretch is the revisions after from, up to and including to.
type stretch struct{ from, to int64 }

func (s stretch) has(revision int64) bool { return s.from < revision && revision <= s.to }

// identity tells objects apart.
type identity struct {
	uid types.UID
	scope
}

// life is one object.
type life struct {
	identity
	key      string
	versions []*version // oldest first; within a gap, some may be missing
	gone     int64      // the first revision at which it is known to be removed, or 0
	born     int64      // see created
	settled  bool       // gone counts as the revision of its removal, although that may have been earlier
	added    bool       // a watch has shown its creation
	probed   int64      // the last revision at which it was looked for before its first version
}

// version is an object after one write.
type version struct {
	revision int64
	until    int64 // the last revision at which it is known to be current
	listed   int64 // a revision at which to read its value, which many versions share
	linked   bool  // what the key had just before it is known
	// opening means that the version is known only from the change that has ended it. Its revision is then the start of
	// that watch, and the true one may be earlier. Only a removal shows its value.
	opening bool
	value   []byte
	// outline is only the metadata. It stands for the value of a deleted object that its controller creates again.
	outline []byte

	content    uint32 // is the same for versions that differ only in their status; 0 if the metadata doesn't show that
	marked     bool   // its deletion has begun
	justMarked bool   // the metadata shows no write after that
	written    int64  // the latest time in its metadata, in seconds since 1970
	owners     []types.UID
	controlled bool
	release    string // the namespace of the Helm release that has installed it
	helmStatus string // of a Helm release's record
}

func (l *life) last() *version { return l.versions[len(l.versions)-1] }

// created returns the object's CreateRevision, which stays the same when an earlier version is found.
func (l *life) created() int64 {
	first := l.versions[0]
	if first.marked { // no object is created with a mark
		l.born = cmp.Or(l.born, first.revision-1)
	}
	l.born = cmp.Or(l.born, first.revision)
	return l.born
}

// at returns the newest known version up to a revision, or nil if the object is not known to have existed then.
func (l *life) at(revision int64) *version {
	if l.gone > 0 && revision >= l.gone {
		return nil
	}
	for _, v := range slices.Backward(l.versions) {
		if v.revision <= revision {
			return v
		}
	}
	return nil
}

// began returns the first known revision of the object's deletion, or 0.
func (l *life) began() int64 {
	if i := slices.IndexFunc(l.versions, func(v *version) bool { return v.marked }); i >= 0 {
		return l.versions[i].revision
	}
	return l.gone
}

// lastUnlinked returns the revision of the last version of which it is not known what the key had just before it, or 0.
func (l *life) lastUnlinked() int64 {
	for i, v := range slices.Backward(l.versions) {
		follows := i > 0 && l.versions[i-1].until == v.revision-1
		if !follows && !v.linked && !v.opening {
			return v.revision
		}
	}
	return 0
}

// undated reports whether the object was removed at a revision that is not known yet.
func (l *life) undated() bool { return l.gone > l.last().until+1 }

// entry is an object at some revision.
type entry struct {
	*life
	*version
}

func (e entry) keyValue(keysOnly bool) past.KeyValue {
	kv := past.KeyValue{Key: e.key, CreateRevision: e.created(), MayBeOlder: !e.added, ModRevision: e.revision}
	if !keysOnly {
		kv.Value = e.value
	}
	return kv
}

// knows reports whether the journal has all objects as they were at a revision.
func (j *journal) knows(revision int64) bool { return j.listed[revision] || j.watches(revision) }

func (j *journal) watches(revision int64) bool {
	return slices.ContainsFunc(j.watched, func(s stretch) bool { return s.has(revision) })
}

// knownAfter returns the first revision after another at which all objects are known, or 0. For 0, that is the journal's start.
func (j *journal) knownAfter(revision int64) (next int64) {
	for listed := range j.listed {
		if listed > revision && (next == 0 || listed < next) {
			next = listed
		}
	}
	return next
}

// gaps returns the stretches after a revision whose changes no watch has shown.
func (j *journal) gaps(after int64) (gaps []stretch) {
	for _, w := range append(slices.Clone(j.watched), stretch{j.head, j.head}) {
		if w.from > after {
			gaps = append(gaps, stretch{after, w.from})
		}
		after = max(after, w.to)
	}
	return gaps
}

// in yields the objects that have ever had a key of a span, in the order of the keys.
func (j *journal) in(span past.Span) iter.Seq[*life] {
	return func(yield func(*life) bool) {
		keys := []string{span.From}
		if !isKey(span) {
			if j.keys == nil {
				j.keys = slices.Sorted(maps.Keys(j.lives))
			}
			from, _ := slices.BinarySearch(j.keys, span.From)
			end, _ := slices.BinarySearch(j.keys, span.End)
			keys = j.keys[from:max(from, end)]
		}
		for _, key := range keys {
			for _, l := range j.lives[key] {
				if !yield(l) {
					return
				}
			}
		}
	}
}

// at returns the objects of a span at a revision.
func (j *journal) at(span past.Span, revision int64) (found []entry) {
	for l := range j.in(span) {
		if v := l.at(revision); v != nil {
			found = append(found, entry{l, v})
		}
	}
	return found
}

// nearest returns the objects that a span may have had at a revision which can't be listed. An object without a known
// version at that revision has its first one.
func (j *journal) nearest(span past.Span, revision int64) (found []entry) {
	next := j.knownAfter(revision)
	for l := range j.in(span) {
		v, first := l.at(revision), l.versions[0]
		if !l.added && revision < first.revision && first.revision <= next {
			v = first
		}
		if v != nil && (len(found) == 0 || found[len(found)-1].key != l.key) {
			found = append(found, entry{l, v})
		}
	}
	return found
}

// living returns how many objects of a span are known to have existed at a revision, in whichever version.
func (j *journal) living(span past.Span, revision int64) (count int) {
	for l := range j.in(span) {
		if l.versions[0].revision <= revision && revision <= l.last().until {
			count++
		}
	}
	return count
}

// certain returns those objects of a span that are known to have been current at a revision.
func (j *journal) certain(span past.Span, revision int64) (found []sighting) {
	for _, e := range j.at(span, revision) {
		if e.until >= revision && !e.opening {
			found = append(found, sighting{key: e.key, version: *e.version, life: e.identity})
		}
	}
	return found
}

// find returns the object of a sighting, or nil. An undelete in etcd gives an object its old UID, so several may have that.
func (j *journal) find(s sighting) *life {
	for _, l := range j.lives[s.key] {
		ended, unborn := l.gone > 0 && s.revision >= l.gone, l.added && s.revision < l.versions[0].revision
		if l.uid == s.life.uid && !ended && !unborn {
			return l
		}
	}
	return nil
}

// insert adds an object that has at least one version.
func (j *journal) insert(l *life) {
	others := j.lives[l.key]
	if others == nil {
		j.keys = nil
	}
	i := slices.IndexFunc(others, func(other *life) bool { return other.versions[0].revision > l.versions[0].revision })
	if i < 0 {
		i = len(others)
	}
	j.lives[l.key] = slices.Insert(others, i, l)
}

// add records that a version was current at a revision.
func (j *journal) add(s sighting, revision int64) entry {
	l := j.find(s)
	if l == nil {
		l = &life{identity: s.life, key: s.key, versions: []*version{new(s.version)}}
		j.insert(l)
	}
	l.identifyOpening(s, revision)
	i, known := slices.BinarySearchFunc(l.versions, s.revision, func(v *version, revision int64) int { return cmp.Compare(v.revision, revision) })
	if !known {
		l.versions = slices.Insert(l.versions, i, new(s.version))
	}
	v := l.versions[i]
	v.until, v.listed = max(v.until, revision), cmp.Or(v.listed, revision)
	return entry{l, v}
}

// identifyOpening gives the opening version its true revision and metadata, if a list has shown it.
func (l *life) identifyOpening(s sighting, revision int64) {
	v := l.at(revision)
	if v == nil || !v.opening || revision > v.until {
		return
	}
	s.until, s.listed, s.value = v.until, v.listed, v.value
	l.versions = slices.DeleteFunc(l.versions, func(other *version) bool { return other != v && other.revision == s.revision })
	*v = s.version
}

// see records what a span had at a revision. If that is before head, an object that is new to the journal was removed by
// the next revision that the journal knows.
func (j *journal) see(span past.Span, revision int64, all []sighting) {
	present, next := map[*life]bool{}, j.knownAfter(revision)
	for _, s := range all {
		isNew := j.find(s) == nil
		e := j.add(s, revision)
		present[e.life] = true
		if isNew {
			e.gone = next
		}
	}
	for _, e := range j.at(span, revision) {
		if !present[e.life] {
			j.end(e.life, revision)
		}
	}
	for l := range present {
		j.separate(l.key)
	}
}

// end records that an object was gone at a revision. Its later versions are those of an object that was undeleted in etcd.
func (j *journal) end(l *life, revision int64) {
	if i := slices.IndexFunc(l.versions, func(v *version) bool { return v.revision > revision }); i > 0 {
		j.insert(&life{identity: l.identity, key: l.key, versions: slices.Clone(l.versions[i:]), gone: l.gone, settled: l.settled})
		l.versions, l.settled = l.versions[:i], false
	}
	l.gone, l.last().until = revision, min(l.last().until, revision-1)
}

// separate ends each object of a key before the next one begins.
func (j *journal) separate(key string) {
	lives := j.lives[key]
	for i, later := range lives[1:] {
		if l, begin := lives[i], later.versions[0]; !begin.opening && l.gone >= begin.revision && l.last().until < begin.revision {
			l.gone = max(l.last().until+1, begin.revision-1)
		}
	}
}

// apply records a change from a watch that began at start. It follows on all that the journal has of its key.
func (j *journal) apply(s sighting, kind watch.EventType, start int64) {
	if kind != watch.Added && j.find(s) == nil {
		before := s
		if kind != watch.Deleted {
			before.version = version{owners: s.owners, controlled: s.controlled, release: s.release}
		}
		before.revision, before.opening = start, true
		j.add(before, start)
	}
	l := j.find(s)
	if l != nil {
		l.last().until = s.revision - 1
	}
	if kind == watch.Deleted { // the event has the last version, with the revision of its removal
		l.gone, l.last().value = s.revision, s.value
		return
	}
	s.linked = true
	e := j.add(s, s.revision)
	e.added = e.added || l == nil
}

// explains reports whether a list follows from the journal, which has the changes after a revision.
func (j *journal) explains(all []sighting, after int64) bool {
	living := 0
	for _, lives := range j.lives {
		if lives[len(lives)-1].gone == 0 {
			living++
		}
	}
	for _, s := range all {
		switch l := j.find(s); {
		case l == nil && s.revision <= after:
		case l == nil || l.gone > 0 || l.last().revision != s.revision:
			return false
		default:
			living--
		}
	}
	return living == 0
}

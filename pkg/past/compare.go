package past

import (
	"cmp"
	"context"
	"errors"
	"iter"

	"golang.org/x/sync/errgroup"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// This part of the package chooses keys from a list without values, and then reads only the values that matter.

// Select yields the keys of a span that want accepts, as they were at a revision. It doesn't read the values of
// the others.
func Select(ctx context.Context, s Source, span Span, revision int64, want func(KeyValue) bool) iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		wanted := runs{revision: revision}
		span.KeysOnly = true
		for kv, err := range s.Range(ctx, span, revision) {
			if err != nil {
				yield(KeyValue{}, err)
				return
			}
			wanted.see(kv.Key, want(kv))
		}
		wanted.read(ctx, s)(yield)
	}
}

// runs collects wanted keys at a revision. Those that follow one another share a query.
type runs struct {
	revision int64
	queries  []Query
	open     bool // the last key was wanted
}

// see takes each key of a span, in order.
func (r *runs) see(key string, wanted bool) {
	const longest = 50 // so that a few large values can be asked for
	continues := r.open && r.queries[len(r.queries)-1].Limit < longest
	r.open = wanted && r.revision != 0 // at the newest revision, another key may come between two
	if !wanted {
		return
	}
	if !continues {
		r.queries = append(r.queries, Query{Span: Span{From: key}, Revision: r.revision})
	}
	run := &r.queries[len(r.queries)-1]
	run.End, run.Limit = key+"\x00", run.Limit+1
}

// read yields the wanted keys with their values.
func (r *runs) read(ctx context.Context, s Source) iter.Seq2[KeyValue, error] {
	return func(yield func(KeyValue, error) bool) {
		for answer, err := range inWaves(ctx, s, r.queries) {
			if err != nil {
				yield(KeyValue{}, err)
				return
			}
			for _, kv := range answer {
				if !yield(kv, nil) {
					return
				}
			}
		}
	}
}

// View is a source at a revision, which is 1 or more.
type View struct {
	Source
	Revision int64
}

// Pair is a key in two views. Either side is nil if it does not exist there.
type Pair struct {
	Key     string
	Was, Is *KeyValue
}

func (p Pair) differs() bool {
	if p.Was == nil || p.Is == nil {
		return true
	}
	exact := p.Was.CreateRevision != Unseen && !p.Is.MayBeOlder
	return p.Was.ModRevision != p.Is.ModRevision || exact && p.Was.CreateRevision != p.Is.CreateRevision
}

// SameObject reports whether a key has the object that it had earlier, and not another of the same name. If the later one may
// be older than its CreateRevision, or that of the earlier one is [Unseen], their UIDs decide,
// and it is another one unless both values can be read.
func SameObject(was, is KeyValue) bool {
	if !is.MayBeOlder && was.CreateRevision != Unseen {
		return was.CreateRevision == is.CreateRevision
	}
	before, beforeErr := registry.Metadata(was.Value)
	after, afterErr := registry.Metadata(is.Value)
	readable := beforeErr == nil && afterErr == nil
	return was.ModRevision == is.ModRevision || readable && before.UID == after.UID
}

// Sides says which values of a [Pair] are read.
type Sides struct{ Was, Is bool }

// Differing shows choose each key of a span that differs between two views, in order and without values. It then yields
// the pairs of which choose has asked for a value. The span has all keys with a prefix, and Events are left out: they
// may be most of a cluster's keys. If namespace is set, the keys of other namespaces may be left out too.
func Differing(ctx context.Context, then, now View, span Span, namespace string, choose func(Pair) Sides) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		then, now := then, now
		parts, err := partsToList(ctx, &then, &now, span, namespace)
		if err != nil {
			yield(Pair{}, err)
			return
		}
		var cursors cursorSet
		ctx, cancel := context.WithCancel(ctx)
		defer cursors.stop()
		defer cancel()
		var lists [][2]*cursor
		for _, part := range parts {
			lists = append(lists, [2]*cursor{cursors.start(then.Range(ctx, part, then.Revision)), cursors.start(now.Range(ctx, part, now.Revision))})
		}
		chosen := choice{was: runs{revision: then.Revision}, is: runs{revision: now.Revision}}
		for _, list := range lists {
			if err := chosen.add(list[0], list[1], choose); err != nil {
				yield(Pair{}, err)
				return
			}
		}
		was, is := cursors.start(chosen.was.read(ctx, then.Source)), cursors.start(chosen.is.read(ctx, now.Source))
		for _, pair := range chosen.pairs {
			pair.Was, pair.Is = cmp.Or(was.take(pair.Key), pair.Was), cmp.Or(is.take(pair.Key), pair.Is)
			if err := cmp.Or(was.err, is.err); !yield(pair, err) || err != nil {
				return
			}
		}
	}
}

// firstKeys is how many keys of each part of a namespace are read in one request.
const firstKeys = 2000

// partsToList returns the spans that [Differing] lists. Those of a namespace are many, so it takes them only if now can
// answer them at once, and gives the views those answers.
func partsToList(ctx context.Context, then, now *View, span Span, namespace string) ([]Span, error) {
	whole := without(span, "", "events")
	if namespace == "" {
		return whole, nil
	}
	parts := without(span, namespace, largeFolders()...)
	group, ctx := errgroup.WithContext(ctx)
	for _, view := range []*View{then, now} {
		queries := make([]Query, len(parts))
		for i, part := range parts {
			part.Limit = firstKeys
			queries[i] = Query{Span: part, Revision: view.Revision}
		}
		group.Go(func() (err error) {
			view.Source, err = Prefetch(ctx, view.Source, queries)
			return err
		})
	}
	err := group.Wait()
	if _, quick := now.Source.(*prefetched); !quick {
		return whole, err
	}
	return parts, err
}

// without returns the keys of a prefix's span without some folders, which ascend. It keeps one namespace of them, if set.
func without(span Span, namespace string, folders ...string) (parts []Span) {
	from := span.From
	for _, name := range folders {
		folder := span.From + name + "/"
		parts = append(parts, Span{From: from, End: folder, KeysOnly: true})
		if own := folder + namespace + "/"; namespace != "" && name != "events" {
			parts = append(parts, Span{From: own, End: afterFolder(own), KeysOnly: true})
		}
		from = afterFolder(folder)
	}
	return append(parts, Span{From: from, End: span.End, KeysOnly: true})
}

// choice is the pairs of which a value is wanted.
type choice struct {
	pairs   []Pair
	was, is runs
}

// add goes through the keys that one span has in two views.
func (c *choice) add(was, is *cursor, choose func(Pair) Sides) error {
	c.was.open, c.is.open = false, false
	for {
		next := was.peek()
		if other := is.peek(); next == nil || other != nil && other.Key < next.Key {
			next = other
		}
		if err := cmp.Or(was.err, is.err); err != nil || next == nil {
			return err
		}
		pair := Pair{next.Key, was.take(next.Key), is.take(next.Key)}
		var sides Sides
		if pair.differs() {
			sides = choose(pair)
		}
		if pair.Was != nil {
			c.was.see(pair.Key, sides.Was)
		}
		if pair.Is != nil {
			c.is.see(pair.Key, sides.Is)
		}
		if sides.Was || sides.Is {
			c.pairs = append(c.pairs, pair)
		}
	}
}

// cursor goes through keys in their order, while another goroutine reads ahead.
type cursor struct {
	next    func() (KeyValue, error)
	current *KeyValue // nil until it is asked for
	ended   bool
	err     error
}

// peek returns the next key, or nil at the end and after an error.
func (c *cursor) peek() *KeyValue {
	if c.current != nil || c.ended {
		return c.current
	}
	switch kv, err := c.next(); {
	case err == nil:
		c.current = &kv
	case errors.Is(err, errEnd):
		c.ended = true
	default:
		c.ended, c.err = true, err
	}
	return c.current
}

// take returns the next key and moves on if it is this one, and otherwise nil.
func (c *cursor) take(key string) *KeyValue {
	kv := c.peek()
	if kv == nil || kv.Key != key {
		return nil
	}
	c.current = nil
	return kv
}

// errEnd ends a cursor. It is not io.EOF, which the error of a broken connection may wrap.
var errEnd = errors.New("no more keys")

// cursorSet has the funcs that end the goroutines of cursors.
type cursorSet []func()

func (s *cursorSet) start(keys iter.Seq2[KeyValue, error]) *cursor {
	pull, stopKeys := iter.Pull2(keys)
	next, stopAhead := parallel.Ahead(func() (KeyValue, error) {
		kv, err, more := pull()
		if !more {
			err = errEnd
		}
		return kv, err
	}, func(kv KeyValue) int { return 32 + len(kv.Value)/8 }) // so it is some pages of keys ahead, or a wave of small values
	*s = append(*s, stopAhead, stopKeys)
	return &cursor{next: next}
}

func (s *cursorSet) stop() {
	for _, stop := range *s {
		stop()
	}
}

// Lost is a key that was deleted, with its value before that.
type Lost struct {
	KeyValue
	// Now is the key, without its value, if it was created again or is still being deleted. Otherwise it is nil.
	Now *KeyValue
}

// Gone yields the keys of a span that existed at revision then and were deleted before revision now. It leaves out
// the keys that want refuses, and doesn't read their values. The span is as for [Differing].
func Gone(ctx context.Context, s Source, span Span, then, now int64, want func(key string) bool) iter.Seq2[Lost, error] {
	return lostKeys(ctx, View{s, then}, View{s, now}, span, want, false)
}

// GoneOrGoing is [Gone], followed by the objects that existed at both revisions, and whose deletion has begun since the first.
func GoneOrGoing(ctx context.Context, s Source, span Span, then, now int64, want func(key string) bool) iter.Seq2[Lost, error] {
	return lostKeys(ctx, View{s, then}, View{s, now}, span, want, true)
}

func lostKeys(ctx context.Context, then, now View, span Span, want func(key string) bool, going bool) iter.Seq2[Lost, error] {
	isLater := func(p Pair) bool { return p.Is == nil || p.Is.CreateRevision > then.Revision }
	choose := func(p Pair) Sides {
		switch {
		case p.Was == nil || !want(p.Key):
			return Sides{}
		case isLater(p):
			return Sides{Was: true, Is: p.Is != nil && p.Is.MayBeOlder}
		}
		same := p.Is.MayBeOlder || p.Was.CreateRevision == Unseen || p.Is.CreateRevision == p.Was.CreateRevision
		return Sides{Is: going && same}
	}
	return func(yield func(Lost, error) bool) {
		var marked []*KeyValue
		var wanted []Version
		for pair, err := range Differing(ctx, then, now, span, "", choose) {
			switch {
			case err != nil:
				yield(Lost{}, err)
				return
			case pair.Is == nil || isLater(pair) && !SameObject(*pair.Was, *pair.Is):
				if pair.Is != nil {
					pair.Is.Value = nil
				}
				if !yield(Lost{*pair.Was, pair.Is}, nil) {
					return
				}
			case going && terminating(pair.Is.Value):
				pair.Is.Value, pair.Is.Encrypted = nil, nil
				marked, wanted = append(marked, pair.Is), append(wanted, Version{Key: pair.Key, Revision: then.Revision})
			}
		}
		earlier, err := GetAll(ctx, then.Source, wanted)
		if err != nil {
			yield(Lost{}, err)
		}
		for i, kv := range earlier {
			if kv != nil && !terminating(kv.Value) && !yield(Lost{*kv, marked[i]}, nil) {
				return
			}
		}
	}
}

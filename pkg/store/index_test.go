package store

import (
	"bytes"
	"crypto/ed25519"
	"slices"
	"testing"

	"filippo.io/age"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// threeSegments are what the indexes of these tests cover.
var threeSegments = []Segment{segmentAt(1, 10, 19), segmentAt(2, 20, 29), segmentAt(3, 30, 39)}

// putIndex stores an index that says that each of threeSegments changes one key, and returns its name in the bucket.
func (s *signing) putIndex(a *Archive, timeline Timeline, keys ...string) string {
	s.t.Helper()
	x := a.NewIndexer(timeline.ID, timeline.Identity.Segment())
	for i, key := range keys {
		part := segment.IndexPart{Writer: threeSegments[i].Writer}
		events := []segment.Event{{Tombstone: true, Record: protowire.AppendString([]byte{0x0a}, key)}}
		part.Add(segment.Change{Revision: threeSegments[i].First, Events: events})
		part.Add(segment.Change{Revision: threeSegments[i].Last, Events: events})
		if err := x.Add(s.t.Context(), part); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := x.Flush(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	list, err := a.indexes(s.t.Context(), timeline.ID)
	if err != nil || len(list) == 0 {
		s.t.Fatalf("indexes %v, %v", list, err)
	}
	return a.key(timeline.ID, indexFolder+list[0].name)
}

func (s *signing) wantSearched(what string, keys Keys, want ...Segment) {
	s.t.Helper()
	if got := s.archive(keys).MayChange(s.t.Context(), s.timeline, threeSegments, "wanted"); !slices.Equal(got, want) {
		s.t.Errorf("%s: a search reads %v, want %v", what, got, want)
	}
}

func (s *signing) overwrite(key string, content []byte) {
	s.t.Helper()
	if err := s.bucket.WriteAll(s.t.Context(), key, content, nil); err != nil {
		s.t.Fatal(err)
	}
}

func (s *signing) content(key string) []byte {
	s.t.Helper()
	content, err := s.bucket.ReadAll(s.t.Context(), key)
	if err != nil {
		s.t.Fatal(err)
	}
	return content
}

// Whatever is wrong with an index, the segment with the change is read.
func TestDamagedIndexHidesNothing(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it damages each byte in turn")
	identity := newIdentity(t)
	for name, keys := range map[string]Keys{"plain": {}, "encrypted": {Recipients: []age.Recipient{identity.Recipient()}, Identities: []age.Identity{identity}}} {
		s := newSigning(t, nil)
		s.wantSearched(name+", without an index", keys, threeSegments...)
		key := s.putIndex(s.archive(keys), s.timeline, "other", "wanted")
		s.wantSearched(name, keys, threeSegments[1:]...)
		good := s.content(key)
		for i := range good {
			s.overwrite(key, good[:i])
			s.wantSearched(name+", cut", keys, threeSegments...)
			flipped := bytes.Clone(good)
			flipped[i] ^= 1
			s.overwrite(key, flipped)
			if got := s.archive(keys).MayChange(t.Context(), s.timeline, threeSegments, "wanted"); len(got) < 2 || !slices.Contains(got, threeSegments[1]) {
				t.Errorf("%s: with byte %d changed, a search reads %v", name, i, got)
			}
		}
	}
}

func TestIndexNeedsThePrivateKey(t *testing.T) {
	t.Parallel()
	s, identity := newSigning(t, nil), newIdentity(t)
	s.putIndex(s.archive(Keys{Recipients: []age.Recipient{identity.Recipient()}}), s.timeline, "a", "wanted", "c")
	s.wantSearched("the key", Keys{Identities: []age.Identity{identity}}, threeSegments[1])
	s.wantSearched("another key", Keys{Identities: []age.Identity{newIdentity(t)}}, threeSegments...)
	s.wantSearched("no key", Keys{}, threeSegments...)
}

func TestIndexForAnotherKeyIsNoDamage(t *testing.T) {
	t.Parallel()
	s := newSigning(t, nil)
	s.putIndex(s.archive(Keys{Recipients: []age.Recipient{newIdentity(t).Recipient()}}), s.timeline, "a", "b", "c")
	files, err := s.archive(Keys{Identities: []age.Identity{newIdentity(t)}}).Indexes(t.Context(), s.timeline)
	if err != nil {
		t.Fatal(err)
	}
	problems, err := segment.NewIndexAudit(files).Finish(t.Context(), []segment.IndexPart{{Writer: 1, First: 10, Last: 19}})
	if err != nil || len(problems) == 0 || slices.ContainsFunc(problems, func(p segment.IndexProblem) bool { return !p.Harmless }) {
		t.Errorf("%+v, %v", problems, err)
	}
}

func TestForgedIndexHidesNothing(t *testing.T) {
	t.Parallel()
	writer, public := newSigner(t)
	stranger, _ := newSigner(t)
	trusting := Keys{Trusted: []ed25519.PublicKey{public}}
	for name, forger := range map[string]Keys{"unsigned": {}, "a stranger's": {Signer: stranger}} {
		s := newSigning(t, writer)
		s.putIndex(s.archive(forger), s.timeline, "a", "b", "c")
		s.wantSearched(name+", if anyone is trusted", Keys{})
		s.wantSearched(name, trusting, threeSegments...)
		s.putIndex(s.archive(Keys{Signer: writer}), s.timeline, "a", "wanted", "c")
		s.wantSearched(name+", beside the writer's", trusting, threeSegments[1])
	}
}

func TestIndexOfAnotherPlace(t *testing.T) {
	t.Parallel()
	writer, public := newSigner(t)
	s := newSigning(t, writer)
	a, other := s.archive(Keys{Signer: writer}), Timeline{ID: NewTimelineID(noon, 2)}
	key := s.putIndex(a, other, "a", "b", "c")
	s.overwrite(a.key(s.timeline.ID, key[len(a.key(other.ID, "")):]), s.content(key))
	s.wantSearched("signed", Keys{Trusted: []ed25519.PublicKey{public}}, threeSegments...)
	s.wantSearched("if anyone is trusted", Keys{}, threeSegments...)
}

// After a restore, another writer may store other changes with the same revisions.
func TestIndexOfAnotherWriter(t *testing.T) {
	t.Parallel()
	s := newSigning(t, nil)
	a, later := s.archive(Keys{}), slices.Clone(threeSegments)
	s.putIndex(a, s.timeline, "a", "b", "c")
	later[2].Writer++
	if search, rest := a.MayChange(t.Context(), s.timeline, later, "wanted"), a.Unindexed(t.Context(), s.timeline, later); !slices.Equal(search, later[2:]) || !slices.Equal(rest, later[2:]) {
		t.Errorf("a search reads %v, and %v have no index", search, rest)
	}
}

func TestIndexForKeysOfTwoKinds(t *testing.T) {
	t.Parallel()
	hybrid, err := age.GenerateHybridIdentity()
	if err != nil {
		t.Fatal(err)
	}
	s, keys := newSigning(t, nil), Keys{Identities: []age.Identity{newIdentity(t), hybrid}}
	a, err := s.archive(keys).ForIndex(true, Keys{})
	if err != nil {
		t.Fatal(err)
	}
	s.putIndex(a, s.timeline, "a", "wanted", "c")
	s.wantSearched("both keys", keys, threeSegments[1])
}

// An index goes when the last of its revisions is pruned.
func TestIndexesArePruned(t *testing.T) {
	t.Parallel()
	s := newSigning(t, nil)
	a := s.archive(Keys{})
	s.putIndex(a, s.timeline, "a", "b")
	for _, step := range []struct {
		window segment.Revision
		left   int
	}{{28, 1}, {29, 0}} {
		if err := a.Prune(t.Context(), &Pruning{Timeline: s.timeline.ID, Window: step.window, Segments: threeSegments[:1], Names: []string{threeSegments[0].object()}}); err != nil {
			t.Fatal(err)
		}
		if list, err := a.indexes(t.Context(), s.timeline.ID); err != nil || len(list) != step.left {
			t.Errorf("after a pruning up to revision %d, the indexes are %v, %v", step.window, list, err)
		}
	}
}

package segment

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// partOf returns a part that changes one key in each revision.
func partOf(first Revision, keys ...string) (p IndexPart) {
	for i, key := range keys {
		record := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), key)
		p.Add(Change{Revision: first + Revision(i), Events: []Event{{Tombstone: true, Record: record}}})
	}
	return p
}

func encode(t *testing.T, b *IndexBuilder) []byte {
	t.Helper()
	index, err := b.Encode(IndexHead{Timeline: "t"})
	if err != nil {
		t.Fatal(err)
	}
	return index
}

// A full index rules out exactly the parts without a key, also if the key is in all of them or in none.
func TestUnchanged(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var b IndexBuilder
	var parts [][]string
	for i := range maxIndexParts {
		keys := []string{"always", fmt.Sprint("key", random.IntN(50)), fmt.Sprint("key", random.IntN(50))}
		part := partOf(Revision(10+3*i), keys...)
		if !b.Fits(part) {
			t.Fatalf("part %d doesn't fit", i)
		}
		b.Add(part)
		parts = append(parts, keys)
	}
	_, last := b.Span()
	if b.Fits(partOf(last+1, "more")) {
		t.Error("a full index takes another part")
	}
	for _, key := range slices.Concat(slices.Concat(parts[:20]...), []string{"never"}) {
		_, ranges, err := Unchanged(encode(t, &b), last, KeyHashOf([]byte(key)))
		if err != nil {
			t.Fatal(err)
		}
		for revision := Revision(9); revision <= last+1; revision++ {
			want := revision >= 10 && revision <= last && !slices.Contains(parts[(revision-10)/3], key)
			if got := slices.ContainsFunc(ranges, func(r IndexRange) bool { return r.First <= revision && revision <= r.Last }); got != want {
				t.Fatalf("%s is unchanged in revision %d: %t, want %t", key, revision, got, want)
			}
		}
	}
}

func TestFits(t *testing.T) {
	var b IndexBuilder
	b.Add(partOf(10, "a", "b", "c"))
	for first, want := range map[Revision]bool{11: false, 12: true, 13: true, 14: false} {
		if got := b.Fits(partOf(first, "a", "b")); got != want {
			t.Errorf("a part from revision %d on fits after 12: %t", first, got)
		}
	}
	other := partOf(13, "a")
	if other.Writer = 7; b.Fits(other) {
		t.Error("a part of another writer fits")
	}
}

func TestInvalid(t *testing.T) {
	var b IndexBuilder
	b.Add(partOf(10, "a", "b"))
	good := string(encode(t, &b))
	for name, index := range map[string]string{
		"empty":           "",
		"cut":             good[:len(good)-1],
		"another version": `{"version":2,"first":10,"lengths":[2]}` + "\n",
		"too short":       `{"version":1,"first":10,"lengths":[1]}` + "\n",
		"backwards":       `{"version":1,"first":10,"lengths":[-5,7]}` + "\n",
		"an overflow":     `{"version":1,"first":10,"lengths":[9223372036854775807,9223372036854775807,4]}` + "\n",
	} {
		if _, ranges, err := Unchanged([]byte(index), 11, 0); !errors.Is(err, errInvalid) || ranges != nil {
			t.Errorf("%s: got %v, %v", name, ranges, err)
		}
	}
}

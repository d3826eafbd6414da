package store

import (
	"errors"
	"testing"
	"time"
)

func TestOldNodeObjects(t *testing.T) {
	s, versions := newVersionedSite(t)
	versions.SetPageSize(2)
	contractOfOldNodeObjects(s)
}

// contractOfOldNodeObjects needs an empty location.
func contractOfOldNodeObjects(s versionedSite) {
	t := s.t
	key := func(node string) string {
		return "c/main/" + NodeObject{Node: node, Time: time.Unix(1e9, 0), Digest: "0123456789abcdef"}.String()
	}
	const sealed = "\x00age-encryption.org/"
	s.write(sealed, key("deleted"), key("overwritten"), key("repeated"), "c/main/nodes/deleted/other")
	s.tick()
	s.write(sealed, key("repeated"))
	s.write("garbage", key("overwritten"))
	between := s.tick()
	s.remove(key("deleted"), key("overwritten"), "c/main/nodes/deleted/other")

	type content struct {
		node string
		err  error
	}
	for at, want := range map[time.Time][]content{
		between: {{"overwritten", nil}},
		{}:      {{"deleted", nil}, {"overwritten", nil}, {"overwritten", ErrDamaged}},
	} {
		a, err := NewArchive(s.open(at), ArchiveID{Name: "c", Etcd: "main"}, Keys{})
		s.must(err)
		all, err := NodeFolder{a}.OldVersions(t.Context())
		if err != nil || len(all) != len(want) {
			t.Fatalf("as of %s: %v, %v", at, all, err)
		}
		for i, old := range all {
			then, err := NodeFolder{a}.WithOld(t.Context(), old)
			s.must(err)
			err = NodeFolder{then}.Check(t.Context(), old.NodeObject)
			if old.Node != want[i].node || !errors.Is(err, want[i].err) || !old.Removed.After(old.Stored) {
				t.Errorf("as of %s: %s, removed at %s: %v, want %v", at, old, old.Removed, err, want[i])
			}
		}
	}
}

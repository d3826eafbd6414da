package snapshot

import (
	"bytes"
	"os"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

func TestReadBase(t *testing.T) {
	s := etcdtest.StartServer(t)
	s.Work(t, "a", 20) // grants a lease and revokes another
	s.Compact(t, 5)
	data, err := os.ReadFile(s.Save(t))
	if err != nil {
		t.Fatal(err)
	}
	read := func(at segment.Revision) *Base {
		t.Helper()
		base, err := ReadBase(t.Context(), bytes.NewReader(data), int64(len(data)), at)
		if err != nil {
			t.Fatal(err)
		}
		return base
	}
	last := segment.Revision(s.Revision(t))
	base := read(last)
	if base.Contents.Revision != int64(last) || base.Leases != 1 || base.LastChange.IsZero() || base.Change != base.LastChange {
		t.Errorf("of revision %d: %+v", last, base)
	}
	if earlier := read(last - 1); earlier.Change.IsZero() || earlier.Change == base.Change {
		t.Errorf("of revision %d: %+v", last-1, earlier)
	}
	for _, at := range []segment.Revision{0, 4, last + 1} { // none, compacted, in the future
		if base := read(at); !base.Change.IsZero() {
			t.Errorf("revision %d has the digest %v", at, base.Change)
		}
	}
}

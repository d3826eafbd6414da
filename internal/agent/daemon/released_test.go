package daemon

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// During an upgrade, new agents read the notes of the old ones.
func TestReleasedNotes(t *testing.T) {
	t.Parallel()
	for folder, released := range map[string]bool{"writing": false, "indexed": true} {
		dir := filepath.Join("../../../test/promises/testdata/55795600/archives", folder)
		files, err := filepath.Glob(filepath.Join(dir, "test/main/agents/writer-*.json"))
		if err != nil || len(files) != 1 {
			t.Fatalf("the notes are %v: %v", files, err)
		}
		cluster, err := strconv.ParseUint(strings.TrimSuffix(strings.TrimPrefix(filepath.Base(files[0]), "writer-"), ".json"), 16, 64)
		if err != nil {
			t.Fatal(err)
		}
		bucket, err := store.OpenBucket(t.Context(), dir, false)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = bucket.Close() })
		archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, store.Keys{})
		if err != nil {
			t.Fatal(err)
		}
		var n note
		for _, name := range []string{"hello", noteName(etcd.ID(cluster))} {
			stored, err := store.GetNote[json.RawMessage](t.Context(), archive, name)
			if err != nil {
				t.Fatal(err)
			}
			whole := json.NewDecoder(bytes.NewReader(stored))
			whole.DisallowUnknownFields()
			if err := whole.Decode(&n); err != nil {
				t.Fatalf("%s in %s: %v", name, folder, err)
			}
		}
		if n.Agent == "" || n.Node != "node0" || n.Count == 0 || n.Released != released || !released && n.Revision != 7 ||
			n.Time.IsZero() || n.Proofs.Passed == nil || n.Proofs.Passed.Revision != 7 {
			t.Errorf("the writer's note in %s is %+v", folder, n)
		}
	}
}

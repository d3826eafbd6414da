package daemon

import (
	"encoding/json"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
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
		archive, _ := archiveAt(t, dir, nil)
		stored, err := store.SingleNote[json.RawMessage](t.Context(), archive, etcd.ID(cluster).String())
		must(t, err)
		promises.DecodeWhole(t, stored, new(note))
		board := newBoard(Options{Backup: backup.ArchiveOptions{Archive: archive}, Tick: time.Hour}, etcd.ID(cluster), "new")
		if must(t, board.read(t.Context())); board.writer() == nil {
			t.Fatalf("a new agent finds no writer's note in %s", folder)
		}
		n := board.writer()
		named := n.Agent != "" && n.Node == "node0" && n.Count > 0
		current := n.Released == released && (released || n.Revision == 7)
		proven := !n.Time.IsZero() && n.Proofs.Passed != nil && n.Proofs.Passed.Revision == 7
		if !named || !current || !proven {
			t.Errorf("the writer's note in %s is %+v", folder, n)
		}
	}
}

func TestReleasedNumberedNotes(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkNumberedNotes(t, release) })
	}
}

func checkNumberedNotes(t *testing.T, release string) {
	bucket, err := store.OpenBucket(t.Context(), filepath.Join("../../../test/promises/testdata", release, "archives/indexed"), false)
	must(t, err)
	t.Cleanup(func() { _ = bucket.Close() })
	archive, err := store.NewArchive(bucket, store.ArchiveID{Name: "test", Etcd: "main"}, store.Keys{})
	must(t, err)
	notes := store.Notes[json.RawMessage]{Archive: archive, Name: etcd.ID(0x1c45a069f3a1d796).String()}
	entries := make([]entry, 4)
	if newest, err := notes.Newest(t.Context()); err != nil || newest != int64(len(entries)) {
		t.Fatalf("the newest note is %d: %v", newest, err)
	}
	for i := range entries {
		stored, err := notes.Get(t.Context(), int64(i+1))
		must(t, err)
		promises.DecodeWhole(t, stored, &entries[i])
	}
	hello, writing, stopped := entries[0], entries[2], entries[3]
	if hello.Hello == "" || hello.Writer != nil || !writing.Asks {
		t.Errorf("the hello is %+v, and the writer's entry %+v", hello, writing)
	}
	if n := writing.Writer; n == nil || n.Agent != hello.Hello || n.Node != "node0" || n.Count != 2 || n.Revision != 7 || n.Members != 1 ||
		n.Released || n.Time.IsZero() || n.Proofs.Passed == nil || n.Proofs.Passed.Revision != 7 {
		t.Errorf("the writer's note is %+v", n)
	}
	if n := stopped.Writer; n == nil || !n.Released {
		t.Errorf("the writer's last note is %+v", n)
	}
}

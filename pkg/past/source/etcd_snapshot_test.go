package source

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// longHistory returns a server whose last changes below /a/ follow a long history of other keys.
func longHistory(t *testing.T) (*etcdtest.Server, *etcd.Client) {
	t.Helper()
	s := etcdtest.StartServer(t)
	for i := range past.LongHistory {
		s.Etcd.Server.KV().Put(fmt.Append(nil, "/b/", i%100), []byte("x"), 0)
	}
	s.Work(t, "/a/", 100)
	client, err := etcd.Open(etcd.Endpoint{Name: "a", URL: "http://" + s.Etcd.Clients[0].Addr().String()}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return s, client
}

func changesOf(t *testing.T, s past.Source, key string, from, to int64) (all []past.Change) {
	t.Helper()
	for change, err := range s.Changes(t.Context(), key, from, to) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, change)
	}
	return all
}

func TestLongHistoryComesFromOneSnapshot(t *testing.T) {
	t.Parallel()
	s, client := longHistory(t)
	steps, live, head := 0, past.Live{Client: client}, s.Revision(t)
	spec := Spec{Scratch: t.TempDir(), Step: func(command.Text) { steps++ }}
	spared := spec.Spare(Download{Client: client, Silence: time.Minute, Progress: func(int64) {}})
	defer spared.Close(t.Context()) //nolint:errcheck // only read

	changesOf(t, spared, "/a/", head-100, head)
	changesOf(t, spared, "/a/0000", 2, head)
	if steps != 0 {
		t.Error("a snapshot was taken for a short history, or for one key")
	}
	want := changesOf(t, live, "/a/", 2, head)
	if got := changesOf(t, spared, "/a/", 2, head); !reflect.DeepEqual(got, want) || steps != 2 {
		t.Errorf("%d changes differ from the %d of a watch, after %d steps", len(got), len(want), steps)
	}
	s.Put(t, "/a/later", "x")
	if got := changesOf(t, spared, "/a/", 2, head+1); len(got) != len(want)+1 || steps != 2 {
		t.Errorf("with a change after the snapshot: %d changes, want %d, after %d steps", len(got), len(want)+1, steps)
	}
	s.Stop()
	if got := changesOf(t, spared, "/b/", 2, 11); len(got) != 10 {
		t.Errorf("without the member: %d changes, want 10", len(got))
	}
}

func TestSnapshotOfACompactedHistoryIsNotTakenForAllOfIt(t *testing.T) {
	t.Parallel()
	s, client := longHistory(t)
	s.Compact(t, 50)
	var last error
	spared := Spec{Scratch: t.TempDir()}.Spare(Download{Client: client, Silence: time.Minute, Progress: func(int64) {}})
	defer spared.Close(t.Context()) //nolint:errcheck // only read
	for _, last = range spared.Changes(t.Context(), "/b/", 2, s.Revision(t)) {
	}
	if !errors.Is(last, past.ErrForgotten) {
		t.Errorf("got %v, want ErrForgotten", last)
	}
}

func TestLongHistoryIsWatchedWithoutASnapshot(t *testing.T) {
	t.Parallel()
	s, client := longHistory(t)
	var notes []string
	spec := Spec{Scratch: filepath.Join(t.TempDir(), "file"), Warn: func(note warning.Warning) { notes = append(notes, note.String()) }}
	if err := os.WriteFile(spec.Scratch, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	spared, head := spec.Spare(Download{Client: client, Silence: time.Minute}), s.Revision(t)
	want := changesOf(t, past.Live{Client: client}, "/a/", 2, head)
	for range 2 {
		if got := changesOf(t, spared, "/a/", 2, head); !reflect.DeepEqual(got, want) {
			t.Errorf("%d changes differ from the %d of a watch", len(got), len(want))
		}
	}
	if len(notes) != 1 || !strings.Contains(notes[0], "a snapshot has failed") {
		t.Errorf("notes: %q", notes)
	}
}

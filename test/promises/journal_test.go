package promises

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// A recovery that the release began, finished or undid can be continued or undone only if nothing of its journal is
// lost.
func TestReleasedJournals(t *testing.T) {
	t.Parallel()
	for _, want := range []struct {
		name             string
		phase            recover.Phase
		vote             recover.Vote
		underWay, undoes bool
	}{
		{"under-way", recover.Started, recover.None, true, false},
		{"done", recover.Done, recover.Forward, false, false},
		{"undone", recover.Done, recover.Forward, false, true},
	} {
		t.Run(want.name, func(t *testing.T) {
			kubernetes := filepath.Join("testdata", "3f9c6bb", "journals", want.name)
			journal, err := recover.ReadJournal(kubernetes)
			if err != nil || journal == nil || journal.State.Plan == nil {
				t.Fatalf("got %+v, %v", journal, err)
			}
			got := journal.State
			if got.Phase != want.phase || got.Vote != want.vote || journal.UnderWay() != want.underWay || (got.Plan.Undoes != "") != want.undoes {
				t.Errorf("got %+v with the plan %+v, want %+v", got, got.Plan, want)
			}
			written, err := json.Marshal(journal)
			if err != nil {
				t.Fatal(err)
			}
			checkContains(t, written, read(t, filepath.Join(kubernetes, "recover", "journal.json")))
		})
	}
}

package rollout

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A run that the release began can be finished only if nothing of its state is lost.
func TestReleasedState(t *testing.T) {
	for _, name := range []string{"under-way", "done", "rolled-back"} {
		root := filepath.Join("../../../test/promises/testdata/55795600/rollouts", name)
		stored, err := os.ReadFile(filepath.Join(root, jobFile))
		if err != nil {
			t.Fatal(err)
		}
		var job Job
		whole := json.NewDecoder(bytes.NewReader(stored))
		whole.DisallowUnknownFields()
		if err := whole.Decode(&job); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if before, err := os.ReadFile(filepath.Join(root, OldManifest)); err != nil || string(before) != job.Before {
			t.Errorf("%s: the old manifest is %q: %v", name, before, err)
		}
		r := &Rollout{Nodes: []*Node{{State: State{Member: "node0", Job: &job}}}}
		if job.running() != (name == "under-way") || !job.Begun || errors.Is(r.Failure(), ErrRolledBack) != (name == "rolled-back") ||
			r.Unfinished()[quotaFlag] != "8589934592" {
			t.Errorf("%s: the job is %+v, and the failure %v", name, job, r.Failure())
		}
	}
}

package rollout

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
)

// A run that a release began can be finished only if nothing of its state is lost.
func TestReleasedState(t *testing.T) {
	for release, full := range map[string]bool{"55795600": false, "0caee533": true, "14088875": true, "37285e92": true} {
		t.Run(release, func(t *testing.T) { checkReleasedState(t, release, full) })
	}
}

// checkReleasedState reads the states of a release. full says whether its etcd was full.
func checkReleasedState(t *testing.T, release string, full bool) {
	for _, name := range []string{"under-way", "done", "rolled-back"} {
		root := filepath.Join("../../../test/promises/testdata", release, "rollouts", name)
		stored, err := os.ReadFile(filepath.Join(root, jobFile))
		if err != nil {
			t.Fatal(err)
		}
		var job Job
		promises.DecodeWhole(t, stored, &job)
		if before, err := os.ReadFile(filepath.Join(root, oldManifest)); err != nil || string(before) != job.Before {
			t.Errorf("%s: the old manifest is %q: %v", name, before, err)
		}
		r := &Rollout{Nodes: []*Node{{State: State{Member: "node0", Job: &job}}}}
		if job.running() != (name == "under-way") || !job.Begun || errors.Is(r.Failure(), ErrRolledBack) != (name == "rolled-back") ||
			r.Unfinished()[quotaFlag] != "8589934592" || job.Full != full {
			t.Errorf("%s: the job is %+v, and the failure %v", name, job, r.Failure())
		}
	}
}

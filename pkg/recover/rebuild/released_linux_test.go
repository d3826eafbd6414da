package rebuild

import (
	"os"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/test/promises"
)

// A rebuild that a release began can start over or be finished only if nothing of its record is lost.
func TestReleasedRecord(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0caee533", "14088875", "37285e92"} {
		t.Run(release, func(t *testing.T) { checkReleasedRecord(t, "../../../test/promises/testdata/"+release+"/rebuilds") })
	}
}

func checkReleasedRecord(t *testing.T, released string) {
	s := newSite(t)
	s.must(os.CopyFS(s.root, os.DirFS(released+"/prepared")))
	st, err := s.state()
	if err != nil || st.stage != Bare || st.attempt == nil || st.journal == nil || !st.journal.State.Bare || st.journal.Node.Member != "new" {
		t.Fatalf("the prepared machine has %+v: %v", st, err)
	}
	r, p := st.attempt, st.attempt.Plan
	if p.Node != "new" || p.APIServer != "10.0.0.2:6443" || p.Revision != 7 || p.NodeFiles.Node != "etcd" || !p.Endpoint.Configured ||
		!slices.Equal(p.OldNodes, []string{"etcd", "master"}) || !slices.Equal(p.StaticPods, []string{"kube-vip.yaml"}) {
		t.Errorf("the plan is %+v", p)
	}
	if r.Began.IsZero() || r.Settled || r.Proven || !slices.ContainsFunc(r.Created, s.holds) || !slices.Contains(r.Made, r.Serving) {
		t.Errorf("the record is %+v", r)
	}
	if !p.continues(Request{backup: "the latest backup"}) || p.continues(Request{backup: "another backup"}) {
		t.Error("the plan doesn't recognize its request")
	}

	s.recoverTo(recover.Joined)
	s.wantStage(UnderWay)
	s.recoverTo(recover.Done)
	finished, err := os.ReadFile(released + "/finished" + recordFile)
	s.must(err)
	promises.DecodeWhole(t, finished, &record{})
	s.put(recordFile, string(finished))
	if st, err := s.state(); err != nil || st.stage != Restored || !st.record.Settled || !st.record.Proven {
		t.Errorf("the finished machine has the stage %v and the record %+v: %v", st.stage, st.record, err)
	}
}

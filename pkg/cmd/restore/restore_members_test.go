package restore

import (
	"errors"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// A member that has joined etcd 3.5.12 stays in its database as it was added: without a name, and perhaps as a learner.
func TestNoMemberOf35IsLeftOutUnasked(t *testing.T) {
	for _, learner := range []bool{false, true} {
		joined := etcd.Member{ID: 2, PeerURLs: []string{"https://10.0.0.2:2380"}, Learner: learner}
		file := snapshot.File{Version: "3.5.0", Members: []etcd.Member{{ID: 1, Name: "a", PeerURLs: []string{"https://10.0.0.1:2380"}}, joined}}
		request := restore.Request{Options: restore.Options{OutDir: t.TempDir()}}
		_, err := restore.PlanDirectories(&file, request)
		if hinted, ok := errors.AsType[*command.HintedError](explainPlan(err)); !ok || len(hinted.Hints) != 2 {
			t.Errorf("learner %t: got %v, want one way with it and one without", learner, err)
		}
		request.Stored = []restore.Seat{{Name: "b", PeerURLs: joined.PeerURLs}}
		plan, err := restore.PlanDirectories(&file, request)
		if err != nil || len(plan.Members) != 2 {
			t.Errorf("learner %t, with its pod: got %+v, %v", learner, plan, err)
		}
	}
}

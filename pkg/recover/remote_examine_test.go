package recover

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// answering returns the job of a node with fixed answers.
func answering(needs Needs, found ...nodecheck.Obstacle) RemoteJob {
	return RemoteJob{node: &Remote{shell: func(_ context.Context, script string, in io.Reader, out io.Writer) error {
		if asks(script, needsCall) {
			return answer(needsCall, in, out, needs, nil)
		}
		return answer(examineCall, in, out, found, nil)
	}}}
}

func TestManagedSurvivor(t *testing.T) {
	job, managed := answering(Needs{Owner: &discover.Owner{Managed: true}}), new(node.ManagedError)
	if _, err := Examine(t.Context(), []RemoteJob{job}); !errors.As(err, &managed) {
		t.Errorf("got %v", err)
	}
	job.OverrideOwner = true
	if _, err := Examine(t.Context(), []RemoteJob{job}); err != nil {
		t.Errorf("overridden: %v", err)
	}
}

func TestBusyPortIsNamedOnce(t *testing.T) {
	busy, expired := nodecheck.Obstacle{Kind: nodecheck.BusyPortKind, Member: "a"},
		nodecheck.Obstacle{Kind: nodecheck.CertificateKind, Member: "a", Problem: "expired"}
	jobs := []RemoteJob{
		answering(Needs{}, busy),
		answering(Needs{}, nodecheck.Obstacle{Kind: nodecheck.CertificateKind, Member: "a"}),
		answering(Needs{}, nodecheck.Obstacle{Kind: nodecheck.PortKind, Member: "a"}),
	}
	jobs[0].node.Obstacles = []nodecheck.Obstacle{expired}
	if got, err := Examine(t.Context(), jobs); err != nil || !slices.Equal(got.Obstacles, []nodecheck.Obstacle{expired, busy}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

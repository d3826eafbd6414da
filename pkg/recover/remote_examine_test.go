package recover

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

// answering returns the job of a node with fixed answers.
func answering(needs Needs, found ...Obstacle) RemoteJob {
	return RemoteJob{node: &Remote{shell: func(_ context.Context, script string, _ io.Reader, out io.Writer) error {
		if strings.Contains(script, opNeeds) {
			return json.NewEncoder(out).Encode(needs)
		}
		return json.NewEncoder(out).Encode(found)
	}}}
}

func TestManagedSurvivor(t *testing.T) {
	job, managed := answering(Needs{Owner: &discover.Owner{Managed: true}}), new(ManagedError)
	if _, err := Obstacles(t.Context(), []RemoteJob{job}); !errors.As(err, &managed) {
		t.Errorf("got %v", err)
	}
	job.OverrideOwner = true
	if _, err := Obstacles(t.Context(), []RemoteJob{job}); err != nil {
		t.Errorf("overridden: %v", err)
	}
}

func TestBusyPortIsNamedOnce(t *testing.T) {
	busy, expired := Obstacle{Kind: BusyPort, Member: "a"}, Obstacle{Kind: BadCertificate, Member: "a", Problem: "expired"}
	jobs := []RemoteJob{
		answering(Needs{}, busy),
		answering(Needs{}, Obstacle{Kind: BadCertificate, Member: "a"}),
		answering(Needs{}, Obstacle{Kind: ClosedPort, Member: "a"}),
	}
	jobs[0].node.Obstacles = []Obstacle{expired}
	if got, err := Obstacles(t.Context(), jobs); err != nil || !slices.Equal(got, []Obstacle{expired, busy}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

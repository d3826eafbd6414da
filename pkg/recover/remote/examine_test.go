package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// answering returns the job of a node with fixed answers.
func answering(needs recover.Needs, found ...recover.Obstacle) Job {
	return Job{node: &Node{Examines: true, shell: func(_ context.Context, script string, _ io.Reader, out io.Writer) error {
		if strings.Contains(script, opNeeds) {
			return json.NewEncoder(out).Encode(needs)
		}
		return json.NewEncoder(out).Encode(found)
	}}}
}

func TestManagedSurvivor(t *testing.T) {
	job, managed := answering(recover.Needs{Owner: &discover.Owner{Managed: true}}), new(recover.ManagedError)
	if _, err := Obstacles(t.Context(), []Job{job}); !errors.As(err, &managed) {
		t.Errorf("got %v", err)
	}
	job.OverrideOwner = true
	if _, err := Obstacles(t.Context(), []Job{job}); err != nil {
		t.Errorf("overridden: %v", err)
	}
}

func TestBusyPortIsNamedOnce(t *testing.T) {
	busy, expired := recover.Obstacle{Kind: recover.BusyPort, Member: "a"}, recover.Obstacle{Kind: recover.BadCertificate, Member: "a", Problem: "expired"}
	jobs := []Job{
		answering(recover.Needs{}, busy),
		answering(recover.Needs{}, recover.Obstacle{Kind: recover.BadCertificate, Member: "a"}),
		answering(recover.Needs{}, recover.Obstacle{Kind: recover.ClosedPort, Member: "a"}),
	}
	jobs[0].node.Obstacles = []recover.Obstacle{expired}
	if got, err := Obstacles(t.Context(), jobs); err != nil || !slices.Equal(got, []recover.Obstacle{expired, busy}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

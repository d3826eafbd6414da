package maintain

import (
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
)

func TestOnlyOtherMachinesThatRunAnEtcdAreStrays(t *testing.T) {
	outsiders := []health.ControlNode{
		{Name: "a", Address: "10.0.0.1", RunsEtcd: true}, {Name: "b", Address: "10.0.0.2", RunsEtcd: true},
		{Name: "c", Address: "10.0.0.3"}, {Name: "d", Address: "10.0.0.4", Late: true},
	}
	for _, next := range []distro.Machine{{Node: "a", URL: "https://a.example:2380"}, {Node: "renamed", URL: "https://10.0.0.1:2380"}} {
		if got := straysBeside(next, outsiders); !slices.Equal(got, []distro.Machine{{Node: "b"}}) {
			t.Errorf("beside %v: %v", next, got)
		}
	}
}

func TestNodesThatWereNotReadAreNotTakenForNone(t *testing.T) {
	for want, nodes := range map[string]health.Fact[[]health.ControlNode]{
		"":             health.Known([]health.ControlNode{{Name: "a"}}),
		health.TooLate: health.Unknown[[]health.ControlNode](health.TooLate),

		"no server's Node was read, which needs all members to work": {},
	} {
		if got := whyNoOutsiders(&health.Observation{ControlPlane: nodes}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAMemberWithoutANodeHidesTheStrays(t *testing.T) {
	seen := &health.Observation{ControlPlane: health.Known([]health.ControlNode{{Name: "a"}, {Name: "stray"}})}
	for _, name := range []string{"a", "etcd-only"} {
		seen.Members = append(seen.Members, etcd.MemberView{Name: name, Member: &etcd.Member{Name: name}})
		if why := whyNoOutsiders(seen); (len(seen.Outsiders()) == 0) != (why == "member etcd-only has no control plane Node") {
			t.Errorf("with %s: outsiders %v, and the reason %q", name, seen.Outsiders(), why)
		}
	}
}

package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// A letter is a voter: it works, or is down. A capital one goes.
func TestOwnersChangeKeepsTheQuorum(t *testing.T) {
	for _, test := range []struct {
		voters, comes string
		needed        bool
		instead       string
	}{
		{"wwW", "", false, ""},
		{"wwD", "m2", false, ""},
		{"wW", "", true, ""},
		{"wdW", "", true, "no quorum"},
		{"wdD", "", true, "no quorum"},
		{"W", "", true, "only member"},
		{"www", "m1", false, "m1 has a member already"},
		{"", "m1", false, ""},
	} {
		var voters []voter
		for i, state := range test.voters {
			machine := distro.Machine{Member: fmt.Sprint("m", i), ID: fmt.Sprint(i + 1)}
			voters = append(voters, voter{machine, state == 'W' || state == 'D', state == 'w' || state == 'W'})
		}
		var change distro.Change
		if test.comes != "" {
			change.New = &distro.Machine{Member: test.comes}
		}
		p := judgeVoters(change, voters)
		asWanted := p.Instead.IsZero() == (test.instead == "") && strings.Contains(p.Instead.String(), test.instead)
		if !asWanted || p.Needed != test.needed {
			t.Errorf("%+v: needed is %t, and the advice %q", test, p.Needed, p.Instead)
		}
	}
}

// etcdctl and kubespray add a member as a voter, and status names the same command for it as for a learner.
func TestAVoterThatNeverStartedOnlyHasToStart(t *testing.T) {
	for _, size := range []int{2, 3} {
		overview, last := cast(size), size-1
		fell(overview, last)
		overview.Members[last].Member.Name, overview.Tally.HasQuorum = "", new(size > 2)
		member := NewMember{Name: "new", PeerURLs: []string{peerOf(last)}}
		if p := PlanAdd(*overview, member); p.Existing == nil || p.Existing.Learner || len(p.Refusals) > 0 {
			t.Errorf("of %d: %+v", size, p)
		}
		p, err := PlanForOwner(Change{Action: ActionAdd, New: member}, distro.System{ID: distro.Kubespray}, *overview, func(v etcd.MemberView) distro.Machine {
			return distro.Machine{ID: v.Member.ID.String(), URL: v.Member.PeerURLs[0]}
		})
		if err != nil || !p.Instead.IsZero() {
			t.Errorf("of %d, with kubespray: %q, %v", size, p.Instead, err)
		}
	}
}

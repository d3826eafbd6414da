package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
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

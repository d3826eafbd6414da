package health

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

func TestOnlyTheOddMemberMayGo(t *testing.T) {
	bad, off := node{damaged: true}, node{off: true}
	for name, test := range map[string]struct {
		nodes             []node
		fix               string
		removed, replaced string // the members that may be
	}{
		"one differs":        {[]node{{}, bad, {}}, "member replace node1", "node1", "node1"},
		"and one is down":    {[]node{{}, bad, {}, {}, off}, "member remove node1", "node1", "node1"},
		"two differ":         {[]node{{}, bad, bad, {}, {}}, "member remove node1", "node1node2", ""},
		"the third is down":  {[]node{{}, bad, off}, "start etcd on node2, whose data shows", "", ""},
		"there is no third":  {[]node{{}, bad}, "restore the file of another node", "", ""},
		"all three disagree": {[]node{{}, bad, bad}, "restore the file of another node", "", ""},
	} {
		f := world{nodes: test.nodes, alarms: []etcd.Alarm{}}.observe(t)
		all := Evaluate(f.Observation)
		blocking := all.Blocking(ChangeMembers)
		if len(blocking) != 1 || len(all.Blocking(Promote)) != 1 || blocking[0].Allows(nil, true) {
			t.Fatalf("%s: %+v", name, blocking)
		}
		may := map[bool]string{}
		for _, m := range f.Members {
			for _, adds := range []bool{false, true} {
				if blocking[0].Allows([]etcd.MemberView{m}, adds) {
					may[adds] += m.Name
				}
			}
		}
		v := f.judge()
		if may[false] != test.removed || may[true] != test.replaced || !strings.Contains(v.Fix.String(), test.fix) {
			t.Errorf("%s: %q may be removed, and %q replaced\n%s", name, may[false], may[true], words(v))
		}
		if test.removed == "" && strings.Contains(allWays(v), "etcd member") {
			t.Errorf("%s: a member is named, although it may have the right data\n%s", name, words(v))
		}
	}
}

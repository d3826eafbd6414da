package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/slowctl"
)

func TestAMemberWithASlowEtcdctlIsNotRemoved(t *testing.T) {
	for slow, err := range map[bool]error{false: nil, true: slowctl.Err(t)} {
		o := cast(3)
		fell(o, 2)
		o.Members[2].Err = err

		plan := PlanReplace(*o, o.Members[2], ReplaceOptions{With: NewMember{Name: "c", PeerURLs: []string{peerOf(2)}}})
		if strings.Contains(fmt.Sprint(plan.Refusals), "not lost") != slow {
			t.Errorf("slow %t: the plan to replace it has the refusals %v", slow, plan.Refusals)
		}
		refusals := recheck(*o, MemberStep{Action: ActionRemove, Member: "c", ID: 3, Lost: true})
		if strings.Contains(fmt.Sprint(refusals), "not lost") != slow {
			t.Errorf("slow %t: its planned removal has the refusals %v", slow, refusals)
		}
		refusals = PlanAdd(*o, NewMember{Name: "d", PeerURLs: []string{peerOf(3)}}).Refusals
		if len(refusals) == 0 || strings.Contains(fmt.Sprint(refusals), "remove it first") == slow {
			t.Errorf("slow %t: adding another has the refusals %v", slow, refusals)
		}
	}
}

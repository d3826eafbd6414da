package maintain

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Waiting, or running the command again, cures none of these.
func TestAdviceForAMemberThatIsStuck(t *testing.T) {
	learner, cutOff, unasked := calm(), calm(), calm()
	learner.addLearner(func(v *etcd.MemberView) { v.Status, v.Lag, v.Healthy = nil, nil, false })
	cutOff.Overview.Members[2].Healthy, cutOff.Overview.Members[2].Error = false, "knows no leader"
	unasked.Overview.Members[0] = etcd.MemberView{Name: "a", NotAsked: true, Member: &etcd.Member{ID: 1, Name: "a", ClientURLs: []string{"http://a:2379"}}}
	for want, refusals := range map[string][]Refusal{
		"remove it: kubectl etcd member remove d":       PlanDefrag(learner, DefragOptions{}).Refusals,
		"remove it first: kubectl etcd member remove d": PlanAdd(learner.Overview, NewMember{Name: "e", PeerURLs: []string{"http://e:2380"}}).Refusals,
		"its peer certificate":                          PlanReplace(cutOff.Overview, cutOff.Overview.Members[2], ReplaceOptions{}).Refusals,
		"--endpoints: http://a:2379":                    PlanMove(unasked.Overview, nil).Refusals,
	} {
		var advice []string
		for _, r := range refusals {
			advice = append(advice, r.Instead.String())
		}
		wantOnly(t, "the advice", advice, want)
	}
}

package maintain

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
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
		"--endpoints: http://a:2379":                    planMove(unasked.Overview, nil).Refusals,
	} {
		var advice []string
		for _, r := range refusals {
			advice = append(advice, r.Instead.String())
		}
		wantOnly(t, "the advice", advice, want)
	}
}

func TestWithoutAQuorumNoAdviceChangesMembers(t *testing.T) {
	lost := calm().Overview
	for i := range lost.Members {
		lost.Members[i].Healthy = false
	}
	lost.Members[1].Status, lost.Members[2].Status = nil, nil
	lost.Tally = etcd.Tally{Voters: 3, Quorum: 2, HasQuorum: new(false)}
	for _, view := range lost.Members {
		with := NewMember{Name: view.Name, PeerURLs: []string{"http://" + view.Name + ":2380"}}
		for _, plan := range []MemberPlan{PlanAdd(lost, with), planRemove(lost, view), PlanReplace(lost, view, ReplaceOptions{With: with})} {
			if len(plan.Refusals) != 1 || !strings.HasPrefix(plan.Refusals[0].Reason, "quorum is lost") {
				t.Errorf("%s: %v", view.Name, plan.Refusals)
			}
		}
	}
}

func TestLoopbackIsNoMistakeOnOneMachine(t *testing.T) {
	for host, refused := range map[string]bool{"127.0.0.1": false, "10.0.0.1": true} {
		overview := calm().Overview
		for i, view := range overview.Members {
			view.Member.PeerURLs = []string{fmt.Sprintf("http://%s:238%d", host, i)}
		}
		plan := PlanAdd(overview, NewMember{Name: "d", PeerURLs: []string{"http://127.0.0.1:2383"}})
		if got := strings.Contains(fmt.Sprint(plan.Warnings, plan.Refusals), "can't reach"); got != refused || plan.Empty() != refused {
			t.Errorf("members at %s: %+v", host, plan)
		}
	}
}

func TestReplaceOffersANewMachineIfTheNodeIsNotReady(t *testing.T) {
	overview := cast(3)
	fell(overview, 2)
	for _, ready := range []bool{false, true} {
		facts := MemberFacts{Overview: *overview, Kubeadm: true, FitsSSH: true, Pods: []discover.Pod{{Name: "etcd-node-c", NodeReady: ready}}}
		p := ChangePlan{Old: overview.Members[2]}
		p.planReplace(t.Context(), Change{Action: ActionReplace}, facts)
		first, _, _ := strings.Cut(p.Offer.String(), "; ")
		if strings.Contains(first, "--kubeadm-join") == ready || !strings.Contains(p.Offer.String(), "--ssh") {
			t.Errorf("if ready is %t: %s", ready, p.Offer)
		}
	}
}

package replace

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
)

func peerAt(host, port int) []string {
	return []string{fmt.Sprintf("https://10.0.0.%d:%d", host, port)}
}

// healthyAt returns a cluster whose members have these peer ports.
func healthyAt(ports ...int) (overview etcd.Overview) {
	for i, port := range ports {
		member := &etcd.Member{ID: etcd.ID(i + 1), Name: fmt.Sprint("node", i), PeerURLs: peerAt(i, port)}
		status := &etcd.Status{MemberID: member.ID, ClusterID: 1, Leader: 1, Version: "3.6.0"}
		overview.Members = append(overview.Members, etcd.MemberView{Name: member.Name, Member: member, Status: status, Healthy: true})
	}
	overview.Tally.HasQuorum = new(true)
	return overview
}

func machineAt(host, port int) *Machine {
	return &Machine{Login: fmt.Sprint("root@node", host), Survey: Survey{Member: fmt.Sprint("node", host), PeerURLs: peerAt(host, port)}}
}

func TestTheMainEtcdJoinsNoClusterForEvents(t *testing.T) {
	for members := 1; members <= 4; members++ {
		for _, force := range []bool{false, true} {
			for port, refused := range map[int]bool{2380: false, 2382: true} {
				plan := newPlan(healthyAt(slices.Repeat([]int{port}, members)...), []*Machine{machineAt(9, 2380)}, force)
				if strings.Contains(fmt.Sprint(plan.Refusals), "another port") != refused || (len(plan.Steps) == 0) != refused {
					t.Errorf("%d members on port %d, force %v: %+v", members, port, force, plan)
				}
			}
		}
	}
	if plan := newPlan(healthyAt(2381, 2382), []*Machine{machineAt(9, 2380)}, false); len(plan.Refusals) > 0 {
		t.Errorf("each member has a port of its own: %v", plan.Refusals)
	}
}

func TestAllMachinesStopBeforeOneJoins(t *testing.T) {
	plan := newPlan(healthyAt(2380, 2380, 2380), []*Machine{machineAt(8, 2380), machineAt(9, 2380)}, false)
	var actions []maintain.Action
	for _, step := range plan.Steps {
		actions = append(actions, step.Action)
	}
	join := []maintain.Action{maintain.ActionAdd, actionStart, maintain.ActionPromote}
	if !slices.Equal(actions, slices.Concat([]maintain.Action{actionStop, actionStop}, join, join)) {
		t.Errorf("%v; refusals: %v", actions, plan.Refusals)
	}
}

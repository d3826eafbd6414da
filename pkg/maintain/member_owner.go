package maintain

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// OwnersPlan is a [Change] that a distribution makes in its own way.
type OwnersPlan struct {
	distro.Change
	// Instead is the advice if the change would end the quorum, or move another member's data. Otherwise it is zero.
	Instead command.Text
}

// voter is a member with a vote.
type voter struct {
	distro.Machine
	goes, works bool
}

// PlanForOwner plans a change that adds or removes a member, for the members as they have answered. machineOf returns where
// a listed member runs. The error is [ErrNoMember].
func PlanForOwner(c Change, system distro.System, overview etcd.Overview, machineOf func(etcd.MemberView) distro.Machine) (OwnersPlan, error) {
	var goes etcd.MemberView
	var old *distro.Machine
	if c.Removes() {
		text := *c.Member
		for _, view := range overview.Members {
			if view.Member != nil && view.Node == "" && machineOf(view).Name() == text {
				text = view.Member.ID.String()
			}
		}
		var err error
		goes, err = FindMember(overview, text)
		if err != nil {
			return OwnersPlan{}, err
		}
		old = new(machineOf(goes))
	}
	var voters []voter
	for _, view := range overview.Members {
		if view.Member == nil || c.Action == ActionAdd && c.New.waitsAs(view.Member) { // the steps start that one
			continue
		}
		if !view.Member.Learner {
			works := view.Healthy || view.NotAsked || system.ID == distro.K0s
			voters = append(voters, voter{machineOf(view), old != nil && view.Member.ID == goes.Member.ID, works})
		}
	}
	return judgeVoters(c.OnMachines(old), voters), nil
}

// PlanForOwnerUnasked is [PlanForOwner] for members that were not asked. machines are those of the pods. If nodesShowHealth,
// the member of a ready node counts as working; otherwise the quorum is not checked. found is false if no server of k3s or
// RKE2 has the member.
func PlanForOwnerUnasked(c Change, system distro.System, pods []discover.Pod, machines []distro.Machine, nodesShowHealth bool) (p OwnersPlan, found bool) {
	var voters []voter
	for i, pod := range pods {
		voters = append(voters, voter{machines[i], c.Removes() && namesPod(*c.Member, system, pod, machines[i]), pod.NodeReady})
	}
	var old *distro.Machine
	switch at := slices.IndexFunc(voters, func(v voter) bool { return v.goes }); {
	case !c.Removes():
	case at >= 0:
		old = &voters[at].Machine
	case system.Rancher():
		return p, false
	default:
		old = &distro.Machine{Member: *c.Member}
	}
	if !nodesShowHealth {
		voters = nil
	}
	return judgeVoters(c.OnMachines(old), voters), true
}

// namesPod reports whether text names the member of a pod.
func namesPod(text string, system distro.System, pod discover.Pod, m distro.Machine) bool {
	if text != "" && slices.Contains([]string{pod.Name, pod.Node, m.Member, m.Address()}, text) {
		return true
	}
	onItsNode := pod.Node != "" && pod.Node == distro.NodeOfMember(text)
	return system.Rancher() && onItsNode && m.Member == ""
}

// OnMachines returns the machines that go and come. old is that of the member that the change names.
func (c Change) OnMachines(old *distro.Machine) (change distro.Change) {
	var next distro.Machine
	if c.Removes() {
		change.Old, next = old, *old
	}
	if !c.Adds() {
		return change
	}
	if peers := c.New.PeerURLs; len(peers) > 0 && peers[0] != next.URL {
		next = distro.Machine{URL: peers[0]}
	}
	if name := c.New.Name; name != "" {
		next.Member, next.Node = name, name
	}
	change.New = &next
	return change
}

// judgeVoters completes a change, and says whether etcd survives it. Without voters, that is taken for granted.
func judgeVoters(change distro.Change, voters []voter) OwnersPlan {
	p := OwnersPlan{Change: change}
	if len(voters) == 0 {
		return p
	}
	working, staying, stayingWorks := 0, 0, 0
	for _, v := range slices.Backward(voters) {
		if v.works {
			working++
		}
		if !v.goes {
			staying++
		}
		if v.works && !v.goes {
			stayingWorks, p.Through = stayingWorks+1, v.Machine
		}
	}
	p.Needed = stayingWorks <= len(voters)/2
	switch taken := slices.IndexFunc(voters, func(v voter) bool { return v.occupies(change.New) }); {
	case taken >= 0:
		name := voters[taken].Name()
		p.Instead = command.Textf("%s has a member already; name another machine, or replace that member: %s",
			name, command.New(command.Cluster, "member", "replace", name))
	case staying == 0:
		p.Instead = command.Textf("this is the only member, so its data would be lost: add another one first, or restore a backup")
	case working <= len(voters)/2 || stayingWorks <= staying/2:
		p.Instead = command.Textf("too few of the other members work, so etcd would have no quorum; see how to fix that: %s", statusCommand)
	}
	return p
}

// occupies reports whether a voter stays, and is on the machine of a new member. A node that doesn't work may have no member.
func (v voter) occupies(next *distro.Machine) bool {
	hasMember := v.works || v.ID != ""
	if next == nil || v.goes || !hasMember {
		return false
	}
	same := func(a, b string) bool { return a != "" && a == b }
	return same(v.URL, next.URL) || same(v.Node, next.Node) || same(v.Member, next.Member)
}

package maintain

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"syscall"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/errno"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// planReplace plans to replace p.Old.
func (p *ChangePlan) planReplace(ctx context.Context, change Change, facts MemberFacts) {
	lost := p.Old
	p.New = NewMember{}
	if !change.OnlyRemove {
		p.New = newcomer(change.New, lost, facts)
	}
	p.MemberPlan = PlanReplace(facts.Overview, lost, ReplaceOptions{With: p.New, Force: change.Force})
	if !change.Force {
		p.refuseUncounted(ctx, facts)
	}
	moves := !slices.Equal(p.New.PeerURLs, lost.Member.PeerURLs)
	if moves && !change.OnlyRemove && len(change.New.PeerURLs) == 0 {
		p.Warnings = append(p.Warnings, warning.Advisory(warning.Cost, "its manifest has another peer URL than the member list, so the new member gets %s; "+
			"etcd's certificates on its node must be for that address", strings.Join(p.New.PeerURLs, ",")))
	}
	if facts.FitsSSH && !moves && change.New.Name == "" {
		p.mentionSSH(facts.Overview, change.Force)
		p.mentionJoin(facts)
	}
}

// mentionJoin puts the way for a machine that is gone before the offer of --ssh, which can't reach it.
func (p *ChangePlan) mentionJoin(facts MemberFacts) {
	nodeWorks := slices.ContainsFunc(facts.Pods, func(pod discover.Pod) bool { return pod.Name == p.Old.Pod && pod.NodeReady })
	mayBeGone := p.Old.Status == nil && !nodeWorks
	if facts.Kubeadm && mayBeGone && !p.Offer.IsZero() {
		p.Offer = command.Textf("if its machine is gone, only remove the member, and join a new machine: %s; otherwise, %s",
			rerun.Add("--kubeadm-join").Without("--peer-urls"), p.Offer)
	}
}

// newcomer returns the member that replaces the lost one. given is what the user has said about it.
func newcomer(given NewMember, lost etcd.MemberView, facts MemberFacts) NewMember {
	with := NewMember{Name: cmp.Or(given.Name, lost.Member.Name), PeerURLs: given.PeerURLs}
	if len(with.PeerURLs) > 0 {
		return with
	}
	with.PeerURLs = lost.Member.PeerURLs
	if !facts.Kubeadm || given.Name != "" {
		return with
	}
	for _, pod := range facts.Pods { // the node may have a new address
		if pod.Name == lost.Pod && len(pod.PeerURLs) > 0 {
			with.PeerURLs = pod.PeerURLs
		}
	}
	return with
}

// refuseUncounted keeps a member from counting as lost only because its pod was not trusted.
func (p *ChangePlan) refuseUncounted(ctx context.Context, facts MemberFacts) {
	if p.Old.Source != "" || p.Old.Member.Name == "" || facts.Uncounted == nil {
		return
	}
	if why := facts.Uncounted(ctx, p.Old.Member.Name); why != "" {
		p.Refusals = append(p.Refusals, Refusal{
			Reason:  p.Old.Name + " was not asked, so it may be running: " + why,
			Instead: command.Textf("if you know that it is lost: %s", rerun.Overrule(rerun.Running)),
		})
	}
}

// mentionSSH offers --ssh for a member that stays on its machine. It is the first way out if other lost members keep it from
// being added.
func (p *ChangePlan) mentionSSH(overview etcd.Overview, force bool) {
	removal := PlanReplace(overview, p.Old, ReplaceOptions{Force: force})
	if removal.Empty() {
		return
	}
	offer := offerSSH(overview, p.Old)
	severalLost := p.Old.Status == nil && removal.After.Healthy < removal.After.Voters
	if len(p.Refusals) > 0 && severalLost && machinesAnswer(overview) {
		p.Refusals[0].Instead = command.Textf("%s; or %s", offer, p.Refusals[0].Instead)
		return
	}
	p.Offer = offer
}

// offerSSH returns the advice to let this command do the steps too. It names all members that are down.
func offerSSH(overview etcd.Overview, lost etcd.MemberView) command.Text {
	names, words := []string{lost.Argument()}, "to have all steps done on its machine, name that"
	for _, view := range overview.Members {
		isOther := view.Member != nil && view.Member.ID != lost.Member.ID
		isDown := view.Status == nil && !view.NotAsked && !view.Hidden()
		if lost.Status == nil && isOther && isDown {
			names, words = append(names, view.Argument()), "to replace all lost members at once, name the machines of all members"
		}
	}
	line := rerun.For(rerun.Each(names)...).Set("--ssh", rerun.Login).Without("--on-node", "--node-root")
	if len(names) > 1 {
		line = line.Without(rerun.Running.Flag())
	}
	return command.Textf("%s: %s", words, line)
}

// machinesAnswer reports whether the machine of each silent member has refused the connection, and so is switched on.
func machinesAnswer(overview etcd.Overview) bool {
	return !slices.ContainsFunc(overview.Members, func(v etcd.MemberView) bool { return v.Status == nil && !errno.Is(v.Err, syscall.ECONNREFUSED) })
}

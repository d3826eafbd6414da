package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// condition is what the facts say about one member. Whether it is listed, has started or has a vote is another matter.
type condition int

// The conditions, from the best sign of life to none.
const (
	memberWorks      condition = iota
	memberUnwell               // it answers, and doesn't work
	memberRefusesTLS           // it runs, but its certificate or ours is refused
	memberListens              // a port is open; an etcd that starts without a quorum answers no client
	memberStopped              // its machine is on, and refuses connections to the peer port
	memberWithPeers            // it works with the others, and only we don't reach it
	memberNoSign               // nothing shows that its machine is on
	memberSilent               // nothing else is known
	memberUnasked
)

// conditionOf is the one place that classifies a member.
func (f facts) conditionOf(m etcd.MemberView) condition {
	switch ports := f.Ports[m.Source]; {
	case m.NotAsked:
		return memberUnasked
	case m.Healthy:
		return memberWorks
	case m.Status != nil:
		return memberUnwell
	case badCertificate(m):
		return memberRefusesTLS
	case ports.Client.Reach == PortOpen, ports.Peer.Reach == PortOpen:
		return memberListens
	case ports.Peer.Reach == PortRefused:
		return memberStopped
	case f.takesPart(m), f.reachedByOthers(m):
		return memberWithPeers
	case ports.Client.Unanswered() && ports.Peer.Unanswered():
		return memberNoSign
	}
	return memberSilent
}

// in returns a test for members that are in one of some conditions.
func (f facts) in(conditions ...condition) func(etcd.MemberView) bool {
	return func(m etcd.MemberView) bool { return slices.Contains(conditions, f.conditionOf(m)) }
}

// runs reports whether a member's process is seen.
func (f facts) runs(m etcd.MemberView) bool { return f.conditionOf(m) <= memberListens }

func (f facts) givesNoSign(m etcd.MemberView) bool { return f.conditionOf(m) == memberNoSign }

// isStartedVoter reports whether a member is listed with a vote, and has run.
func isStartedVoter(m etcd.MemberView) bool {
	return m.Member != nil && !m.Member.Learner && !m.Unstarted()
}

// isHere reports whether a member is that of the node that this runs on.
func (f facts) isHere(m etcd.MemberView) bool { return f.Node != nil && m.Source == f.Own }

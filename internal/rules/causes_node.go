package rules

import (
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/advice"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ownDown returns the member of this node if it doesn't work. Its fixes never send the user to this node.
func (f facts) ownDown() (etcd.MemberView, bool) {
	own, ok := f.own()
	return own, ok && fails(own)
}

// fails reports whether a member that was asked doesn't work, for another reason than an alarm.
func fails(m etcd.MemberView) bool {
	return !m.Healthy && !m.NotAsked && !slices.Contains(m.Alarms, "CORRUPT")
}

func memberCause(text string, fix advice.Action) cause {
	return cause{text: text, fix: fix, explains: memberChecks}
}

// ownFault returns the first fault that explains why this node's member doesn't work.
func (f facts) ownFault() (nodestate.Fault, bool) {
	own, down := f.ownDown()
	if !down {
		return nodestate.Fault{}, false
	}
	for _, fault := range f.Node.Faults(f.At) {
		// An etcd that answers has got over what ended its last run.
		current := own.Status == nil || fault.Level != "" || fault.Kind == nodestate.OtherCluster && own.Status.Leader == 0 ||
			own.Status.Leader == 0 && own.Status.Revision <= 1 && f.Node.Data.Blank() && (fault.Kind == nodestate.NoData || fault.Kind == nodestate.MovedData)
		if badCertificate(own) && fault.Kind == nodestate.Certificates || !badCertificate(own) && fault.Stops && current {
			return fault, true
		}
	}
	return nodestate.Fault{}, false
}

func (f facts) unlisted() (cause, bool) {
	if own, down := f.ownDown(); !down || !f.hasQuorum() || own.Member != nil || own.Status != nil {
		return cause{}, false
	}
	return memberCause("this node's etcd is not in the member list", advice.AddMember(f.Node.MemberName, f.Node.Pods[0].PeerURLs)), true
}

func (f facts) brokenNode() (cause, bool) {
	fault, found := f.ownFault()
	return memberCause(fault.Cause, advice.Worded(fault.Fix)), found && !fault.Fix.IsZero() && fault.Kind != nodestate.MovedData
}

// otherAuthority doesn't fit if any other member is trusted, or if this node's is not: then our own CA file is the wrong one.
func (f facts) otherAuthority() (cause, bool) {
	untrusted := func(m etcd.MemberView) bool { return errors.Is(m.Err, etcd.ErrUntrusted) }
	own, down := f.ownDown()
	others := f.silentOthers()
	at := slices.IndexFunc(others, untrusted)
	if !down || at < 0 || len(others) < len(f.Members)-1 || untrusted(own) {
		return cause{}, false
	}
	fault := f.Node.OtherAuthority(others[at].Name)
	return memberCause(fault.Cause, advice.Worded(fault.Fix)), true
}

func (f facts) refusedCertificate() (cause, bool) {
	own, down := f.ownDown()
	return memberCause("", advice.MatchCertificates()), down && badCertificate(own)
}

// neverStarted keeps etcd's own fix. Such a member has no data yet, so it has lost none.
func (f facts) neverStarted() (cause, bool) {
	own, down := f.ownDown()
	return cause{fix: advice.Worded(f.Verdict.Fix)}, down && own.Member != nil && own.Member.Name == ""
}

func (f facts) lostData() (cause, bool) {
	own, _ := f.own()
	switch fault, found := f.ownFault(); {
	case fault.Kind == nodestate.MovedData:
		return memberCause(fault.Cause, advice.Worded(fault.Fix).Unless(advice.OutOfDate, f.fixForLostData(own))), true
	case !found || !fault.Fix.IsZero():
		return cause{}, false
	case fault.Kind == nodestate.Other:
		return memberCause(fault.Cause, advice.Correct("this node").Or(f.orReplace(own))), true
	default:
		return memberCause(fault.Cause, f.fixForLostData(own)), true
	}
}

// awaitsOthers reports whether this node's member runs, and lacks the members that don't answer for a quorum.
func (f facts) awaitsOthers(own etcd.MemberView) bool {
	return !f.hasQuorum() && len(f.silentOthers()) > 0 && (own.Status != nil || f.Node.Process.PID != 0)
}

// fixForOwn returns what can be seen of this node's member, and what to try, if no cause is known.
func (f facts) fixForOwn(own etcd.MemberView) (seen string, fix advice.Action) {
	pid, last := f.Node.Process.PID, f.orReplace(own)
	switch {
	case f.awaitsOthers(own):
		return "", f.regainQuorum()
	case own.Status != nil && own.Status.Leader != 0: // its read was only slow
		return "", advice.Action{}
	case own.Status != nil && f.reachesPeers():
		return "", advice.LookPastPorts().Or(last)
	case own.Status != nil:
		return "", advice.ConnectPeers().Or(last)
	case pid != 0:
		return "etcd's process on this node runs, but does not answer", advice.Revive(pid).Or(last)
	}
	return "etcd does not run on this node, and no log shows why", advice.StartHere().Or(last)
}

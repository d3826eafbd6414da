package rules

import (
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/advice"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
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

func memberCause(text string, fix command.Text) cause {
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
	return memberCause(fault.Cause, fault.Fix), found && !fault.Fix.IsZero() && fault.Kind != nodestate.MovedData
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
	return memberCause(fault.Cause, fault.Fix), true
}

func (f facts) refusedCertificate() (cause, bool) {
	own, down := f.ownDown()
	return memberCause("", command.Textf("create a new certificate for etcd on this node, signed by the CA of its clients; "+
		"or give this command the right --cacert, --cert and --key")), down && badCertificate(own)
}

// neverStarted keeps etcd's own fix. Such a member has no data yet, so it has lost none.
func (f facts) neverStarted() (cause, bool) {
	own, down := f.ownDown()
	return cause{fix: f.Verdict.Fix}, down && own.Member != nil && own.Member.Name == ""
}

func (f facts) lostData() (cause, bool) {
	own, _ := f.own()
	switch fault, found := f.ownFault(); {
	case fault.Kind == nodestate.MovedData:
		return memberCause(fault.Cause, command.Textf("%s; if that data is out of date, %s", fault.Fix, f.fixForLostData(own))), true
	case !found || !fault.Fix.IsZero():
		return cause{}, false
	case fault.Kind == nodestate.Other:
		return memberCause(fault.Cause, command.Textf("correct that on this node; or %s", f.orReplace(own))), true
	default:
		return memberCause(fault.Cause, f.fixForLostData(own)), true
	}
}

// awaitsOthers reports whether this node's member runs, and lacks the members that don't answer for a quorum.
func (f facts) awaitsOthers(own etcd.MemberView) bool {
	return !f.hasQuorum() && len(f.silentOthers()) > 0 && (own.Status != nil || f.Node.Process.PID != 0)
}

// fixForOwn returns what can be seen of this node's member, and what to try, if no cause is known.
func (f facts) fixForOwn(own etcd.MemberView) (seen string, fix command.Text) {
	const mute = "etcd's process on this node runs, but does not answer"
	pid, s, last := f.Node.Process.PID, f.System, f.orReplace(own)
	switch {
	case f.awaitsOthers(own):
		return "", f.regainQuorum()
	case own.Status != nil && own.Status.Leader != 0: // its read was only slow
		return "", command.Text{}
	case own.Status != nil && f.reachesPeers():
		return "", command.Textf("the peer ports of the others are open, so %s; or %s", advice.ReadLog(s), last)
	case own.Status != nil:
		return "", command.Textf("open port 2380 between this node and the others; or %s", last)
	case pid != 0 && s.Podless():
		return mute, command.Textf("wait a minute if it has just started; or read its log: %s; or restart it: %s; or %s", s.Log(), s.Restart(), last)
	case pid != 0:
		return mute, command.Textf("wait a minute if it has just started; or restart etcd on this node: kill -KILL %d; or %s", pid, last)
	case s.Known():
		return "etcd does not run on this node", command.Textf("start it: %s; if that fails, read why: %s; or %s", s.Launch(), s.Log(), last)
	}
	return "etcd does not run on this node, and no log shows why",
		command.Textf("read why the kubelet doesn't start it: journalctl -u kubelet -n 50; or %s", last)
}

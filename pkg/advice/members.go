package advice

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ReplaceMember gives a member the data of the others.
func ReplaceMember(m etcd.MemberView) Action {
	return bySite(func(s Site) Action {
		if s.Main && m.Member != nil && s.isLost(m.Name) {
			return s.replaceMachine(m)
		}
		if inPlace := s.replaceBySSH(m); !inPlace.IsZero() {
			return inPlace
		}
		if s.System.Known() && (s.Access != Endpoints || !s.System.Plain()) { // the command leaves the change to the owner
			return replaceMember(m).after("get the steps to ")
		}
		return replaceMember(m)
	})
}

// ReplaceFrom is [ReplaceMember], to be run on another machine.
func ReplaceFrom(machine string, m etcd.MemberView) Action {
	return ReplaceMember(m).after("as root on %s, ", machine)
}

func replaceMember(m etcd.MemberView) Action {
	switch {
	case m.Member == nil:
		return say("replace it: %s", command.New(command.Cluster, "member", "replace", "NAME"))
	case m.Status != nil:
		return say("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument(), "--overrule", "running"))
	}
	return say("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument()))
}

// AddMember adds a member. It has placeholders if the name or the peer URLs are not known.
func AddMember(name string, peers []string) Action {
	if name == "" || strings.HasPrefix(name, "-") || len(peers) == 0 {
		name, peers = "NAME", nil
	}
	return bySite(func(s Site) Action {
		if s.Learner == nil || slices.Equal(s.Learner.Member.PeerURLs, peers) {
			return say("add it to the cluster: %s", s.add(name, peers))
		}
		return LearnerFirst(*s.Learner).Then(say("add %s to the cluster: %s", name, s.add(name, peers)))
	})
}

// add returns the command that adds a member. Without peers, it has a placeholder.
func (s Site) add(name string, peers []string) command.Command {
	peerURLs := cmp.Or(strings.Join(peers, ","), "https://ADDRESS:"+s.peerPort())
	return command.New(command.Cluster, "member", "add", name, "--peer-urls", peerURLs)
}

// LearnerFirst ends a join that is under way, because etcd takes only one learner at a time.
func LearnerFirst(m etcd.MemberView) Action {
	if m.Healthy || m.NotAsked {
		return say("promote %s first, because etcd takes one learner at a time: %s", m.Name, promote(m))
	}
	return say("let the learner %s finish joining, or remove it, because etcd takes one at a time: %s",
		m.Name, command.New(command.Cluster, "member", "remove", m.Argument()))
}

func promote(m etcd.MemberView) command.Command {
	return command.New(command.Cluster, "member", "promote", m.Argument())
}

// AddVoter is for a cluster that has too few members.
func AddVoter() Action {
	return bySite(func(s Site) Action {
		add := say("add one more member, with the name and IP address of a new machine: %s", s.add("NAME", nil))
		switch {
		case s.Learner == nil:
			return add
		case s.Learner.Healthy: // it is the missing voter
			return say("promote the learner %s: %s", s.Learner.Name, promote(*s.Learner))
		}
		return LearnerFirst(*s.Learner).Then(add)
	})
}

// AddNode is for a control plane Node without a member. Only the user knows whether it still has a machine.
func AddNode(node string, peers []string) Action {
	return bySite(func(s Site) Action {
		add := AddMember(node, peers)
		if s.System.Rancher() {
			add = add.after("get %s's steps to ", s.System.Name())
		}
		return say("if that machine is gone for good: kubectl delete node %s", command.Quote(node)).Unless(StillExists, add)
	})
}

// DeleteNode is for a Node whose machine has a second one. Either may be the old one.
func DeleteNode(node, twin string) Action {
	return say("if the Node without a member is NotReady: kubectl delete node %s; if the other one is: kubectl delete node %s",
		command.Quote(node), command.Quote(twin))
}

// RegisterNode is for a member that works, on a machine that is no control plane Node. A kubelet registers only when it starts.
func RegisterNode(node string) Action {
	return bySite(func(s Site) Action {
		if s.System.Rancher() {
			return say("restart %s on %s, so that it registers: %s", s.System.Name(), node, s.System.Restart())
		}
		return say("restart the kubelet on %s, so that it registers: systemctl restart kubelet; then mark it there: %s",
			node, command.Join([]string{"kubeadm", "init", "phase", "mark-control-plane", "--node-name", node}))
	})
}

// Promote gives a learner its vote.
func Promote(m etcd.MemberView) Action {
	return say("promote it: %s", promote(m))
}

// AwaitLearner is Promote for one that is still catching up.
func AwaitLearner(m etcd.MemberView) Action { return Promote(m).after("wait for it, and ") }

// Rejoin stops an etcd that is a cluster of its own on the machine stray. join then brings it into the cluster of the machine main.
func Rejoin(stray, main string, join Action) Action {
	return bySite(func(s Site) Action {
		stop := StopMember(stray + ", whose own writes the others lack")
		switch {
		case !s.OnNodes():
			stop = say("stop etcd on %s, and keep its data, which may have writes that the others lack", stray)
		case s.Access == OnNode && !UsesSSH(join.Text(s)):
			return join.after("%s; then, on %s, ", stop.Text(s), main)
		}
		return stop.Then(join)
	})
}

// UpdatePeerURLs lists a member at the addresses that it has. etcdctl is a command line that reaches the cluster.
func UpdatePeerURLs(etcdctl []string, id etcd.ID, peers []string) Action {
	update := slices.Concat(etcdctl, []string{"member", "update", id.String(), "--peer-urls=" + strings.Join(peers, ",")})
	return say("correct the member list: %s", command.Join(update))
}

// FromMachine is for a fix whose command needs the files of a member's machine.
func FromMachine(machine string, fix Action) Action {
	return bySite(func(s Site) Action {
		if s.Access != OnNode && s.OnNodes() && s.hasShell() {
			return LookOn(machine, "get the command that corrects it")
		}
		return fix
	})
}

// ListOnNetwork is for a member that is listed at a loopback address, and whose settings are not known.
func ListOnNetwork(machine string, etcdctl []string, id etcd.ID) Action {
	return bySite(func(s Site) Action {
		if s.OnNodes() && s.hasShell() {
			return LookOn(machine, "get the command that corrects it")
		}
		return UpdatePeerURLs(etcdctl, id, []string{"URL"})
	})
}

// ListenForPeers is for this node's member, if its settings have only a loopback address for its peers.
func ListenForPeers() Action {
	return say("put this node's address into etcd's listen-peer-urls and initial-advertise-peer-urls, and restart etcd")
}

// DisarmCorrupt clears the alarm CORRUPT.
func DisarmCorrupt() Action {
	return say("clear the alarm: %s", command.New(command.Cluster, "alarm", "disarm", "--overrule", "corrupt"))
}

package rules

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/advice"
	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// silentOthers returns the members on other nodes that were asked, and did not answer.
func (f facts) silentOthers() []etcd.MemberView {
	return slices.DeleteFunc(slices.Clone(f.Members), func(m etcd.MemberView) bool {
		return m.Status != nil || m.NotAsked || f.Node != nil && m.Source == f.Own
	})
}

// orReplace returns the last resort for this node's member, whose data may be good.
func (f facts) orReplace(own etcd.MemberView) command.Text {
	if f.hasQuorum() {
		return advice.ReplaceMember(own)
	}
	if own := f.ownersRecovery(); !own.IsZero() {
		return own
	}
	if !f.recovers() {
		return byHand
	}
	return f.recoverFromNodes("this node")
}

// fixForLostData returns how this node's member gets new data: from the others, from a survivor, or from a backup.
func (f facts) fixForLostData(own etcd.MemberView) command.Text {
	if !f.mayHaveQuorum() {
		return f.fixFromKnownData(own)
	}
	look := f.lookOn(f.machineOf(those(f.silentOthers(), f.runs)[0]), "see whether the other members work")
	return command.Textf("%s; if they don't, %s", look, f.fixFromKnownData(own))
}

// fixFromKnownData is fixForLostData if the members that don't answer are down.
func (f facts) fixFromKnownData(own etcd.MemberView) command.Text {
	fromBackup := command.New(command.Nothing, "recover", "FILE", "--on-node")
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool {
		return m.Source != f.Own && m.Status != nil && !m.Status.Learner && m.Status.Revision > 1
	})
	switch {
	case f.hasQuorum():
		return advice.ReplaceMember(own)
	case !f.ownersRecovery().IsZero():
		return f.ownersRecovery()
	case !f.recovers():
		return byHand
	case at >= 0:
		return f.recoverFromNodes(f.machineOf(f.Members[at]))
	case len(f.Members) == 1 && (f.Node.Data.Blank() || f.Node.Data.Database == nil): // the manifest of kubeadm's first member names no others
		name := cmp.Or(f.Node.MemberName, "NAME")
		return command.Textf("if there are other members, replace this one, as root on another control plane node: %s; otherwise restore a backup, on this node: %s",
			command.New(command.Nothing, "member", "replace", name, "--on-node"), fromBackup)
	case len(f.silentOthers()) == 0:
		return command.Textf("restore a backup, on this node: %s", fromBackup)
	}
	return command.Textf("%s; if no node has its data, restore a backup on this node: %s", f.recoverFromNodes("a control plane node that still has its data"), fromBackup)
}

var byHand = command.Textf("restore the cluster: %s", command.New(command.Nothing, "help", "recovery"))

// recoverFromNodes returns the commands that start again from the newest data on the nodes. survivor has such data.
func (f facts) recoverFromNodes(survivor string) command.Text {
	if own := f.ownersRecovery(); !own.IsZero() {
		return own
	}
	hosts := f.sshHosts()
	if hosts == "" || len(f.Members) == 1 && f.Node != nil {
		return recoverOn(survivor)
	}
	return command.Textf("recover from the data that is left: %s; or, without SSH, on %s: %s", command.New(command.Nothing, "recover", "--ssh", hosts), survivor, fromThisNode)
}

var fromThisNode = command.New(command.Nothing, "recover", "--on-node", "--from-this-node")

func recoverOn(survivor string) command.Text {
	return command.Textf("recover from the data that is left, on %s: %s", survivor, fromThisNode)
}

// sshHosts returns the value of --ssh for all members' nodes, or "" if their peer URLs don't look like kubeadm's.
func (f facts) sshHosts() string {
	var peers, hosts []string
	for _, m := range f.Members {
		if pod := f.Pods[m.Source]; pod != nil && len(pod.PeerURLs) > 0 {
			peers = append(peers, pod.PeerURLs[0])
		} else if peer := f.Flags[m.Source].Value["initial-advertise-peer-urls"]; peer != "" {
			peers = append(peers, peer)
		} else if m.Member != nil && len(m.Member.PeerURLs) > 0 {
			peers = append(peers, m.Member.PeerURLs[0])
		} else if m.Status == nil && f.Node != nil {
			peers = append(peers, f.storedPeer(m.Name))
		}
	}
	for _, text := range peers {
		peer, err := netip.ParseAddrPort(strings.TrimPrefix(text, "https://"))
		if err != nil || peer.Port() != 2380 || peer.Addr().IsLoopback() || peer.Addr().Zone() != "" {
			return ""
		}
		hosts = append(hosts, "root@"+peer.Addr().String())
	}
	slices.Sort(hosts)
	return strings.Join(slices.Compact(hosts), ",")
}

// storedPeer returns a member's peer URL as this node's data or manifest has it, or "".
func (f facts) storedPeer(name string) string {
	if db := f.Node.Data.Database; db != nil {
		for _, m := range db.Members {
			if m.Name == name && len(m.PeerURLs) > 0 {
				return m.PeerURLs[0]
			}
		}
	}
	for _, peer := range f.Node.Peers {
		if peer.Name == name {
			return peer.URLs[0]
		}
	}
	return ""
}

// onNodes reports whether the members run on nodes where status --on-node works.
func (f facts) onNodes() bool {
	return f.recovers() || f.Node == nil && !f.Kubernetes && f.sshHosts() != ""
}

// regainQuorum returns the fix for a lost quorum, or nothing if that of package etcd is as good.
func (f facts) regainQuorum() command.Text {
	down := f.silentOthers()
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Status != nil && !m.Status.Learner })
	if slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return m.NotAsked }) {
		return command.Text{}
	}
	if len(down) == 0 && f.onNodes() && f.Node == nil {
		return command.Textf("open port 2380 between the nodes; or %s", f.lookOn("each control plane node", "see what keeps them apart"))
	}
	if len(down) == 0 || !f.onNodes() {
		return command.Text{}
	}
	survivor := "this node"
	if f.Node == nil && at >= 0 {
		survivor = f.machineOf(f.Members[at])
	} else if f.Node == nil && f.System.Known() {
		survivor = "a machine that still has its data"
	}
	return command.Textf("%s; or %s", f.startOrLook(down...), f.recoverFromNodes(survivor))
}

// startOrLook returns the first things to try for members on other nodes. It doesn't say to start one that runs.
func (f facts) startOrLook(down ...etcd.MemberView) command.Text {
	if at := slices.IndexFunc(down, badCertificate); at >= 0 {
		return f.lookOn(f.machineOf(down[at]), "check the certificates")
	}
	stopped := those(down, func(m etcd.MemberView) bool { return !f.runs(m) })
	where := f.machinesOf(stopped)
	start := command.Textf("start etcd on %s", where)
	switch {
	case len(stopped) == 0:
		return command.Textf("%s; or %s", f.lookOn(f.machinesOf(down), "see why etcd runs without answering"), advice.ReadLog(f.System))
	case f.System.ID == distro.Talos: // it has no shell
		return command.Textf("see why etcd is down on %s: %s", where, f.System.Log())
	case f.System.Known():
		start = command.Textf("%s: %s", start, f.System.Launch())
	}
	if slices.ContainsFunc(stopped, f.givesNoSign) {
		start = command.Textf("%s; if it runs, open its client and peer ports between the nodes", start)
	}
	return command.Textf("%s; or see why it is down, as root on %s: %s", start, where, statusOnNode)
}

// mayHaveQuorum reports whether enough other members run for a quorum, although we can't ask them. A recovery would undo their writes.
func (f facts) mayHaveQuorum() bool {
	return f.Verdict.HasQuorum == nil && len(those(f.silentOthers(), f.runs)) >= f.Verdict.Quorum
}

// badCertificate reports whether a member runs, but its certificate or ours is refused.
func badCertificate(m etcd.MemberView) bool {
	return slices.ContainsFunc([]error{etcd.ErrExpired, etcd.ErrUntrusted, etcd.ErrServerName, etcd.ErrClientCert}, func(err error) bool { return errors.Is(m.Err, err) })
}

// bringBack returns the cause and the fix for a member on another node that doesn't work, while the rest has a quorum.
func (f facts) bringBack() (cause string, fix command.Text) {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return !m.Healthy && !m.NotAsked })
	if at < 0 || f.Verdict.Healthy < f.Verdict.Quorum && !slices.ContainsFunc(f.Members, badCertificate) {
		return "", fix
	}
	m := f.Members[at]
	pod, exit := f.Pods[m.Source], f.Exits[m.Source].Value
	switch {
	case m.Hidden(), m.Member != nil && m.Member.Name == "", m.Status != nil && m.Status.Leader != 0:
		return "", fix
	case m.Member == nil && pod == nil:
		return m.Name + " is the address of no member", command.Textf("leave it out of --endpoints; or %s", advice.AddMember("", nil))
	case m.Member == nil && (f.Kubeadm || f.System.Rancher() && pod.Node != ""):
		return m.Name + " is not in the member list",
			command.Textf("%s; if the node is gone for good: kubectl delete node %s", advice.AddMember(pod.Node, pod.PeerURLs), command.Quote(pod.Node))
	case m.Member == nil || !f.onNodes():
		return "", fix
	case m.Status != nil:
		return "", command.Textf("%s; or %s", f.lookOn(f.machineOf(m), "see why"), advice.ReplaceMember(m))
	case exit == nil:
		return "", command.Textf("%s; or %s", f.startOrLook(m), advice.ReplaceMember(m))
	}
	fault := exit.Fault(f.machineOf(m), kubeadmManifest)
	switch {
	case fault.Kind == nodestate.Other:
		fault.Fix = command.Textf("correct that on %s; or %s", f.machineOf(m), advice.ReplaceMember(m))
	case fault.Fix.IsZero():
		fault.Fix = advice.ReplaceMember(m)
	}
	return fault.Cause, fault.Fix
}

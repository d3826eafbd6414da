package diagnosis

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ownWayOut returns why this node's member doesn't work, and the step that ends it. It never sends the user to this node.
func (f Facts) ownWayOut(own etcd.MemberView) (cause string, fix command.Text) {
	fault, found := f.ownFault(own)
	unstarted := own.Member != nil && own.Member.Name == ""
	switch {
	case f.hasQuorum() && own.Member == nil && own.Status == nil:
		return "this node's etcd is not in the member list", addAgain(f.Node.MemberName, f.Node.Pods[0].PeerURLs)
	case found && !fault.Fix.IsZero() && fault.Kind == nodestate.MovedData && !unstarted:
		return fault.Cause, command.Textf("%s; if that data is out of date, %s", fault.Fix, f.newData(own))
	case found && !fault.Fix.IsZero() && fault.Kind != nodestate.MovedData:
		return fault.Cause, fault.Fix
	case badCertificate(own): // so it runs
		return "", command.Textf("create a new certificate for etcd on this node, signed by the CA of its clients; or give this command the right --cacert, --cert and --key")
	case unstarted:
		return "", command.Text{}
	case found && fault.Kind == nodestate.Other:
		return fault.Cause, command.Textf("correct that on this node; or %s", f.orReplace(own))
	case found:
		return fault.Cause, f.newData(own)
	case !f.hasQuorum() && len(f.silentOthers()) > 0 && (own.Status != nil || f.Node.Process.PID != 0): // it waits for them
		return "", f.regainQuorum()
	case own.Status != nil && own.Status.Leader != 0: // its read was only slow
		return "", command.Text{}
	case own.Status != nil:
		return "", command.Textf("open port 2380 between this node and the others; or %s", f.orReplace(own))
	case f.Node.Process.PID != 0 && f.System.Podless():
		return "etcd's process on this node runs, but does not answer", command.Textf("wait a minute if it has just started; or read its log: %s; or restart it: %s; or %s", f.System.Log(), f.System.Restart(), f.orReplace(own))
	case f.Node.Process.PID == 0 && f.System.Known():
		return "etcd does not run on this node", command.Textf("start it: %s; if that fails, read why: %s; or %s", f.System.Launch(), f.System.Log(), f.orReplace(own))
	case f.Node.Process.PID != 0:
		return "etcd's process on this node runs, but does not answer", command.Textf("wait a minute if it has just started; or restart etcd on this node: kill -KILL %d; or %s", f.Node.Process.PID, f.orReplace(own))
	}
	return "etcd does not run on this node, and no log shows why",
		command.Textf("read why the kubelet doesn't start it: journalctl -u kubelet -n 50; or %s", f.orReplace(own))
}

// ownFault returns the first fault that explains why this node's member doesn't work.
func (f Facts) ownFault(own etcd.MemberView) (nodestate.Fault, bool) {
	for _, fault := range f.Node.Faults(f.At) {
		// An etcd that answers has got over what ended its last run.
		current := own.Status == nil || fault.Level != "" || fault.Kind == nodestate.OtherCluster && own.Status.Leader == 0 ||
			own.Status.Leader == 0 && own.Status.Revision <= 1 && f.Node.Data.Blank() && (fault.Kind == nodestate.NoData || fault.Kind == nodestate.MovedData)
		if badCertificate(own) && fault.Kind == nodestate.Certificates || !badCertificate(own) && fault.Stops && current {
			return fault, true
		}
	}
	others := f.silentOthers()
	if at := slices.IndexFunc(others, func(m etcd.MemberView) bool { return errors.Is(m.Err, etcd.ErrUntrusted) }); at >= 0 && len(others) == len(f.Members)-1 {
		return f.Node.OtherAuthority(others[at].Name), true
	}
	return nodestate.Fault{}, false
}

// silentOthers returns the members on other nodes that were asked, and did not answer.
func (f Facts) silentOthers() []etcd.MemberView {
	return slices.DeleteFunc(slices.Clone(f.Members), func(m etcd.MemberView) bool {
		return m.Status != nil || m.NotAsked || f.Node != nil && m.Source == f.Own
	})
}

// orReplace returns the last resort for this node's member, whose data may be good.
func (f Facts) orReplace(own etcd.MemberView) command.Text {
	if f.hasQuorum() {
		return replace(own)
	}
	if own := f.ownersRecovery(); !own.IsZero() {
		return own
	}
	if !f.recovers() {
		return byHand
	}
	return f.recoverFromNodes("this node")
}

// newData returns how this node's member gets new data: from the others, from a survivor, or from a backup.
func (f Facts) newData(own etcd.MemberView) command.Text {
	fromBackup := command.New(command.Nothing, "recover", "FILE", "--on-node")
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool {
		return m.Source != f.Own && m.Status != nil && !m.Status.Learner && m.Status.Revision > 1
	})
	switch {
	case f.hasQuorum():
		return replace(own)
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
func (f Facts) recoverFromNodes(survivor string) command.Text {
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
func (f Facts) sshHosts() string {
	var peers, hosts []string
	for _, m := range f.Members {
		if pod := f.Pods[m.Source]; pod != nil && len(pod.PeerURLs) > 0 {
			peers = append(peers, pod.PeerURLs[0])
		} else if peer := f.Flags[m.Source]["initial-advertise-peer-urls"]; peer != "" {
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
func (f Facts) storedPeer(name string) string {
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
func (f Facts) onNodes() bool {
	return f.recovers() || f.Node == nil && !f.Kubernetes && f.sshHosts() != ""
}

// regainQuorum returns the fix for a lost quorum, or nothing if that of package etcd is as good.
func (f Facts) regainQuorum() command.Text {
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

// startOrLook returns the first two things to try for members on other nodes.
func (f Facts) startOrLook(down ...etcd.MemberView) command.Text {
	var nodes []string
	for _, m := range down {
		nodes = append(nodes, f.machineOf(m))
	}
	if at := slices.IndexFunc(down, badCertificate); at >= 0 {
		return f.lookOn(nodes[at], "check the certificates")
	}
	where := strings.Join(nodes, " and ")
	switch {
	case f.System.ID == distro.Talos: // it has no shell
		return command.Textf("see why etcd is down on %s: %s", where, f.System.Log())
	case f.System.Known():
		return command.Textf("start etcd on %s: %s; or see why it is down, as root on %s: %s", where, f.System.Launch(), where, statusOnNode)
	}
	return command.Textf("start etcd on %s; or see why it is down, as root on %s: %s", where, where, statusOnNode)
}

// badCertificate reports whether a member runs, but its certificate or ours is refused.
func badCertificate(m etcd.MemberView) bool {
	return slices.ContainsFunc([]error{etcd.ErrExpired, etcd.ErrUntrusted, etcd.ErrServerName, etcd.ErrClientCert}, func(err error) bool { return errors.Is(m.Err, err) })
}

// bringBack returns the cause and the fix for a member on another node that doesn't work, while the rest has a quorum.
func (f Facts) bringBack() (cause string, fix command.Text) {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return !m.Healthy && !m.NotAsked })
	if at < 0 || f.Verdict.Healthy < f.Verdict.Quorum && !slices.ContainsFunc(f.Members, badCertificate) {
		return "", fix
	}
	m := f.Members[at]
	pod, exit := f.Pods[m.Source], f.Exits[m.Source]
	switch {
	case m.Hidden(), m.Member != nil && m.Member.Name == "", m.Status != nil && m.Status.Leader != 0:
		return "", fix
	case m.Member == nil && pod == nil:
		return m.Name + " is the address of no member", command.Textf("leave it out of --endpoints; or %s", addAgain("", nil))
	case m.Member == nil && f.Kubeadm:
		return m.Name + " is not in the member list", addAgain(pod.Node, pod.PeerURLs)
	case m.Member == nil && f.System.Rancher() && pod.Node != "":
		return m.Name + " is not in the member list", addAgain(pod.Node, pod.PeerURLs)
	case m.Member == nil || !f.onNodes():
		return "", fix
	case m.Status != nil:
		return "", command.Textf("%s; or %s", f.lookOn(f.machineOf(m), "see why"), replace(m))
	case exit == nil:
		return "", command.Textf("%s; or %s", f.startOrLook(m), replace(m))
	}
	fault := exit.Fault(f.machineOf(m), kubeadmManifest)
	switch {
	case fault.Kind == nodestate.Other:
		fault.Fix = command.Textf("correct that on %s; or %s", f.machineOf(m), replace(m))
	case fault.Fix.IsZero():
		fault.Fix = replace(m)
	}
	return fault.Cause, fault.Fix
}

func replace(m etcd.MemberView) command.Text {
	switch {
	case m.Member == nil:
		return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", "NAME"))
	case m.Status != nil:
		return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument(), "--force"))
	}
	return command.Textf("replace it: %s", command.New(command.Cluster, "member", "replace", m.Argument()))
}

func addAgain(name string, peers []string) command.Text {
	if name == "" || strings.HasPrefix(name, "-") || len(peers) == 0 {
		name, peers = "NAME", []string{"https://ADDRESS:2380"}
	}
	return command.Textf("add it to the cluster: %s", command.New(command.Cluster, "member", "add", name, "--peer-urls", strings.Join(peers, ",")))
}

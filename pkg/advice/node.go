package advice

import (
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// ThenRestart adds the restart that a service needs after a change. The kubelet restarts a static pod by itself.
func ThenRestart(change Action, system distro.System) Action {
	if !system.Known() {
		return change
	}
	return bySite(func(s Site) (all Action) {
		for _, way := range change.Ways(s) {
			all = all.Or(say("%s; %s", way, system.ThenRestart()))
		}
		return all
	})
}

// CorrectFlag is for a setting of etcd whose right value only the user knows.
func CorrectFlag(flag, machine string) Action {
	return bySite(func(s Site) Action {
		return ThenRestart(say("correct %s in %s on %s", flag, s.place(), machine), s.System)
	})
}

// ListenAt makes this node's etcd listen at a URL that it advertises.
func ListenAt(flag, url string) Action {
	return bySite(func(s Site) Action {
		return ThenRestart(say("make %s in %s on this node serve %s", flag, s.place(), url), s.System)
	})
}

// CorrectPath is for a flag that names the wrong file.
func CorrectPath(flag, manifest string) Action {
	return say("correct the path of --%s in %s on this node", flag, manifest)
}

// KeepOneManifest is for a copy of a manifest in the kubelet's folder.
func KeepOneManifest(dir string) Action {
	return say("move the wrong one out of %s on this node", dir).Then(RereadManifest())
}

// PutBackCA is for a CA file that is missing or was overwritten.
func PutBackCA(file string) Action {
	return say("copy %s to this node from another control plane node or a backup; then restart etcd and the API server on this node", file)
}

// ExtendCA is for a CA that has expired. With its old key and subject, the certificates that it has signed stay valid.
func ExtendCA(now time.Time) Action {
	return say("check this node's clock, which shows %s; if it is right, sign the CA again with its own key and subject; "+
		"then copy it to each control plane node, and restart etcd and the API server there", now.UTC().Format(time.RFC3339))
}

// CheckDisk is for a disk that hangs or fails.
func CheckDisk(machine string) Action {
	return say("repair etcd's disk on %s, or stop what else keeps it busy; the kernel's log shows its errors: dmesg", machine)
}

// ReturnToPrefix is for an API server that looks for its objects in the wrong place.
func ReturnToPrefix(manifest, prefix string) Action {
	return say("change --etcd-prefix in %s on this node back to %s", manifest, prefix)
}

// ReachClientPort is for a member that its peers reach, and we don't.
func ReachClientPort(machine, address string) Action {
	host, port, _ := net.SplitHostPort(address) // it was dialled
	return say("open the client port of %s for this machine, and check its listen-client-urls; this tests it: %s",
		machine, command.Join([]string{"nc", "-zv", host, port})).Or(LookOn(machine, "see whether it hangs"))
}

// ReachBothPorts is for a member that its peers may not reach either. After a start, it serves no client until they do.
func ReachBothPorts(machine string) Action {
	return say("open the client port of %s for this machine, and its peer port for the other members", machine)
}

// TestLargePackets tells a path that loses large packets from a peer that is slow.
func TestLargePackets(address string) Action {
	host, _, _ := net.SplitHostPort(address) // it was dialled
	return say("check the MTU between the nodes, with a packet of 1500 bytes: %s", LargePing(host))
}

// LargePing returns the command that sends a host packets of 1500 bytes, which must not be split.
func LargePing(host string) string {
	payload := "1472"
	if ip := net.ParseIP(host); ip != nil && ip.To4() == nil { // its header has 20 bytes more
		payload = "1452"
	}
	return command.Join([]string{"ping", "-c", "3", "-M", "do", "-s", payload, host})
}

// AwaitResend is for a connection after an outage. TCP doubles its pause with each try, up to two minutes.
func AwaitResend() Action { return say("wait two minutes") }

// AwaitRestart is for a member that has only just stopped.
func AwaitRestart() Action { return say("wait a minute, in case it is being restarted") }

// ResolvePeer is for a peer URL whose name can't be looked up.
func ResolvePeer(url string) Action {
	return say("make the name in %s resolve on this node, in DNS or in /etc/hosts", url)
}

// BringBackFirst is for a second member that is down. An older etcd takes no new member until it is back or removed.
func BringBackFirst(m etcd.MemberView) Action {
	return bySite(func(s Site) Action {
		return say("start etcd on %s first, because this etcd takes no new member while one is down; if it can't be started, remove it: %s",
			s.Machine(m), command.New(command.Cluster, "member", "remove", m.Argument()))
	})
}

// EndClone replaces this node's member, which runs with the ID of the one on source. That publishes its own name again when it starts.
func EndClone(source string, own etcd.ID) Action {
	replace := say("replace this node's member, on %s: %s", source, command.New(command.Cluster, "member", "replace", own.String()))
	return StopMember("this node").Then(RestartMember(source)).Then(replace)
}

// OpenPath is for machines that others reach, and this node doesn't.
func OpenPath(machines string) Action {
	return say("open the client and peer ports between the nodes, in the firewalls here and of %s", machines).Or(LookOn(machines, "see its state"))
}

// MoveData is for a data directory in a temporary folder.
func MoveData(machine string) Action {
	return say("take a backup, or restore one if objects are missing already; then, with etcd stopped on %s, "+
		"move that folder to a disk, and change the hostPath in its manifest", machine)
}

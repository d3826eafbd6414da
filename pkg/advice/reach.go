package advice

import (
	"fmt"
	"net"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// OpenPeerPort is for a peer address that was dialled in vain. If the connection was refused, nothing may listen there.
func OpenPeerPort(machine, address string, refused bool) Action {
	host, port, _ := net.SplitHostPort(address) // it was dialled
	open := fmt.Sprintf("open port %s between the nodes, in each firewall; this tests it: %s", port, command.Join([]string{"nc", "-zv", host, port}))
	if refused {
		return say("%s; if there is no firewall, see where etcd listens, on %s: ss -ltnp", open, machine)
	}
	return say("%s", open)
}

// ConnectPeers is for members that run without a quorum, if no port is known to be closed.
func ConnectPeers() Action {
	return bySite(func(s Site) Action {
		if s.Access == OnNode {
			return say("open port %s between this node and the others", s.peerPort())
		}
		return say("open port %s between the nodes", s.peerPort()).Or(LookOn("each control plane node", "see what keeps them apart"))
	})
}

// StartOrConnect is for members without a leader, if nothing shows whether the others run.
func StartOrConnect() Action {
	return bySite(func(s Site) Action {
		return say("start the members that are down; if all run, open port %s between their nodes", s.peerPort())
	})
}

// TestPeerPort tests the connections between members. words says which, and where.
func TestPeerPort(words string) Action {
	return bySite(func(s Site) Action {
		return say("%s: %s", words, command.Join([]string{"nc", "-zv", "ADDRESS", s.peerPort()}))
	})
}

// LookPastPorts is ConnectPeers if the ports are known to be open.
func LookPastPorts() Action { return ReadLog().after("the peer ports of the others are open, so ") }

// OpenClientPort is for a client address that was dialled in vain.
func OpenClientPort(address string) Action {
	return say("open its client port %s in the firewall, and check that its listen-client-urls have that address", address)
}

// ReachMember is for a member that works, and can't be asked.
func ReachMember(machine string) Action {
	return bySite(func(s Site) Action {
		if s.OnNodes() {
			return LookOn(machine, "see its state")
		}
		return say("check the way from here to its client port; if it is only slow, raise --timeout")
	})
}

// ReachAny is for endpoints of which none answers.
func ReachAny() Action {
	return say("check that --endpoints is right; then log in to a control plane node, and run there as root: %s", statusOnNode).
		Or(say("start etcd")).Or(Worded(hint.IfGone))
}

// LeaveOutEndpoint is for an address that no member has.
func LeaveOutEndpoint() Action { return say("leave it out of --endpoints").Or(AddMember("", nil)) }

// AllowReading is for keys that could not be read.
func AllowReading() Action {
	return say("use a certificate or user that may read all keys; if etcd is only slow, raise --timeout")
}

// PointAPIServer gives the API server in a manifest the URL of its member.
func PointAPIServer(manifest, url string) Action {
	return say("set --etcd-servers=%s in %s, and check its other flags for etcd", url, manifest)
}

// ListMembers gives the API server in a manifest the URLs of today's members.
func ListMembers(manifest string, urls []string) Action {
	return say("change --etcd-servers to %s in %s, and in the tool that writes that file", strings.Join(urls, ","), manifest)
}

// ReturnToAddress is for a service that is listed at the address which this node had before.
func ReturnToAddress() Action {
	return bySite(func(s Site) Action {
		return say("give this node its old address again, and restart it: %s", s.System.Restart())
	})
}

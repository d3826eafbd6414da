package advice

import (
	"cmp"
	"net"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Access is how the user has reached etcd.
type Access int

// The accesses.
const (
	Endpoints Access = iota
	Kubeconfig
	OnNode
)

// Site is where a fix is carried out.
type Site struct {
	System   distro.System
	Access   Access
	Main     bool   // the members are the static pods of kubeadm's main etcd
	Events   bool   // this node's member is of the etcd for Events
	Managed  bool   // another tool owns their settings
	Hosts    string // the value of --ssh for their machines; empty if it is not known
	Manifest string // the static pod of this node's member, with OnNode
	PeerPort string // of all members; empty if it is not known, or if they differ

	Learner *etcd.MemberView // the member that is joining, or nil
	// Lost are the members whose machines have no etcd any more, or are taken to be gone.
	Lost []etcd.MemberView
	// Logins are the hosts of --ssh. Access is then OnNode, but this program is not installed on the nodes.
	Logins []Login
}

func (s Site) peerPort() string { return cmp.Or(s.PeerPort, "2380") }

// Recovers reports whether recover has a way for this cluster, or names the owner's.
func (s Site) Recovers() bool { return s.Main || s.System.Known() }

// OnNodes reports whether the members run on machines that a fix can send the user to.
func (s Site) OnNodes() bool { return s.Recovers() || s.Access == Endpoints && s.Hosts != "" }

// TuneFlags returns the flags with which tune reaches the nodes of a full etcd, or nil if it can't.
func (s Site) TuneFlags() []string {
	switch {
	case s.Managed, s.System.Known():
	case s.Main && s.reachesAll():
		return []string{"--ssh", s.hostsWithEtcd()}
	case s.Access == OnNode && s.Main:
		return []string{"--on-node"}
	case s.Access == Kubeconfig && s.Main:
		return []string{"--ssh", "root@{node}"}
	case s.Access == Endpoints && s.Hosts != "":
		return []string{"--ssh", s.Hosts}
	}
	return nil
}

// Machine names the machine of a member. kubeadm names a member after it, and the others don't.
func (s Site) Machine(m etcd.MemberView) string {
	if !s.System.Known() || m.Node != "" {
		return cmp.Or(m.Node, m.Name)
	}
	machine := distro.Machine{Member: m.Name, Node: s.System.NodeOf(m.Name)}
	if m.Member != nil && len(m.Member.PeerURLs) > 0 {
		urls := slices.Concat(m.Member.PeerURLs, m.Member.ClientURLs)
		machine.URL = urls[max(0, slices.IndexFunc(urls, namesMachine))]
	} else if host, _, err := net.SplitHostPort(m.Name); err == nil { // without a member list, its name is its address
		return host
	}
	return machine.Name()
}

// namesMachine reports whether a URL means the same machine everywhere. etcdutl lists a member at localhost by default.
func namesMachine(url string) bool {
	host := distro.Machine{URL: url}.Address()
	return host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// HasShells reports whether the members are known to run on machines that --ssh can check.
func (s Site) HasShells() bool { return s.Recovers() && s.hasShell() }

func (s Site) hasShell() bool { return s.System.ID != distro.Talos }

// place is [distro.System.Place] without a guess.
func (s Site) place() string {
	switch {
	case !s.System.Known() && s.Manifest != "":
		return s.Manifest
	case s.System.ID == distro.Unknown:
		return "its manifest or service"
	}
	return s.System.Place()
}

// guess marks the command for a system that is not recognised. It comes before the colon.
func (s Site) guess() string {
	if s.System.ID == distro.Unknown {
		return ", with kubeadm"
	}
	return ""
}

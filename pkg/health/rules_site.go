package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// siteOf returns where the fixes for an observation are carried out.
func siteOf(o *Observation) advice.Site {
	s := advice.Site{System: o.System, Main: o.Kubeadm, Managed: o.Managed, PeerPort: facts{Observation: o}.peerPort()}
	switch {
	case o.Node != nil:
		s.Access, s.Manifest = advice.OnNode, o.Node.Manifest
	case o.Kubernetes:
		s.Access = advice.Kubeconfig
	}
	if at := slices.IndexFunc(o.Members, func(m etcd.MemberView) bool { return m.Member != nil && m.Member.Learner }); at >= 0 {
		s.Learner = &o.Members[at]
	}
	if o.Node == nil || len(o.Members) != 1 { // the only machine needs no SSH to itself
		s.Hosts = facts{Observation: o}.sshHosts()
	}
	return s
}

// peerPort returns the port that all members' peer URLs have, or "".
func (f facts) peerPort() string {
	var ports []string
	for _, peer := range f.peerURLs() {
		if _, port := addressOf(peer); port != "" {
			ports = append(ports, port)
		}
	}
	if len(slices.Compact(ports)) != 1 {
		return ""
	}
	return ports[0]
}

// TuneFlags returns the flags with which tune reaches the nodes of a full etcd, or nil if it can't.
func TuneFlags(o *Observation) []string { return siteOf(o).TuneFlags() }

// onNodes reports whether the members run on nodes where status --on-node works.
func (f facts) onNodes() bool { return siteOf(f.Observation).OnNodes() }

// machineOf is nodeOf, but also for a member that is not named after its machine.
func (f facts) machineOf(m etcd.MemberView) string { return advice.Site{System: f.System}.Machine(m) }

// byEndpoints reports whether the members were named by their addresses.
func (f facts) byEndpoints() bool { return f.Node == nil && !f.Kubernetes }

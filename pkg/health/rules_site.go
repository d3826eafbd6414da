package health

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// siteOf returns where the fixes for an observation are carried out.
func siteOf(o *Observation) advice.Site {
	f := facts{Observation: o}
	s := advice.Site{System: o.System, Main: o.Kubeadm, Managed: o.Managed, PeerPort: f.peerPort()}
	switch {
	case o.Node != nil:
		s.Access, s.Manifest, s.Events = advice.OnNode, o.Node.Manifest, o.Node.Name == "events"
	case o.Kubernetes:
		s.Access = advice.Kubeconfig
	}
	if at := slices.IndexFunc(o.Members, func(m etcd.MemberView) bool { return m.Member != nil && m.Member.Learner }); at >= 0 {
		s.Learner = &o.Members[at]
	}
	if o.Node == nil || len(o.Members) != 1 { // the only machine needs no SSH to itself
		s.Hosts = f.sshHosts()
	}
	if len(o.Visits) > 0 {
		s.Logins, s.Lost = f.logins(), those(o.Members, f.in(memberWasReset))
	}
	return s
}

// logins returns the hosts of --ssh, and then the members on none of them.
func (f facts) logins() (all []advice.Login) {
	for _, v := range f.Visits {
		login := advice.Login{Host: v.Login, Machine: v.Name(), Answered: v.answered(), HasEtcd: v.Seen.Known() && v.Seen.Value.Node != nil}
		if at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return v.isOf(m, f.machineOf(m)) }); at >= 0 {
			login.Machine, login.Member = f.machineOf(f.Members[at]), f.Members[at].Name
		}
		all = append(all, login)
	}
	for _, m := range f.Members {
		if !m.Unstarted() && f.visitOf(m).Login == "" {
			all = append(all, advice.Login{Machine: f.machineOf(m), Member: m.Name})
		}
	}
	return all
}

// hereUnless is [advice.Action.Unless] for a step on this node. [view.placed] names no node for a way that has --ssh.
func (f facts) hereUnless(step advice.Action, when advice.Condition, other advice.Action) advice.Action {
	if own, _ := f.own(); len(f.Visits) > 0 && advice.UsesSSH(other.Text(siteOf(f.Observation))) {
		step = step.On(f.machineOf(own))
	}
	return step.Unless(when, other)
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

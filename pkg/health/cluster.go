package health

import (
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// This part of the package is what was observed of an etcd and its surroundings. It does no I/O: package facts fills an
// [Observation], and package rules judges it.

// Observation is what is known about a cluster. The maps are by the name of a member's source, and lack the members
// that were not asked. A request that failed leaves a [Fact] with its reason.
type Observation struct {
	etcd.Overview
	Kubeadm    bool // its members are the static pods of kubeadm's main etcd
	Kubernetes bool // it was reached through an API server
	Managed    bool // another tool owns its settings
	// System is the distribution whose files and commands the fixes name, if it has a row.
	System  distro.System
	Etcdctl []string // a command line that runs etcdctl against a member

	Pods    map[string]*discover.Pod
	Exits   map[string]Fact[*nodecheck.Exit]   // from the logs of pods that don't answer
	Running map[string]Fact[time.Duration]     // how long learners have run
	Flags   map[string]Fact[map[string]string] // of the processes whose pods are not known
	Links   map[string]Fact[[]etcd.ID]         // the peers that each is connected to; read on a node, or while a member fails
	Ports   map[string]Ports                   // as this node sees them; tried while a member or a link fails
	Hashes  map[string]Fact[etcd.Hash]         // of the voters; with much data, those of the last compaction

	Node *nodecheck.State // of the node that this runs on
	Own  string           // the source of that node's member
	// Obstacles are those of that node. While its member works, only a dead proxy is one.
	Obstacles []nodecheck.Obstacle

	// Empty is whether API servers use it, but it has started anew, without the cluster's objects. Probed is the source
	// that was read for that.
	Empty  Fact[bool]
	Probed string
	// Founding hints at the same on k3s and RKE2, where Empty needs the files of a server of k3s.
	Founding Fact[Founding]
	// UsualPrefix means that it only looks empty: it has the objects under /registry, and this node's API server looks elsewhere.
	UsualPrefix bool
	// OwnKept means that this server of k3s has no leader, and objects from before Node.Founded.
	OwnKept bool

	Contents     *maintain.Contents
	Objects      Fact[etcd.ObjectSurvey]
	ControlPlane Fact[[]ControlNode] // the control plane's Nodes
	Cache        Fact[Cache]
	Caches       map[string]Fact[Cache] // of each API server, by its node; only health reads them

	// APIReads are by the node of each API server that uses this etcd. The name is empty if only the access leads to it.
	APIReads map[string]Fact[APIRead]
	// Evidence is nil unless something is wrong, or it was asked for.
	Evidence *Evidence

	// Visits are the nodes of --ssh. The fields above are then those of the node that sees most.
	Visits []Visit
}

// Needs are the parts of an observation that are read only on request. The others are all that a guard needs.
type Needs uint

// The parts.
const (
	NeedsCauses Needs = 1 << iota // logs, connections, what fills etcd, and the API servers
	NeedsHashes
	FreshHashes // Hashes, for which members also read much data
	NeedsEveryCache
)

// Cache compares an API server with etcd. It is zero if no API server is known to use this etcd.
type Cache struct {
	Revision int64 // the latest that the API server has cached
	Stored   int64 // etcd's own; if it is lower, it was read afterwards
}

// Ports are the two ports of another machine's member.
type Ports struct{ Client, Peer Port }

// Port is the result of a TCP connection.
type Port struct {
	Address string
	Reach   Reach
}

// Reach says what became of a connection. It is empty if none was tried, or if the error says nothing about the port.
type Reach string

// The results. A firewall can cause each of the last three.
const (
	PortOpen    Reach = "open"
	PortRefused Reach = "connection refused"
	PortNoRoute Reach = "no route"
	PortDropped Reach = "no answer"
)

// Closed reports whether a connection was tried, and failed.
func (p Port) Closed() bool { return p.Reach != "" && p.Reach != PortOpen }

// Unanswered reports whether the attempt gave no sign that the machine is on.
func (p Port) Unanswered() bool { return p.Reach == PortNoRoute || p.Reach == PortDropped }

// ControlNode is a Node of the control plane.
type ControlNode struct {
	Name     string
	Address  string       // empty if it has none
	Client   bool         // its API server uses only the etcd of other machines, so it needs no member
	RunsEtcd bool         // something listens on its etcd port; only asked of nodes without a member
	Late     bool         // the time ran out before RunsEtcd was known
	Version  string       // of that etcd; empty if it did not say
	Refused  Fact[string] // the TLS error for which its API server is not ready
}

// Has reports whether m is a listed member of this Node.
func (n ControlNode) Has(m etcd.MemberView) bool {
	return m.Member != nil && (n.Name == m.Name || n.Name == m.Node)
}

// WithoutNode returns the first listed member that has no Node in the control plane.
func (o *Observation) WithoutNode() (member etcd.MemberView, found bool) {
	for _, m := range o.Members {
		if m.Member != nil && !slices.ContainsFunc(o.ControlPlane.Value, func(n ControlNode) bool { return n.Has(m) }) {
			return m, true
		}
	}
	return member, false
}

// Outsiders returns the control plane's nodes that lack their member. It returns none if the members are not named after nodes.
func (o *Observation) Outsiders() []ControlNode {
	if _, found := o.WithoutNode(); found {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.ControlPlane.Value), func(n ControlNode) bool {
		return n.Client || slices.ContainsFunc(o.Members, func(m etcd.MemberView) bool { return n.Has(m) || m.Node == n.Name })
	})
}

// Corrupt reports whether the alarm CORRUPT is raised, also for a member that is gone.
func (o *Observation) Corrupt() bool {
	return slices.ContainsFunc(o.Alarms, func(a etcd.Alarm) bool { return a.Type == "CORRUPT" }) ||
		slices.ContainsFunc(o.Members, func(m etcd.MemberView) bool { return slices.Contains(m.Alarms, "CORRUPT") })
}

// Voters returns the listed members that have a vote.
func (o *Observation) Voters() []etcd.MemberView {
	return slices.DeleteFunc(slices.Clone(o.Members), func(m etcd.MemberView) bool { return m.Member == nil || m.Member.Learner })
}

// Working returns the voters through which a read works.
func (o *Observation) Working() []etcd.MemberView {
	return slices.DeleteFunc(slices.Clone(o.Members), func(m etcd.MemberView) bool { return !m.Healthy || m.Status.Learner })
}

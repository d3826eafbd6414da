// Package diagnosis completes etcd's verdict with what is known around etcd: its pods, a node, the API servers and the
// keys. It names the cause, and a step that ends it with the access that the user has.
//
// [Judge] does no I/O. Package facts collects its input. What was not seen has its zero value, and is not judged.
package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/fullness"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Facts is what is known about a cluster. The maps are by the name of a member's source.
type Facts struct {
	etcd.Overview
	Kubeadm    bool // its members are the static pods of kubeadm's main etcd
	Kubernetes bool // it was reached through an API server
	Managed    bool // another tool owns its settings
	// System is the distribution whose files and commands the fixes name, if it has a row.
	System distro.System

	Pods    map[string]*discover.Pod
	Exits   map[string]*nodestate.Exit   // from the logs of pods that don't answer
	Running map[string]time.Duration     // how long learners have run
	Flags   map[string]map[string]string // of the processes whose pods are not known

	Node *nodestate.State // of the node that this runs on
	Own  string           // the source of that node's member

	Contents     *fullness.Contents
	Empty        bool          // API servers use it, but it has started anew, without the cluster's objects
	ControlPlane []ControlNode // the control plane's Nodes
	Etcdctl      []string      // a command line that runs etcdctl against a member
}

// ControlNode is a Node of the control plane.
type ControlNode struct {
	Name     string
	Address  string // empty if it has none
	Client   bool   // its API server uses only the etcd of other machines, so it needs no member
	RunsEtcd bool   // something listens on its etcd port; only asked of nodes without a member
	Late     bool   // the time ran out before RunsEtcd was known
	Refused  string // the TLS error for which its API server is not ready
}

// finding is a problem that etcd's own verdict lacks.
type finding struct {
	state etcd.State
	level etcd.Level
	text  string
	fix   command.Text
}

// Judge returns the verdict of the overview, with its cause and a fix that fits, or else a worse one.
func Judge(f Facts) etcd.Verdict {
	v := f.Verdict
	v.Reasons, v.Fix = slices.Clone(v.Reasons), f.inOwnWords(v.Fix)
	if split, ok := f.split(); ok {
		v.Level, v.State, v.Summary, v.Fix, v.Reasons = split.level, split.state, split.text, split.fix, nil
		return v
	}
	cause := ""
	if f.Empty { // whatever else is wrong, no member may be rebuilt from its data
		f.emptiness().overrule(&v)
	} else {
		cause = f.explain(&v)
	}
	for _, m := range f.Members {
		if v.Level == etcd.LevelOK && m.Status != nil && m.Status.Learner && len(f.learners()) == 0 {
			v.Summary += "; " + m.Name + " is joining as a learner"
		}
	}
	for _, found := range slices.Concat(f.nodeFindings(), f.learners(), f.placement(), f.outsiders()) {
		switch {
		case found.text == cause:
		case !worse(found, v):
			v.Reasons = append(v.Reasons, found.text)
		default:
			found.overrule(&v)
		}
	}
	return v
}

// overrule makes the finding the main problem of v.
func (found finding) overrule(v *etcd.Verdict) {
	if v.Level != etcd.LevelOK {
		v.Reasons = slices.Insert(v.Reasons, 0, v.Summary)
	}
	v.Level, v.State, v.Summary, v.Fix = found.level, found.state, found.text, found.fix
}

// worse reports whether a finding has to be fixed before the problem of a verdict.
func worse(found finding, v etcd.Verdict) bool {
	levels := []etcd.Level{etcd.LevelCritical, etcd.LevelWarning, etcd.LevelOK}
	states := []etcd.State{etcd.Down, etcd.Unknown, etcd.AtRisk, etcd.ReadOnly, etcd.Degraded, etcd.Attention, etcd.Healthy}
	if v.State == etcd.Degraded && found.level == etcd.LevelWarning && v.Healthy < v.Voters { // nothing is changed while a voter is missing
		return false
	}
	return cmp.Or(slices.Index(levels, found.level)-slices.Index(levels, v.Level), slices.Index(states, found.state)-slices.Index(states, v.State)) < 0
}

// explain gives v a better fix if it can. It returns the cause that it has added to the reasons, or "".
func (f Facts) explain(v *etcd.Verdict) (cause string) {
	var fix command.Text
	full := fullness.Of(f.Overview, f.Contents)
	own, ownDown := f.own()
	ownDown = ownDown && !own.Healthy && !slices.Contains(own.Alarms, "CORRUPT")
	switch {
	case ownDown:
		cause, fix = f.ownWayOut(own)
	case v.State == etcd.Unknown && f.Node == nil && !f.Kubernetes && !f.System.Known() && len(f.silentOthers()) == len(f.Members) && !slices.ContainsFunc(f.Members, badCertificate):
		fix = command.Textf("start etcd, or correct --endpoints; or %s; %s", v.Fix, IfGone)
	case v.State == etcd.Down, v.State == etcd.Unknown && f.System.Known() && len(f.Members) > 0 && len(f.silentOthers()) == len(f.Members):
		fix = f.regainQuorum()
	case v.State == etcd.Degraded:
		cause, fix = f.bringBack()
	case full != fullness.None && (v.State == etcd.ReadOnly || v.State == etcd.AtRisk && v.Level == etcd.LevelWarning):
		cause, fix = fullness.Explain(full, f.Overview, f.Contents, f.System, f.TuneFlags()...)
	}
	if cause != "" {
		v.Reasons = slices.Insert(v.Reasons, 0, cause)
	}
	if !fix.IsZero() {
		v.Fix = fix
	}
	return cause
}

// TuneFlags returns the flags with which tune reaches the nodes of a full etcd, or nil if it can't.
func (f Facts) TuneFlags() []string {
	switch hosts := f.sshHosts(); {
	case f.Managed, f.System.Known():
	case f.Node != nil && f.Kubeadm:
		return []string{"--on-node"}
	case f.Kubernetes && f.Kubeadm:
		return []string{"--ssh", "root@{node}"}
	case f.Node == nil && !f.Kubernetes && hosts != "":
		return []string{"--ssh", hosts}
	}
	return nil
}

// own returns the member of the node that this runs on.
func (f Facts) own() (etcd.MemberView, bool) {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own })
	if f.Node == nil || at < 0 {
		return etcd.MemberView{}, false
	}
	return f.Members[at], true
}

func (f Facts) hasQuorum() bool { return f.Verdict.HasQuorum != nil && *f.Verdict.HasQuorum }

// nodeOf returns the name of a member's node. kubeadm names a member after it.
func nodeOf(m etcd.MemberView) string { return cmp.Or(m.Node, m.Name) }

const kubeadmManifest = "/etc/kubernetes/manifests/etcd.yaml"

// stopEtcd puts the manifest where the steps of member add and member replace expect it.
const stopEtcd = "mkdir -p /etc/kubernetes/manifests.held && mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/manifests.held/"

// IfGone is the last advice when nothing of a control plane answers. Only the user knows whether it will come back.
var IfGone = command.Textf("if all control plane machines are gone or were reset, rebuild on a bare one: %s",
	command.New(command.Nothing, "recover", "--rebuild", "--ssh", "USER@NODE", "--identity", "FILE", "--latest"))

var statusOnNode = command.New(command.Nothing, "status", "--on-node")

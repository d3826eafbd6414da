package health

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/coreos/go-semver/semver"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// outsiders finds control plane nodes that don't use this cluster.
func (f facts) outsiders() (all []Finding) {
	if !f.hasQuorum() {
		return nil
	}
	for _, n := range f.Outsiders() {
		peers := []string{"https://" + net.JoinHostPort(cmp.Or(n.Address, "ADDRESS"), cmp.Or(f.peerPort(), "2380"))}
		if n.RunsEtcd {
			fix := advice.Rejoin(n.Name, "this node", advice.AddMember(n.Name, peers))
			if slices.ContainsFunc(f.Members, listedAtLoopback) { // each node was restored by itself
				fix = advice.KeepOne()
			} else if first := f.upgradeFirst(); !first.IsZero() {
				fix = first
			}
			text := "control plane node " + n.Name + " runs an etcd that is not in this cluster"
			if tooOld(n.Version, f.Voters()) {
				text += fmt.Sprintf(", and %s is too old to join it", n.Version)
			}
			all = append(all, newFinding(etcd.AtRisk, etcd.LevelCritical, text, fix))
			continue
		}
		text := "control plane node " + n.Name + " has no etcd member"
		if twin, taken := f.twinOf(n); taken { // member add would refuse that address
			all = append(all, newFinding(etcd.Degraded, etcd.LevelWarning, text+", and the same address as "+twin, advice.DeleteNode(n.Name, twin)))
			continue
		}
		if n.Late {
			text += ", and it is not known whether it runs an etcd of its own: it did not answer in time (if it is only slow, raise --timeout)"
		}
		fix := advice.AddNode(n.Name, peers)
		if f.Tally.Voters == 1 {
			fix = advice.ReplaceNode(n.Name, peers)
		}
		all = append(all, newFinding(etcd.Degraded, etcd.LevelWarning, text, fix))
	}
	for _, n := range f.ControlPlane.Value {
		if n.Refused.Value != "" {
			all = append(all, newFinding(etcd.AtRisk, etcd.LevelWarning, "the API server on "+n.Name+" can't use etcd: "+n.Refused.Value,
				advice.CheckCertificates(n.Name)))
		}
	}
	return all
}

// lastMember finds the only member of a cluster that has had more, as after a recovery without the others. Its
// initial-cluster still names those that were there when it joined.
func (f facts) lastMember() []Finding {
	if len(f.Members) != 1 || !f.Members[0].Healthy || len(f.Outsiders()) > 0 {
		return nil
	}
	m := f.Members[0]
	list := f.Flags[m.Source].Value["initial-cluster"]
	if pod := f.Pods[m.Source]; pod != nil {
		list = pod.Settings["initial-cluster"].Value
	}
	var names []string
	for entry := range strings.SplitSeq(list, ",") {
		if name, _, ok := strings.Cut(entry, "="); ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) < 2 || f.Managed { // its owner decides on the number
		return nil
	}
	text := fmt.Sprintf("only %s is left, so any failure stops etcd; its initial-cluster names %s", m.Name, etcd.Count(len(names), "member"))
	return asWarning(etcd.Attention, text, advice.JoinMachines())
}

// twinOf returns another Node that has the address of n, and a working member that is listed there.
func (f facts) twinOf(n ControlNode) (name string, ok bool) {
	for _, other := range f.ControlPlane.Value {
		if other.Address == n.Address && n.Address != "" && slices.ContainsFunc(f.Working(), func(m etcd.MemberView) bool {
			return other.Has(m) && distro.Machine{URL: cmp.Or(m.Member.PeerURLs...)}.Address() == n.Address
		}) {
			return other.Name, true
		}
	}
	return "", false
}

// tooOld reports whether a version is of an earlier minor than all members have. It can't join them then (server/etcdserver, allowedVersionRange).
func tooOld(version string, members []etcd.MemberView) bool {
	old, err := semver.NewVersion(version)
	return err == nil && len(members) > 0 && !slices.ContainsFunc(members, func(m etcd.MemberView) bool {
		if m.Status == nil { // it may keep the cluster at its version
			return true
		}
		has, err := semver.NewVersion(m.Status.Version)
		return err != nil || has.Minor <= old.Minor
	})
}

// upgradeFirst returns what has to happen before the nodes with an etcd of their own can join, or nothing.
func (f facts) upgradeFirst() advice.Action {
	var behind []string
	for _, n := range f.Outsiders() {
		if tooOld(n.Version, f.Voters()) {
			behind = append(behind, n.Name)
		}
	}
	if len(behind) == 0 {
		return advice.Action{}
	}
	fix := advice.UpgradeToJoin(strings.Join(behind, " and "), "this node")
	if len(f.Voters()) == 1 { // nothing says that this one is the cluster
		return fix.Or(advice.KeepThatOf(behind[0]))
	}
	return fix
}

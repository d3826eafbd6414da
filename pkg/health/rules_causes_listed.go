package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// onlyStored reports whether nothing but a Node or a mirror pod speaks for a member. Both outlast their machine, and come
// back with a backup.
func (f facts) onlyStored(m etcd.MemberView) bool {
	pod := f.Pods[m.Source]
	return f.Kubernetes && (f.Kubeadm || f.System.Rancher()) && len(f.Voters()) > 0 && m.Member == nil && m.Status == nil && pod != nil && pod.Node != ""
}

// notStored reports whether a member works with the others, and was not asked because Kubernetes has no pod for it.
func (f facts) notStored(m etcd.MemberView) bool {
	leaderAnswers := slices.ContainsFunc(f.Working(), etcd.MemberView.Leads) // it is the first to miss a machine
	return f.Kubernetes && f.Kubeadm && m.Source == "" && m.Member != nil && m.Member.Name != "" &&
		slices.ContainsFunc(f.Working(), func(other etcd.MemberView) bool {
			return other.Status.Leader == m.ID() || (other.Leads() || !leaderAnswers) && f.linked(other, m)
		})
}

// listedAt reports whether a member is listed at some peer URLs.
func listedAt(urls []string) func(etcd.MemberView) bool {
	return func(m etcd.MemberView) bool {
		return m.Member != nil && len(urls) > 0 && slices.Equal(m.Member.PeerURLs, urls)
	}
}

// onMachine reports whether a member is listed on the machine of a host:port.
func onMachine(m etcd.MemberView, address string) bool {
	machine, _ := addressOf("//" + address)
	return m.Member != nil && machine.IsGlobalUnicast() && slices.ContainsFunc(m.Member.PeerURLs, func(url string) bool {
		listed, _ := addressOf(url)
		return listed == machine
	})
}

// usurps returns the member at whose address another machine's etcd runs, with an ID that is not that member's.
func (f facts) usurps(m etcd.MemberView) (etcd.MemberView, bool) {
	advertised := strings.Split(f.Flags[m.Source].Value["initial-advertise-peer-urls"], ",")
	if pod := f.Pods[m.Source]; pod != nil {
		advertised = pod.PeerURLs
	}
	at := slices.IndexFunc(f.Members, listedAt(advertised))
	if len(advertised) == 1 && advertised[0] == "" { // a service may have its settings in the environment
		asked := cmp.Or(f.Ports[m.Source].Client.Address, m.Source)
		at = slices.IndexFunc(f.Members, func(other etcd.MemberView) bool { return onMachine(other, asked) && !onMachine(m, asked) })
	}
	if at < 0 || m.Status == nil || m.Member == nil || f.Disagree {
		return etcd.MemberView{}, false
	}
	other := f.Members[at]
	published := slices.Equal(m.Member.ClientURLs, other.Member.ClientURLs) && // an endpoint may be a proxy, and all may advertise it
		slices.ContainsFunc(other.Member.ClientURLs, func(url string) bool {
			_, address, _ := strings.Cut(url, "://")
			return onMachine(other, address)
		})
	return other, other.Status == nil && (!other.NotAsked || published) && (f.Node == nil || m.Source != f.Own && other.Source != f.Own)
}

// mistakenIdentity is a copied data directory, as other machines see it. Only that node can tell.
func (f facts) mistakenIdentity() (cause, bool) {
	for _, m := range f.Members {
		if other, ok := f.usurps(m); ok {
			text := fmt.Sprintf("etcd at %s runs with the ID of the member at %s: either its data is a copy of that member's, or it has taken another's address",
				other.Member.PeerURLs[0], strings.Join(m.Member.PeerURLs, ","))
			return memberCause(text, advice.LookOn(cmp.Or(m.Node, f.machineOf(other)), "see whose data it has")), true
		}
	}
	return cause{}, false
}

// outdatedNodes fits if Kubernetes has other machines than etcd. The member list is believed, because a quorum keeps it.
func (f facts) outdatedNodes() (c cause, fits bool) {
	silent := f.silentOthers()
	former, unknown := those(silent, f.onlyStored), those(silent, f.notStored)
	if !f.leadIs(noAnswer) || len(former)+len(unknown) == 0 {
		return c, false
	}
	var parts []string
	if len(former) > 0 {
		pod := f.Pods[former[0].Source]
		parts = append(parts, "etcd has no member on "+f.machinesOf(former)+", which Kubernetes still lists")
		c.fix = advice.AddNode(pod.Node, pod.PeerURLs)
	}
	if len(unknown) > 0 {
		parts = append(parts, "etcd on "+f.machinesOf(unknown)+" works with the other members, but Kubernetes shows no pod for it on a control plane node")
		c.fix = advice.RegisterNode(f.machineOf(unknown[0]))
	}
	c.explains = []string{"H02", "H06"}
	if down := those(silent, func(m etcd.MemberView) bool { return !f.onlyStored(m) && !f.notStored(m) }); len(down) > 0 {
		parts, c = append(parts, "no answer from "+f.machinesOf(down)), cause{} // that is fixed first
	}
	slices.Reverse(parts)
	c.headline = strings.Join(parts, "; ")
	return c, true
}

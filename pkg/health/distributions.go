package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// inapplicable returns why a check means nothing for this distribution, or "".
func (f *Facts) inapplicable(c Check) string {
	s := f.System
	unseen := f.HandMade.Known() && len(f.HandMade.Value) == 0
	switch {
	case c.ID == "H06" && s.Podless() && !s.Rancher() && !slices.ContainsFunc(f.Members, isStray):
		return "the members need neither pods nor nodes"
	case c.ID == "H34" && s.ID == distro.K3s && !slices.ContainsFunc(f.Members, countsCalls):
		return "k3s has no metrics of etcd's calls"
	case c.ID == "H58" && s.Podless():
		return "the members have no pods"
	case c.ID == "H59" && s.Known() && (s.ID != distro.External || unseen):
		return "no upgrade writes the control plane's manifests from a ConfigMap"
	}
	return ""
}

func countsCalls(m Member) bool { return m.value("grpc_server_handled_total").Known() }

func isStray(m Member) bool { return m.View.Member == nil && m.View.Status != nil }

// sourceFor leaves out the sources that are about kubeadm, if it doesn't run this etcd.
func sourceFor(c Check, s distro.System) string {
	if !s.Known() || c.ID == "H59" {
		return c.Source
	}
	return strings.Join(slices.DeleteFunc(strings.Split(c.Source, "; "), func(part string) bool { return strings.HasPrefix(part, "kubeadm") }), "; ")
}

// partial reports whether some of a member's settings may be set where we have not looked, so that no default may be
// assumed. An etcd that others can reach has --listen-client-urls, so settings without it are not all.
func (f *Facts) partial(m Member) bool {
	s := m.Settings.Value
	if m.OnlyFlags {
		return s["listen-client-urls"] == "" || strings.Contains(s["listen-client-urls"], "https:") && s["cert-file"]+s["auto-tls"] == ""
	}
	return s["listen-client-urls"] == "" && s["config-file"] != ""
}

// withAllSettings is withSettings for a check that takes a missing setting for its default.
func (f *Facts) withAllSettings(o *outcome) []Member {
	return having(f.withSettings(o), o, func(m Member) string {
		switch {
		case !f.partial(m):
			return ""
		case m.OnlyFlags:
			return "its command line doesn't have all settings, and its environment can't be read from here"
		}
		return "they are in " + m.Settings.Value["config-file"] + " on its node"
	})
}

// mayAsk reports whether a port's demand for certificates may be in an environment that was not read. prefix is "" or "peer-".
// kubeadm uses only flags, and a client that was let in without a certificate has seen enough.
func (m Member) mayAsk(prefix string) bool {
	s := m.Settings.Value
	shown := slices.ContainsFunc(m.View.Certificates, func(c etcd.Certificate) bool { return c.Side == etcd.ClientSide })
	return m.OnlyFlags && s[prefix+"client-cert-auth"]+s[prefix+"trusted-ca-file"] == "" &&
		!strings.HasPrefix(s["cert-file"], "/etc/kubernetes/pki/") && (shown || prefix != "")
}

// machine returns what a member shares with others on the same machine, or "" if that is not known.
func (f *Facts) machine(m Member) string {
	node := m.node()
	if !f.System.Known() || len(m.View.Member.PeerURLs) == 0 {
		return node
	}
	if peer, ok := parseEtcdAddress(m.View.Member.PeerURLs[0]); ok && !peer.isLoopback() {
		return cmp.Or(node, peer.host)
	}
	return node
}

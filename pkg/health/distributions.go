package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/advice"
	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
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

// remedyFor returns the fix of a check that has found no more specific one.
func remedyFor(c Check, s distro.System) command.Text {
	if !s.Known() {
		return c.Remedy
	}
	own := map[string]command.Text{
		"H07": advice.RestartMember(s, oddMember+upgradeFirst),
		"H08": advice.StopMember(s, oddMember),
		"H09": command.Textf("give each member a name of its own, in %s", s.Place()),
		"H20": command.Textf("look for its cause in etcd's log: %s; then disarm it: etcdctl alarm disarm", s.WholeLog()),
		"H25": command.Textf("on one machine after the other, %s; use less than these 8 GiB if a machine has less memory", s.Set("quota-backend-bytes", "8589934592")),
		"H26": command.Textf("compact now: %s; if it happens again, look for errors in the log of the API servers: %s | grep -i compact", command.New(command.Cluster, "compact", "--keep", "5m"), s.APILog()),
		"H32": command.Textf("see which requests are slow: %s | grep 'apply request took too long'", s.WholeLog()),
		"H38": command.Textf("give its machine more memory; for open files, %s", s.RaiseFileLimit(1<<20)),
		"H41": command.Textf("finish the upgrade of the older members: %s", s.Upgrade()),
		"H42": command.Textf("get the newest patch of a supported version of etcd: %s", s.Upgrade()),
		"H43": command.Textf("remove this flag from %s; %s", s.Place(), s.ThenRestart()),
		"H44": command.Textf("set the same value on all members, in %s; %s", s.Place(), s.ThenRestart()),
		"H45": command.Textf("%s", s.Renew()),
		"H46": command.Textf("in %s, use https URLs, and set %s and %s", s.Place(), s.Spell("client-cert-auth=true"), s.Spell("peer-client-cert-auth=true")),
		"H50": command.Textf("in --etcd-servers of that API server, use only client URLs of members; it is in %s", s.APIPlace()),
		"H51": command.Textf("in %s, write it like this, with the address of each member of that etcd, and with commas between resources only: --etcd-servers-overrides=/events#https://ADDRESS:2379;https://ADDRESS:2379", s.APIPlace()),
		"H52": command.Textf("give all API servers the same flags, in %s", s.APIPlace()),
		"H54": command.Textf("look for the cause in the API server's log: %s", s.APILog()),
	}
	if how := s.Encrypt(); how != "" {
		own["H53"] = command.Textf("%s; then write each Secret again: "+rewriteSecrets, how)
	}
	if remedy, ok := own[c.ID]; ok {
		return remedy
	}
	return c.Remedy
}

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

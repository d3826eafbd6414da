package discover

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// outsidePods describes a member of this machine that no pod runs.
type outsidePods struct {
	id       distro.ID
	node     string   // empty on a host that is no node
	settings Settings // as they were read
	assumed  Settings // where to look for it, if settings don't say
	dir      string   // its working directory
	clients  []clientFiles
}

// clusterOf returns the main etcd of a distribution, without members. On a node, it is in no namespace.
func clusterOf(id distro.ID) Cluster {
	c := clusterOutsidePods(mainStore, id)
	c.Namespace = ""
	return c
}

// install returns the member as the machine's system.
func (m *machine) install(o outsidePods) install {
	s := Settings{}
	maps.Copy(s, o.assumed)
	maps.Copy(s, o.settings)
	s["listen-client-urls"] = Setting{Value: s.listensAsAdvertised()}
	file := func(flag string) string {
		if name := s[flag].Value; name == "" || path.IsAbs(name) {
			return name
		}
		return path.Join(cmp.Or(o.dir, "/"), s[flag].Value)
	}
	serves := genericServing(process{}, s)
	pod := Pod{
		Node: o.node, NodeReady: true, Settings: s,
		ClientPort: serves.clientPort, PeerPort: serves.peerPort, MetricsPort: serves.metricsPort, TLS: serves.tls,
		DataDir: file("data-dir"), PeerURLs: s.ownPeerURLs(), ClientURLs: s.concreteURLs("advertise-client-urls"),
	}
	log := path.Join(pod.DataDir, "member/wal")
	if dir := file("wal-dir"); dir != "" && path.Clean(dir) != log {
		pod.LogDir, log = path.Clean(dir), dir
	}
	i := install{written: m.changed(log), LocalCluster: LocalCluster{
		Cluster: clusterOf(o.id), MemberName: s["name"].Value, Peers: parseInitialCluster(s["initial-cluster"].Value),
		DataDir: m.at(pod.DataDir), Database: m.at(path.Join(pod.DataDir, databaseFile)),
	}}
	i.URL, _ = ownURL(&pod)
	if pod.TLS {
		i.ServerName = m.servedName(file("cert-file"), slices.Concat(parseAddresses(i.URL), s.addresses("advertise-client-urls")))
		ca := cmp.Or(file("trusted-ca-file"), file("peer-trusted-ca-file"), file("cert-file"))
		known := append(o.clients, clientFiles{ca, file("cert-file"), file("key-file")}, clientFiles{ca, file("peer-cert-file"), file("peer-key-file")})
		i.Certificates = m.usable(known)
		if at := slices.IndexFunc(known, func(f clientFiles) bool { return f.cert != "" && m.exists(f.cert) }); at >= 0 {
			pod.NodeFiles = &NodeFiles{CA: known[at].ca, Cert: known[at].cert, Key: known[at].key}
		}
	}
	pod.Settings, pod.ServerName = o.settings, i.ServerName
	i.Pods = []Pod{pod}
	return i
}

// listensAsAdvertised returns listen-client-urls. If the member advertises TLS, it omits those without: some have one
// on loopback, but the other members need a certificate anyway.
func (s Settings) listensAsAdvertised() string {
	urls := strings.Split(s["listen-client-urls"].Value, ",")
	secure := slices.DeleteFunc(slices.Clone(urls), func(url string) bool { return !strings.Contains(url, "https://") })
	if len(secure) > 0 && strings.Contains(s["advertise-client-urls"].Value, "https://") {
		urls = secure
	}
	return strings.Join(urls, ",")
}

// ownPeerURLs returns the member's advertised peer URLs, or else those that it listens on. k3s writes the former only
// at a member's first start.
func (s Settings) ownPeerURLs() []string {
	urls := s.concreteURLs("initial-advertise-peer-urls")
	if len(urls) > 0 {
		return urls
	}
	for _, a := range s.addresses("listen-peer-urls") {
		if !a.isLocal() {
			urls = append(urls, a.String())
		}
	}
	return urls
}

// servedName returns the host of another address, if the certificate is for that one and not for the first. A
// certificate that was made by hand often lacks the loopback address.
func (d disk) servedName(certFile string, addresses []address) string {
	text, _ := d.read(certFile) // the node's state names a certificate that can't be read
	block, _ := pem.Decode(text)
	if block == nil {
		return ""
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return ""
	}
	addresses = append(addresses, address{host: "localhost"})
	if at := slices.IndexFunc(addresses, func(a address) bool { return certificate.VerifyHostname(a.host) == nil }); at > 0 {
		return addresses[at].host
	}
	return ""
}

// assume returns settings from pairs of a name and a value.
func assume(pairs ...string) Settings {
	settings := Settings{}
	for pair := range slices.Chunk(pairs, 2) {
		settings[pair[0]] = Setting{pair[1], FromFile}
	}
	return settings
}

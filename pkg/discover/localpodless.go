package discover

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

const (
	kubeadmAdmin     = "/etc/kubernetes/admin.conf"
	kubeadmAuthority = "/etc/kubernetes/pki/etcd/ca.crt"
	// heldAPIServer is where recover keeps the API server's manifest while it is stopped.
	heldAPIServer = "/etc/kubernetes/recover/kube-apiserver.yaml"
)

// withoutPods returns the clusters of a node on which no static pod runs etcd. It returns neither clusters nor an error
// if nothing is known about the node. notes are about the files that are no pods.
func (m *machine) withoutPods(manifests []manifest, ofRKE2 bool, notes []string) ([]LocalCluster, error) {
	if talos := m.talos(); talos != nil {
		return nil, talos
	}
	best := m.best()
	var stopped *NotFoundError // kubeadm's member
	if !m.replacesKubeadm() {
		stopped = cmp.Or(m.movedAway(), m.lostManifest(notes))
	}
	switch {
	case stopped != nil:
		authority := append(apiServerFiles(manifests), clientFiles{ca: kubeadmAuthority})[0].ca
		succeeds := func(i install) bool { return i.active() && i.SettingsFile != "" && m.trusts(i, authority) }
		if clusters, _ := m.services(manifests, succeeds); len(clusters) > 0 { // a service that can't be read is no successor
			return clusters, nil
		}
		return nil, stopped
	case !ofRKE2 && len(readAPIServers(podsIn(manifests))) > 0:
		return m.ofAPIServer(manifests)
	}
	if unit := m.apiServerUnit(); unit != nil && (best.plain() || !best.active()) {
		if clusters, err := m.ofAPIServer(unit); len(clusters) > 0 || err != nil {
			return clusters, err
		}
	}
	switch {
	case best.err != nil:
		return nil, best.err
	case best.plain():
		if held, err := m.readManifest(heldAPIServer, m.node); err == nil {
			manifests = []manifest{*held}
		}
		return m.services(manifests, func(i install) bool {
			return i.active() || i.DataDir == best.DataDir || i.Distro == string(distro.Kubespray) && i.Distro == best.Distro
		})
	case best.Distro != "":
		return []LocalCluster{best.LocalCluster}, nil
	}
	return nil, nil
}

// ofAPIServer returns the clusters that the API server in manifests uses, on this machine or on others.
func (m *machine) ofAPIServer(manifests []manifest) ([]LocalCluster, error) {
	clusters, err := m.services(manifests, func(i install) bool { return m.servesAPIServer(i, manifests) })
	if len(clusters) == 0 && m.lacksStackedMember(readAPIServers(podsIn(manifests))[0]) {
		return nil, err
	}
	return m.addRemote(clusters, manifests), err
}

// lacksStackedMember reports whether kubeadm has run a member here that the API server still names. The other
// addresses in its list are then no external etcd.
func (d disk) lacksStackedMember(server APIServer) bool {
	own := parseAddresses(server.URL)
	return d.exists(path.Dir(kubeadmAuthority)+"/peer.crt") && slices.ContainsFunc(parseAddresses(strings.Join(server.EtcdServers, ",")), func(a address) bool {
		return a.isLocal() || len(own) > 0 && a.host == own[0].host
	})
}

// apiServerUnit returns an API server that runs as a service, in the shape of a static pod, or nil.
func (m *machine) apiServerUnit() []manifest {
	for _, unit := range m.units {
		var one manifest
		one.pod.Namespace, one.pod.Spec = systemNamespace, corev1.PodSpec{NodeName: m.node, Containers: []corev1.Container{{Command: unit.Argv}}}
		if _, ok := readAPIServer(&one.pod); ok {
			return []manifest{one}
		}
	}
	return nil
}

// services returns the clusters of the plain etcds that fit, with their names and what the API server in manifests adds.
func (m *machine) services(manifests []manifest, fits func(install) bool) (clusters []LocalCluster, err error) {
	servers := readAPIServers(podsIn(manifests))
	for _, i := range m.installs {
		if !i.plain() || i.err == nil && !fits(i) {
			continue
		}
		if i.err != nil {
			if i.active() || i.use == m.best().use && len(servers) == 0 {
				err = cmp.Or(err, i.err)
			}
			continue
		}
		c, pod := i.LocalCluster, &i.Pods[0]
		if slices.ContainsFunc(clusters, func(other LocalCluster) bool {
			return other.Pods[0].ClientPort == pod.ClientPort || arePeers(&other.Pods[0], pod)
		}) {
			continue
		}
		if c.Name = readStores(servers).nameOf(pod); c.Name == "" && strings.Contains(c.Unit+path.Base(c.SettingsFile), "events") {
			c.Name = "events"
		}
		if len(servers) > 0 && pod.TLS {
			c.Certificates = withAPIServers(c.Certificates, m.usable(apiServerFiles(manifests)))
		}
		clusters = append(clusters, c)
	}
	if len(clusters) == 0 {
		return nil, err
	}
	nameServices(clusters)
	for i := range clusters {
		m.addAPIServer(&clusters[i], manifests)
	}
	return clusters, nil
}

// withAPIServers puts the API server's certificates after a client certificate, and before etcd's own.
func withAPIServers(known, servers []CertificateFiles) []CertificateFiles {
	servers = slices.DeleteFunc(servers, func(f CertificateFiles) bool { return slices.Contains(known, f) })
	at := 0
	if len(known) > 0 && strings.HasPrefix(path.Base(known[0].Cert), "admin-") {
		at = 1
	}
	return slices.Insert(slices.Clone(known), at, servers...)
}

// nameServices names the clusters that no API server names, as nameTheRest does, and sorts them.
func nameServices(clusters []LocalCluster) {
	slices.SortStableFunc(clusters, func(a, b LocalCluster) int { return a.Pods[0].ClientPort - b.Pods[0].ClientPort })
	for i, c := range clusters {
		taken := slices.ContainsFunc(clusters, func(other LocalCluster) bool { return other.Name == mainStore })
		if c.Name == "" && !taken {
			clusters[i].Name = mainStore
		} else if c.Name == "" {
			clusters[i].Name = fmt.Sprintf("etcd-%d", c.Pods[0].ClientPort)
		}
	}
}

// addAPIServer adds to c what a node has on which kubeadm has put an API server.
func (d disk) addAPIServer(c *LocalCluster, manifests []manifest) {
	c.Kubeconfig, c.Servers = d.existing(kubeadmAdmin), otherServers(c.Name, readAPIServers(podsIn(manifests)))
	for _, one := range manifests {
		if server, ok := readAPIServer(&one.pod); ok && one.dir != "" {
			c.APIServerManifest, c.APIServer = one.path, &server
		}
	}
}

// servesAPIServer reports whether the API server in manifests uses the cluster of a plain etcd. It may do so through a
// load balancer or another name, so an etcd that is in use counts if it has the same CA.
func (m *machine) servesAPIServer(i install, manifests []manifest) bool {
	server, pod := readAPIServers(podsIn(manifests))[0], i.Pods[0]
	trusted := m.trusts(i, apiServerFiles(manifests)[0].ca)
	for _, own := range slices.Concat(pod.Settings.addresses("advertise-client-urls"), pod.Settings.addresses("listen-client-urls"), parseAddresses(i.URL)) {
		for _, used := range parseAddresses(strings.Join(server.etcdURLs(), ",")) {
			switch {
			case own.scheme != used.scheme || own.port != used.port:
			case own.isLocal() && used.isLocal() && (trusted || i.active()), !own.isLocal() && own.host == used.host:
				return true
			}
		}
		if !own.isLoopback() && trusted && i.active() {
			return true
		}
	}
	return false
}

// trusts reports whether a member accepts the clients of the CA in a file. Without a file, it reports whether it has no TLS.
func (d disk) trusts(i install, authority string) bool {
	own := i.Pods[0].Settings["trusted-ca-file"].Value
	if authority == "" || own == authority {
		return i.Pods[0].TLS == (authority != "")
	}
	one, err := d.read(own)
	other, _ := d.read(authority)
	return err == nil && bytes.Equal(bytes.TrimSpace(one), bytes.TrimSpace(other))
}

// addRemote adds the clusters that the API server in manifests uses on other hosts.
func (d disk) addRemote(clusters []LocalCluster, manifests []manifest) []LocalCluster {
	servers, files := readAPIServers(podsIn(manifests)), apiServerFiles(manifests)
	id := distro.External
	if isKubespray(servers[0]) {
		id = distro.Kubespray
	}
	for _, name := range slices.Compact(slices.Sorted(maps.Values(readStores(servers).byAddress))) {
		c := LocalCluster{Cluster: clusterOf(id), Remote: true, Certificates: d.usable(files)}
		c.Name = name
		d.addAPIServer(&c, manifests)
		if len(c.Servers) > 0 && !slices.ContainsFunc(clusters, func(other LocalCluster) bool { return other.Name == name }) {
			clusters = append(clusters, c)
		}
	}
	if !slices.ContainsFunc(clusters, func(c LocalCluster) bool { return c.Name == mainStore }) {
		return nil // without it, the others would pass for all that the node has
	}
	return clusters
}

// clientURLAt returns etcd's usual client URL on the host of an address.
func clientURLAt(hostPort string) []string {
	host, _, err := net.SplitHostPort(hostPort)
	if a := (address{"https", host, defaultClientPort}); err == nil && !a.isLocal() {
		return []string{a.String()}
	}
	return nil
}

package discover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// Local is the result of ReadNode.
type Local struct {
	Node     string // the node's name in Kubernetes
	Clusters []LocalCluster
	Notes    []string // what could not be read, and why
}

// LocalCluster is an etcd cluster that has a member on this node. This process can open all paths as they
// are.
type LocalCluster struct {
	Cluster // Pods has only the member on this node

	Manifest string // path of the static pod's manifest; empty if no pod runs the member
	// Unit is the systemd unit that starts the member, such as k3s.service. It is empty for a kubelet's own static pod,
	// and if the disk has no such unit.
	Unit string
	// SettingsFile is where an operator sets etcd's flags, if that is not Manifest. It may not exist yet.
	SettingsFile string
	// Home is the data directory of k3s, RKE2 or k0s, such as /var/lib/rancher/k3s.
	Home string
	// Flags are those of k3s or RKE2 itself, from their unit, variables and config files, with every value of a flag that is
	// repeated. They may contain the token. A command line that is in no unit is not known.
	Flags map[string][]string `json:"-"`
	// Kubeconfig is the node's own kubeconfig of an administrator. It is empty if the node has none.
	Kubeconfig string
	// APIServerManifest is the static pod of the API server on this node; empty if there is none.
	APIServerManifest string
	// APIServer is what that manifest starts; nil if there is none.
	APIServer *APIServer `json:"-"`
	// Remote means that this node has no member, only an API server that uses Servers. Then Pods is empty, and so is
	// everything about the node's own member.
	Remote bool

	MemberName string // --name; empty if unknown
	// URL is the member's client URL on this node. ServerName is the name that its
	// certificate must have; if it is empty, that is the URL's host.
	URL, ServerName string
	DataDir         string // empty if unknown
	// Database is etcd's database file in DataDir.
	Database string
	// Peers are the members in --initial-cluster. They may have changed since this member was added.
	Peers []Peer
	// Servers are the API server's --etcd-servers on other nodes.
	Servers []string
	// Certificates are the client certificates that such a node usually has, the best first.
	// The files have not been read, and may be missing.
	Certificates []CertificateFiles
}

// databaseFile is the path of the database in a data directory (etcd server/storage/datadir).
const databaseFile = "member/snap/db"

// Peer is a member in --initial-cluster.
type Peer struct {
	Name string
	URLs []string
}

// CertificateFiles are paths of PEM files.
type CertificateFiles struct{ CA, Cert, Key string }

// ReadNode finds the etcd that a machine runs, as a static pod, a service or a part of its distribution, or else the
// one that its API server uses on other hosts. It needs no API server. It
// reads the node's disk at root, which is "/" or, for example in a rescue system, the disk's mount
// point. It returns a *NotFoundError with the searched paths if there is none, and an error that wraps
// fs.ErrPermission if it may not read the disk.
func ReadNode(root string) (*Local, error) {
	d := disk{root}
	if _, err := os.Stat(root); err != nil {
		return nil, fmt.Errorf("read the node's disk: %w", bareOp(err))
	}
	node, err := d.nodeName()
	if err != nil {
		return nil, err
	}
	m := d.readMachine(node)
	manifests, looked, notes, err := m.readManifests()
	if err != nil {
		return nil, err
	}
	manifests, ofRKE2 := m.current(manifests)
	manifests, duplicates := onePerPod(manifests)
	local := &Local{Node: node, Notes: slices.Concat(notes, duplicates)}
	seen := d.recogniseLocal(manifests, local)
	servers := readAPIServers(podsIn(manifests))
	for _, cluster := range groupClusters(seen, servers, nil) {
		c := d.localCluster(cluster, seen, manifests)
		d.addAPIServer(&c, manifests)
		if at := slices.IndexFunc(m.installs, func(i install) bool { return i.Distro == c.Distro }); at >= 0 { // RKE2
			i := m.installs[at]
			c.Unit, c.SettingsFile, c.Home, c.Flags, c.Kubeconfig = i.Unit, i.SettingsFile, i.Home, i.Flags, i.Kubeconfig
		}
		local.Clusters = append(local.Clusters, c)
	}
	if len(seen) > 0 {
		return local, nil
	}
	if local.Clusters, err = m.withoutPods(manifests, ofRKE2, notes); err != nil {
		return nil, err
	}
	if len(local.Clusters) == 0 {
		return nil, d.notOnNode(manifests, servers, looked, notes)
	}
	slices.SortStableFunc(local.Clusters, func(a, b LocalCluster) int { return compareClusters(a.Cluster, b.Cluster) })
	if best := m.best(); best.Distro == local.Clusters[0].Distro {
		local.Notes = append(local.Notes, best.notes...)
	}
	return local, nil
}

// nodeName returns the host name in lower case, like the kubelet (util/node, GetHostname).
func (d disk) nodeName() (string, error) {
	name, err := os.Hostname()
	if d.at("/") != "/" {
		var data []byte
		if data, err = d.read("/etc/hostname"); errors.Is(err, fs.ErrNotExist) {
			data, err = []byte("localhost"), nil
		}
		name = string(data)
	}
	if err != nil {
		return "", fmt.Errorf("find the node's name: %w", err)
	}
	return strings.ToLower(strings.TrimSpace(name)), nil
}

// recogniseLocal returns the pods that run etcd, with the settings in their config files.
func (d disk) recogniseLocal(manifests []manifest, local *Local) []sighting {
	rows := distros()
	var seen []sighting
	for i := range manifests {
		pod := &manifests[i].pod
		row, container := recognise(rows, pod)
		if row == nil {
			continue
		}
		p := newProcess(pod, container)
		p.config = func(name string) Settings {
			settings, err := d.readConfigFile(hostPath(pod, container, name))
			if err != nil {
				local.Notes = append(local.Notes, err.Error())
			}
			return settings
		}
		seen = append(seen, describe(row, p))
	}
	return seen
}

func podsIn(manifests []manifest) []corev1.Pod {
	pods := make([]corev1.Pod, len(manifests))
	for i := range manifests {
		pods[i] = manifests[i].pod
	}
	return pods
}

// localCluster adds the information in the manifest of the etcd pod to a cluster.
func (d disk) localCluster(cluster Cluster, seen []sighting, manifests []manifest) LocalCluster {
	pod := &cluster.Pods[0]
	at := slices.IndexFunc(seen, func(s sighting) bool { return s.pod.Namespace == pod.Namespace && s.pod.Name == pod.Name })
	own := seen[at]
	c := LocalCluster{
		Cluster: cluster, MemberName: pod.Settings["name"].Value,
		Peers: parseInitialCluster(pod.Settings["initial-cluster"].Value),
	}
	for _, m := range manifests {
		if m.pod.Namespace == pod.Namespace && m.pod.Name == pod.Name {
			c.Manifest = m.path
		}
	}
	c.URL, c.ServerName = ownURL(pod)
	if dir := pod.Settings["data-dir"].Value; dir != "" {
		dir = hostPath(own.object, containerOf(own), dir)
		c.DataDir, c.Database = d.at(dir), d.at(path.Join(dir, databaseFile))
	}
	c.Certificates = d.certificates(own, manifests)
	return c
}

func containerOf(s sighting) *corev1.Container { return containerNamed(s.object, s.pod.Container) }

// ownURL returns the URL at which clients on the node reach its member. serverName is only set for a
// loopback address, because otherwise the certificate has the address itself.
func ownURL(pod *Pod) (url, serverName string) {
	a := pod.Settings.clientAddress().dialable()
	if !a.isConcrete() || a.port == 0 {
		a = address{host: "127.0.0.1", port: pod.ClientPort}
	}
	a.scheme = "http"
	if pod.TLS {
		a.scheme = "https"
	}
	if a.isLoopback() {
		serverName = pod.ServerName
	}
	return a.String(), serverName
}

// parseInitialCluster parses NAME=URL,NAME=URL. A member with several URLs appears several times.
func parseInitialCluster(list string) []Peer {
	var peers []Peer
	for _, entry := range input.List(list, ",") {
		name, url, ok := strings.Cut(entry, "=")
		if !ok {
			continue
		}
		at := slices.IndexFunc(peers, func(p Peer) bool { return p.Name == name })
		if at < 0 {
			peers = append(peers, Peer{Name: name})
			at = len(peers) - 1
		}
		peers[at].URLs = append(peers[at].URLs, url)
	}
	return peers
}

// otherServers returns the URLs that the API servers use for the cluster with this name, without loopback
// addresses.
func otherServers(name string, servers []APIServer) []string {
	var urls []string
	for _, server := range servers {
		lists := [][]string{}
		if name == mainStore {
			lists = append(lists, server.EtcdServers)
		}
		for resource, override := range server.EtcdOverrides {
			if strings.HasSuffix(resource, "/"+name) {
				lists = append(lists, override)
			}
		}
		for _, a := range parseAddresses(strings.Join(slices.Concat(lists...), ",")) {
			if a.isConcrete() && !a.isLocal() {
				a.port = cmp.Or(a.port, defaultClientPort)
				urls = append(urls, a.String())
			}
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

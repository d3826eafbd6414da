package discover

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// rancherOf returns K3s or RKE2 if a node is one of theirs, else "".
func rancherOf(node *corev1.Node) distro.ID {
	for _, id := range []distro.ID{distro.RKE2, distro.K3s} {
		if strings.Contains(node.Status.NodeInfo.KubeletVersion, "+"+string(id)) || node.Annotations[string(id)+".io/node-args"] != "" {
			return id
		}
	}
	return ""
}

// findRancher returns the etcd that k3s runs in its own process, with a member for each node with etcd's label. It does
// the same for RKE2 while its pods are missing. labelled are the nodes of the control plane.
func findRancher(ctx context.Context, client Client, labelled []corev1.Node) Found {
	first := slices.IndexFunc(labelled, func(n corev1.Node) bool { return metav1.HasLabel(n.ObjectMeta, etcdLabel) && rancherOf(&n) != "" })
	if first < 0 {
		return Found{}
	}
	id := rancherOf(&labelled[first])
	labelled = slices.DeleteFunc(slices.Clone(labelled), func(n corev1.Node) bool { return rancherOf(&n) == "" })
	homes, notes := rancherHomes(ctx, client, id, labelled)
	registry := rancherRegistry(ctx, client, labelled)
	c := clusterOutsidePods(mainStore, id)
	c.Owner = rancherOwner(id, labelled)
	for i := range labelled {
		node, home := &labelled[i], homes[labelled[i].Name]
		pod := clientNode(node)
		pod.Image, pod.TLS = pauseImage(node, registry), true
		if home != "" {
			pod.NodeFiles = filesBeside(path.Join(home, "server/tls/etcd/server-ca.crt"), "client")
		}
		c.ClientNodes = append(c.ClientNodes, pod)
		if metav1.HasLabel(node.ObjectMeta, etcdLabel) {
			c.Pods = append(c.Pods, rancherMember(pod, node, home))
		}
	}
	found := Found{Clusters: []Cluster{c}, Notes: notes}
	for i := range labelled {
		if node := &labelled[i]; metav1.HasLabel(node.ObjectMeta, controlPlaneLabel) || metav1.HasLabel(node.ObjectMeta, masterLabel) {
			found.APIServers = append(found.APIServers, rancherAPIServer(node, c.Pods))
		}
	}
	return found
}

// rancherOwner returns what has made the servers, or else the distribution itself.
func rancherOwner(id distro.ID, servers []corev1.Node) Owner {
	system := distro.System{ID: id}
	for _, node := range servers {
		system.Manager = cmp.Or(system.Manager, distro.ManagerOf(node.Labels, node.Annotations))
	}
	return Owner(system.Owner())
}

// rancherMember returns the member on a client node.
func rancherMember(pod Pod, node *corev1.Node, home string) Pod {
	args, _ := readNodeArgs(node)
	s := args.etcdSettings(node, home)
	pod.Settings, pod.ServerName = s, "localhost"
	pod.ClientPort, pod.PeerPort, pod.MetricsPort = s.clientAddress().port, s.peerPort(), s.metricsPort()
	pod.ClientURLs, pod.PeerURLs = s.concreteURLs("advertise-client-urls"), s.concreteURLs("initial-advertise-peer-urls")
	if dir := path.Join(home, rancherData); home != "" && s["data-dir"].Value == dir {
		pod.DataDir = dir
	}
	return pod
}

// rancherAPIServer returns the API server in the process of a server. It uses the member on its node, or else all members,
// through a load balancer in that process.
func rancherAPIServer(node *corev1.Node, members []Pod) APIServer {
	args, _ := readNodeArgs(node)
	ip := clientNode(node).HostIP
	var urls []string
	for _, m := range members {
		if m.Node == node.Name {
			urls = []string{address{"https", args.loopback(ip), defaultClientPort}.String()}
			break
		}
		urls = append(urls, m.ClientURLs...)
	}
	flags := []option{{"etcd-servers", strings.Join(urls, ",")}}
	if args.isTrue("secrets-encryption") {
		flags = append(flags, option{"encryption-provider-config", "server/cred/encryption-config.json"})
	}
	passed := slices.DeleteFunc(args.passed("kube-apiserver-arg"), func(f option) bool { return f.name == "etcd-servers" })
	server := newAPIServer(&corev1.Pod{Spec: corev1.PodSpec{NodeName: node.Name}}, append(flags, passed...))
	if server.URL = ""; ip != "" { // the API server itself listens on loopback, behind this port
		server.URL = "https://" + net.JoinHostPort(ip, cmp.Or(args.value("https-listen-port"), defaultSecurePort))
	}
	return server
}

// pauseTag matches the tags of the pause image.
var pauseTag = regexp.MustCompile(`^[0-9]+(\.[0-9]+)*$`)

// pauseImage returns the one image that a server of k3s is sure to have. The node's status chooses only its version. It
// lists only the 50 largest images. Without that one, the result is the image that copies our program there.
func pauseImage(node *corev1.Node, registry string) string {
	repository := registry + "/rancher/mirrored-pause:"
	for _, image := range node.Status.Images {
		for _, name := range image.Names {
			if tag, ok := strings.CutPrefix(name, repository); ok && pauseTag.MatchString(tag) {
				return name
			}
		}
	}
	return distro.System{ID: distro.K3s}.BusyboxIn(registry)
}

// rancherRegistry returns the registry of k3s's own images. One from --system-default-registry counts only if k3s has
// also given it to CoreDNS, whose pods no kubelet can write.
func rancherRegistry(ctx context.Context, client Client, servers []corev1.Node) string {
	const usual = "docker.io"
	args, _ := readNodeArgs(&servers[0])
	claimed := cmp.Or(args.value("system-default-registry"), args.env["SYSTEM_DEFAULT_REGISTRY"])
	if claimed == "" {
		return usual
	}
	pods, _ := listPages(ctx, client, place{systemNamespace, "k8s-app=kube-dns"}, cached) // without them, nothing confirms it
	for _, pod := range pods {
		if !isStatic(&pod) && slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return strings.HasPrefix(c.Image, claimed+"/rancher/") }) {
			return claimed
		}
	}
	return usual
}

// rancherHomes returns the --data-dir of each server by the node's name. A node's annotation only selects among the
// default and the folders that the Addon objects name. A server that claims another one is missing, and has a note.
func rancherHomes(ctx context.Context, client Client, id distro.ID, servers []corev1.Node) (homes map[string]string, notes []string) {
	usual := distro.System{ID: id}.Home()
	claims := make([]string, len(servers))
	for i := range servers {
		args, _ := readNodeArgs(&servers[i])
		claims[i] = cmp.Or(strings.TrimRight(args.home(), "/"), usual)
	}
	var known []string
	why := "no Addon object names that folder"
	if slices.ContainsFunc(claims, func(claim string) bool { return claim != usual }) {
		var err error
		if known, err = addonHomes(ctx, client); err != nil {
			why = fmt.Sprintf("the Addon objects, which could confirm it, can't be read: %v", err)
		}
	}
	homes = map[string]string{}
	for i, claim := range claims {
		if claim == usual || slices.Contains(known, claim) {
			homes[servers[i].Name] = claim
		}
	}
	guess := len(homes) == 0 && len(known) == 1 // a relative path, for example
	for i, claim := range claims {
		switch name := servers[i].Name; {
		case guess:
			homes[name] = known[0]
		case homes[name] == "":
			notes = append(notes, fmt.Sprintf("no file of node %s is used: only its own annotation says --data-dir %q, and %s", name, claim, why))
		}
	}
	return homes, notes
}

func isCleanPath(name string) bool { return path.IsAbs(name) && path.Clean(name) == name }

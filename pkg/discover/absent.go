package discover

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// notFound returns the error if no cluster was found. It explains why, as far as permissions, the API
// servers' flags or the nodes show that.
func notFound(ctx context.Context, client Client, options Options, listings []listing, servers []APIServer, unproven error) error {
	asked := cmp.Or(options.Namespace, systemNamespace)
	if err := forbiddenIn(listings, asked); err != nil {
		return err
	}
	if options.Namespace != "" && unproven != nil {
		return unproven
	}
	if options.Namespace != "" {
		return &NotFoundError{
			Reason:  "no pod in namespace " + options.Namespace + " runs etcd",
			Instead: command.Textf("search all namespaces: %s", command.New(command.Nothing, "status", "--all-etcd")),
		}
	}
	nodes, nodesErr := someNodes(ctx, client)
	for _, reason := range []*NotFoundError{onTalos(servers, nodes), byEtcdServers(servers), k3sWithoutEtcd(nodes), byNodes(nodes)} {
		if reason != nil {
			return reason
		}
	}
	if unproven != nil {
		return unproven
	}
	if err := forbiddenIn(listings, openshiftNamespace); err != nil {
		return err
	}
	if apierrors.IsForbidden(nodesErr) {
		return &NotFoundError{
			Reason:  "this cluster shows neither etcd nor API servers, and its nodes may not be listed: it is a k3s, or its control plane is hosted elsewhere",
			Instead: command.Textf("ask your administrator for this permission; check it with: kubectl auth can-i list nodes"),
		}
	}
	if reason := byControlPlane(nodes); reason != nil {
		return reason
	}
	return &NotFoundError{
		Reason: "this cluster shows neither etcd nor API servers: its control plane is hosted elsewhere",
		Instead: command.Textf("use the kubeconfig of the cluster that hosts this control plane: %s",
			command.New(command.Nothing, "status", "--all-etcd", "--kubeconfig", "FILE")),
		Hidden: nodesErr == nil, Unsure: nodesErr != nil,
	}
}

// forbiddenIn returns an error if the pods in namespace, or in all namespaces, could not be listed.
func forbiddenIn(listings []listing, namespace string) error {
	for _, l := range listings {
		if l.err != nil && (l.namespace == namespace || l.namespace == "") {
			return l.err
		}
	}
	return nil
}

// byEtcdServers explains from the API servers' --etcd-servers which etcd they use. It returns nil if that
// is unknown.
func byEtcdServers(servers []APIServer) *NotFoundError {
	var remote, local []string
	for _, server := range servers {
		for _, url := range server.EtcdServers {
			if strings.HasPrefix(url, "unix") {
				return &NotFoundError{
					Reason:  "the API servers store through a local socket (" + url + "): kine on an SQL database, not etcd",
					Instead: command.Textf("back up that database with its own tools, such as pg_dump or mysqldump"),
					Hidden:  true,
				}
			}
			if slices.ContainsFunc(parseAddresses(url), address.isLocal) {
				local = append(local, url)
			} else {
				remote = append(remote, url)
			}
		}
	}
	if len(remote) > 0 {
		slices.Sort(remote)
		return external(servers[0], strings.Join(slices.Compact(remote), ","))
	}
	if len(local) > 0 {
		return onNodes("the API servers use an etcd on their own nodes at "+local[0]+" that runs as a system service, not in a pod", local[0])
	}
	return nil
}

// external returns the error if etcd runs outside Kubernetes at urls. It suggests the certificate files
// that server uses on its node. For example, kubespray runs etcd as a system service, and has the files in
// /etc/ssl/etcd/ssl.
func external(server APIServer, urls string) *NotFoundError {
	reason := &NotFoundError{Reason: "the API servers use an external etcd at " + urls}
	files := clientFiles{server.Flags["etcd-cafile"], server.Flags["etcd-certfile"], server.Flags["etcd-keyfile"]}
	reason.Instead = command.Textf("log in to node %s, and run there as root: %s", server.Node, directly(urls, files))
	if files == (clientFiles{}) {
		reason.Instead = command.Textf("run this on a machine that can reach it: %s", directly(urls, files))
	}
	return reason
}

func onNodes(reason, url string) *NotFoundError {
	return &NotFoundError{
		Reason:  reason,
		Instead: command.Textf("log in to a control plane node, and run there as root: %s", directly(url, clientFiles{"FILE", "FILE", "FILE"})),
	}
}

// marker identifies a kind of cluster by its nodes, and explains where its etcd is. One of the three
// properties is enough.
type marker struct {
	label   string // a label of the node
	version string // a part of the kubelet's version
	osImage string // the beginning of the OS image's name
	NotFoundError
}

func (s marker) isOn(node *corev1.Node) bool {
	_, labelled := node.Labels[s.label]
	info := node.Status.NodeInfo
	return labelled ||
		s.version != "" && strings.Contains(info.KubeletVersion, s.version) ||
		s.osImage != "" && strings.HasPrefix(info.OSImage, s.osImage)
}

// byNodes explains where etcd is if a node has a marker, else it returns nil.
func byNodes(nodes []corev1.Node) *NotFoundError {
	for _, s := range slices.Concat(hostedMarkers(), outsideMarkers(), managedMarkers()) {
		for i := range nodes {
			if s.isOn(&nodes[i]) {
				s.Hidden = true
				return &s.NotFoundError
			}
		}
	}
	return nil
}

// hostedMarkers are for clusters whose control plane runs in pods of another cluster.
func hostedMarkers() []marker {
	return []marker{
		{label: "worker.gardener.cloud/pool", NotFoundError: NotFoundError{
			Reason:  "this is a shoot of Gardener: its etcd runs on its seed",
			Instead: command.Textf("use the kubeconfig of the seed; NAMESPACE is shoot--PROJECT--NAME: %s", command.New(command.Nothing, "status", "-n", "NAMESPACE", "--kubeconfig", "FILE")),
		}},
		{label: "hypershift.openshift.io/nodePool", NotFoundError: NotFoundError{
			Reason:  "this is a cluster hosted by HyperShift: its etcd runs on the management cluster",
			Instead: command.Textf("use the kubeconfig of the management cluster; NAMESPACE is clusters-NAME: %s", command.New(command.Nothing, "status", "-n", "NAMESPACE", "--kubeconfig", "FILE")),
		}},
	}
}

// outsideMarkers are for clusters whose nodes run etcd outside pods.
func outsideMarkers() []marker {
	return []marker{
		{label: "microk8s.io/cluster", NotFoundError: NotFoundError{
			Reason:  "MicroK8s stores in dqlite, not etcd",
			Instead: command.Textf("to back it up, run on a node: microk8s dbctl backup"),
		}},
		{version: "+k0s", NotFoundError: NotFoundError{
			Reason:  "k0s runs etcd as a process of its controllers, not in a pod",
			Instead: command.Textf("see its members, on a controller: k0s etcd member-list; back it up: k0s backup; see that controller's member, as root: %s", command.New(command.Nothing, "status", "--on-node")),
			Restore: distro.System{ID: distro.K0s}.Owner().Restore,
			Distro:  string(distro.K0s),
		}},
	}
}

// onTalos returns the error for Talos, else nil. Its members listen on all addresses, so --endpoints reaches them.
func onTalos(servers []APIServer, nodes []corev1.Node) *NotFoundError {
	if !slices.ContainsFunc(servers, func(s APIServer) bool { return isTalos(s, nil) }) &&
		!slices.ContainsFunc(nodes, func(n corev1.Node) bool { return marker{osImage: "Talos"}.isOn(&n) }) {
		return nil
	}
	var urls []string
	for i := range nodes {
		if ip := clientNode(&nodes[i]).HostIP; ip != "" && isControlPlane(&nodes[i]) {
			urls = append(urls, address{"https", ip, defaultClientPort}.String())
		}
	}
	slices.Sort(urls)
	direct := directly(cmp.Or(strings.Join(slices.Compact(urls), ","), "URL"), clientFiles{"etcd-client-ca.crt", "etcd-client.crt", "etcd-client.key"})
	return &NotFoundError{
		Reason: "Talos runs etcd as a system service, not in a pod",
		Instead: command.Textf("see its state: talosctl -n NODE etcd status; back it up: talosctl -n NODE etcd snapshot etcd.db; "+
			"or get these three files from /system/secrets/kubernetes/kube-apiserver with talosctl read, and run: %s", direct),
		Restore: distro.System{ID: distro.Talos}.Owner().Restore,
		Distro:  string(distro.Talos),
		Hidden:  true,
	}
}

// k3sWithoutEtcd returns the error for a k3s without a node that has etcd's label, else nil. The control plane's nodes
// must come first.
func k3sWithoutEtcd(nodes []corev1.Node) *NotFoundError {
	at := slices.IndexFunc(nodes, func(n corev1.Node) bool { return rancherOf(&n) == distro.K3s })
	if at < 0 || rancherOf(&nodes[0]) != distro.K3s && isControlPlane(&nodes[0]) {
		return nil
	}
	switch args, _ := readNodeArgs(&nodes[at]); {
	case !isControlPlane(&nodes[at]), args.isTrue("disable-etcd"), args.isTrue("cluster-init"):
		return &NotFoundError{
			Reason:  "no node of this k3s has the label " + etcdLabel + ": its servers with etcd are no nodes, or have only just started",
			Instead: command.Textf("log in to such a server, and run there as root: %s", command.New(command.Nothing, "status", "--on-node")),
			Restore: distro.System{ID: distro.K3s}.Owner().Restore,
			Unsure:  true,
		}
	case cmp.Or(args.value("datastore-endpoint"), args.env["DATASTORE_ENDPOINT"]) != "":
		return &NotFoundError{
			Reason: "this k3s stores its data at its --datastore-endpoint, whose address it hides",
			Instead: command.Textf("back up an SQL database with its own tools; if it is an etcd, name it and its --datastore-cafile, -certfile and -keyfile: %s",
				directly("URL", clientFiles{"FILE", "FILE", "FILE"})),
			Hidden: true,
		}
	}
	return &NotFoundError{
		Reason:  "this k3s stores its data in SQLite, not in etcd",
		Instead: command.Textf("to back it up, copy server/db and server/token from its data directory (/var/lib/rancher/k3s); to move to etcd, add cluster-init: true to /etc/rancher/k3s/config.yaml and restart k3s"),
		Hidden:  true,
	}
}

// managedMarkers are for cloud providers that hide the control plane.
func managedMarkers() []marker {
	var all []marker
	for _, cloud := range []struct{ name, label, version string }{
		{"EKS", "eks.amazonaws.com/nodegroup", ""}, {"EKS", "", "-eks-"},
		{"GKE", "cloud.google.com/gke-nodepool", ""}, {"GKE", "", "-gke."},
		{"AKS", "kubernetes.azure.com/cluster", ""},
		{"DigitalOcean", "doks.digitalocean.com/node-id", ""},
		{"Linode", "lke.linode.com/pool-id", ""},
		{"IBM Cloud", "ibm-cloud.kubernetes.io/worker-id", ""},
		{"Alibaba Cloud", "alibabacloud.com/nodepool-id", ""},
		{"Scaleway", "k8s.scaleway.com/pool", ""},
	} {
		all = append(all, marker{label: cloud.label, version: cloud.version, NotFoundError: NotFoundError{
			Reason:  "this is a managed control plane (" + cloud.name + "): its etcd is not visible",
			Instead: command.Textf("the provider manages etcd; to back up your objects, use Velero"),

			Provider: cloud.name,
		}})
	}
	return all
}

// byControlPlane explains where etcd is if there are control plane nodes without pods for it.
func byControlPlane(nodes []corev1.Node) *NotFoundError {
	for i := range nodes {
		if isControlPlane(&nodes[i]) {
			return onNodes("etcd and the API servers run on the control plane nodes ("+nodes[i].Name+
				", …) as system services, not in pods, as kubespray's and hand-made ones do", loopbackOf(&nodes[i]))
		}
	}
	return nil
}

// loopbackOf returns etcd's usual URL on a node, in the IP family of the node's first address.
func loopbackOf(node *corev1.Node) string {
	if all := node.Status.Addresses; len(all) > 0 && strings.Contains(all[0].Address, ":") {
		return "https://[::1]:2379"
	}
	return "https://127.0.0.1:2379"
}

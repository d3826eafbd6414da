package discover

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// findOutsidePods returns the control plane's etcd if no pod runs it. Its clusters are empty if that is not known.
// servers are the API server pods on trusted nodes, and pods contains them.
func findOutsidePods(ctx context.Context, client Client, servers []APIServer, pods []corev1.Pod, nodes nodeSet) Found {
	labelled := labelledNodes(ctx, client)
	if found := findRancher(ctx, client, labelled); len(found.Clusters) > 0 {
		if len(servers) > 0 {
			found.APIServers = servers
		}
		return found
	}
	if slices.ContainsFunc(servers, func(s APIServer) bool { return isTalos(s, nodes) }) {
		return Found{}
	}
	return Found{Clusters: externalClusters(servers, pods, nodes), APIServers: servers}
}

// labelledNodes returns the nodes with a label of the control plane, by name. It returns none if they can't be listed.
func labelledNodes(ctx context.Context, client Client) []corev1.Node {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	labels := []string{etcdLabel, controlPlaneLabel, masterLabel}
	lists := make([][]corev1.Node, len(labels))
	var group errgroup.Group
	for i, label := range labels {
		group.Go(func() error {
			list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: label, ResourceVersion: cached})
			if err == nil {
				lists[i] = list.Items
			}
			return err
		})
	}
	if group.Wait() != nil {
		return nil // notFound says why
	}
	nodes := slices.DeleteFunc(slices.Concat(lists...), func(n corev1.Node) bool { return !isControlPlane(&n) })
	slices.SortFunc(nodes, func(a, b corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
	return slices.CompactFunc(nodes, func(a, b corev1.Node) bool { return a.Name == b.Name })
}

// clientNode returns an element of [Cluster.ClientNodes], without its image and files.
func clientNode(node *corev1.Node) Pod {
	state := nodeState{node: node}
	pod := Pod{
		Namespace: systemNamespace, Node: node.Name, Zone: state.zone(), Architecture: state.architecture(),
		NodeReady: state.isReady(), Ready: state.isReady(), NodeMemory: state.memory(),
	}
	if i := slices.IndexFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP }); i >= 0 {
		pod.HostIP = node.Status.Addresses[i].Address
	}
	return pod
}

// clusterOutsidePods returns a cluster of the control plane, without members.
func clusterOutsidePods(name string, id distro.ID) Cluster {
	return Cluster{Name: name, Namespace: systemNamespace, Distro: string(id), Owner: Owner(distro.System{ID: id}.Owner()), ControlPlane: true}
}

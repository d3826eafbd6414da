package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// groupKey is the same for all pods of a cluster.
type groupKey struct{ namespace, distro, instance, app string }

// groupClusters groups pods into clusters. If the control plane has several clusters, the flags of the API
// servers show which pod belongs to which.
func groupClusters(seen []sighting, servers []APIServer, nodes nodeSet) []Cluster {
	groups, order := map[groupKey][]sighting{}, []groupKey{}
	for _, s := range seen {
		key := groupKey{s.object.Namespace, s.row.id, instanceOf(s.object), s.object.Labels["k8s-app"]}
		if groups[key] == nil {
			order = append(order, key)
		}
		groups[key] = append(groups[key], s)
	}
	var clusters []Cluster
	for _, key := range order {
		clusters = append(clusters, clustersOf(key, groups[key], servers, nodes)...)
	}
	slices.SortStableFunc(clusters, compareClusters)
	return clusters
}

// clustersOf returns the clusters of a group. Usually that is one, but a control plane may have several.
func clustersOf(key groupKey, group []sighting, servers []APIServer, nodes nodeSet) []Cluster {
	row := group[0].row
	if name := row.cluster(group[0].object); name != "" {
		return []Cluster{newCluster(name, group, nodes)}
	}
	if !row.controlPlane {
		return workloadClusters(key, group, nodes)
	}
	var clusters []Cluster
	for name, part := range splitControlPlane(group, servers) {
		clusters = append(clusters, newCluster(name, part, nodes))
	}
	return clusters
}

// workloadClusters returns the cluster of a workload's pods. In a Deployment, each pod is a cluster by
// itself: its pods have no stable names, so they can't be members of one cluster.
func workloadClusters(key groupKey, group []sighting, nodes nodeSet) []Cluster {
	if kind, _ := controllerOf(group[0].object); kind != "Deployment" || len(group) == 1 {
		return []Cluster{newCluster(cmp.Or(key.instance, key.app, group[0].object.Name), group, nodes)}
	}
	clusters := make([]Cluster, len(group))
	for i := range group {
		clusters[i] = newCluster(group[i].object.Name, group[i:i+1], nodes)
	}
	return clusters
}

func newCluster(name string, group []sighting, nodes nodeSet) Cluster {
	row := group[0].row
	objects := make([]*corev1.Pod, len(group))
	pods := make([]Pod, len(group))
	for i, s := range group {
		objects[i], pods[i] = s.object, s.pod
	}
	slices.SortFunc(pods, func(a, b Pod) int { return cmp.Compare(a.Name, b.Name) })
	return Cluster{
		Name: name, Namespace: group[0].object.Namespace, Distro: row.id,
		Owner: row.owner(objects, nodes),
		// kOps also runs an etcd for Cilium.
		ControlPlane: row.controlPlane && name != "cilium",
		Pods:         pods,
	}
}

// splitControlPlane splits the control plane's pods into clusters. The name of a pod's cluster comes from the
// API servers' flags, or else from the peers in the pod's own flags, or else from the pod's name and port.
func splitControlPlane(group []sighting, servers []APIServer) map[string][]sighting {
	known := readStores(servers)
	names := make([]string, len(group))
	for i := range group {
		names[i] = known.nameOf(&group[i].pod)
	}
	nameByPeers(group, names)
	nameTheRest(group, names)

	split := map[string][]sighting{}
	for i, s := range group {
		split[names[i]] = append(split[names[i]], s)
	}
	return split
}

// nameByPeers gives pods without a cluster name the cluster name of their peers, if all peers agree.
func nameByPeers(group []sighting, names []string) {
	for changed := true; changed; {
		changed = false
		for i := range group {
			if names[i] != "" {
				continue
			}
			names[i] = peersName(group, names, i)
			changed = changed || names[i] != ""
		}
	}
}

func peersName(group []sighting, names []string, i int) string {
	agreed := ""
	for j := range group {
		if names[j] == "" || !arePeers(&group[i].pod, &group[j].pod) {
			continue
		}
		if agreed != "" && agreed != names[j] {
			return ""
		}
		agreed = names[j]
	}
	return agreed
}

// arePeers reports whether either pod has the other in its --initial-cluster.
func arePeers(a, b *Pod) bool { return startedWith(a, b) || startedWith(b, a) }

func startedWith(a, b *Pod) bool {
	for entry := range strings.SplitSeq(a.Settings["initial-cluster"].Value, ",") {
		_, url, _ := strings.Cut(entry, "=")
		if url != "" && slices.Contains(b.PeerURLs, url) {
			return true
		}
	}
	return false
}

// nameTheRest gives a cluster name to pods that still have none: "events" if that is in the pod's name,
// "main" for etcd's default port or if all pods use the same port, and otherwise a name with the port.
func nameTheRest(group []sighting, names []string) {
	for i := range group {
		if names[i] == "" && strings.Contains(group[i].pod.Name, "events") {
			names[i] = "events"
		}
	}
	onePort := !slices.ContainsFunc(group, func(s sighting) bool { return s.pod.ClientPort != group[0].pod.ClientPort })
	for i := range group {
		switch port := group[i].pod.ClientPort; {
		case names[i] != "":
		case onePort, port == defaultClientPort:
			names[i] = mainStore
		default:
			names[i] = fmt.Sprintf("etcd-%d", port)
		}
	}
}

// compareClusters sorts the control plane's clusters first, starting with main and events.
func compareClusters(a, b Cluster) int {
	return cmp.Or(
		cmp.Compare(rank(a), rank(b)),
		cmp.Compare(a.Namespace, b.Namespace),
		cmp.Compare(a.Name, b.Name),
	)
}

func rank(c Cluster) int {
	switch {
	case !c.ControlPlane:
		return 3
	case c.Name == mainStore:
		return 0
	case c.Name == "events":
		return 1
	}
	return 2
}

package discover

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// distroRow is a row of the table: everything that we know about one way to run etcd in pods. All funcs are
// set. To write a row, start from generic and replace what differs.
type distroRow struct {
	id string
	// places say where to find its pods without listing all pods.
	places []place
	// controlPlane means that this cluster's own API servers use it.
	controlPlane bool
	// container returns the container that runs etcd, or nil if the row doesn't fit the pod.
	container func(pod *corev1.Pod) *corev1.Container
	// configMap returns the name of the ConfigMap that settings needs, in the pod's namespace,
	// or "".
	configMap func(pod *corev1.Pod, container *corev1.Container) string
	settings  func(p process) Settings
	// serving returns how to connect to etcd with these settings.
	serving func(p process, s Settings) serving
	// exec returns the command line of etcdctl and the container to run it in. argv is nil if
	// there is no etcdctl.
	exec func(p process, s Settings) (argv []string, container string)
	// client returns the files of a client certificate in the container. They are empty if
	// clients need none.
	client func(p process, s Settings) clientFiles
	// nodeFiles returns the files of a client certificate on the node, or nil if unknown.
	nodeFiles func(p process, s Settings) *NodeFiles
	// cluster returns the name of the pod's cluster, or "" if groupClusters has to find it.
	cluster func(pod *corev1.Pod) string
	owner   func(pods []*corev1.Pod, nodes nodeSet) Owner
	// onNode returns the client certificates that its nodes have, the best first. ca is the
	// path of the CA of etcd's certificates.
	onNode func(ca string) []clientFiles
	// secrets returns the Secrets that contain a client certificate for a cluster, the best
	// first.
	secrets func(c Cluster) []secretPlace
}

// place is a namespace and a label selector for listing pods. If one is empty, all pods match.
type place struct {
	namespace string
	selector  string
}

// secretPlace says where in Kubernetes a client certificate is.
type secretPlace struct {
	namespace, secret string
	cert, key         string // keys of its data; by default the usual names
	// caConfigMap or caSecret has the CA of the servers' certificates. If both are empty, the
	// Secret has it.
	caConfigMap, caSecret string
}

// serving describes how to connect to a pod's etcd.
type serving struct {
	clientPort, peerPort, metricsPort int
	tls                               bool
	serverName                        string
}

// distros returns the table. For each pod, the first row that fits is used.
func distros() []distroRow {
	return []distroRow{
		openshift(), kops(), rke2(), kubeadm(),
		hypershift(), druid(), kamaji(), vcluster(), // tenants' control planes
		generic(),
	}
}

// controlPlanePlaces returns the places of all rows without duplicates. They contain this cluster's API
// servers and their etcd. Tenants' control planes are only found if their namespace, or all namespaces, are
// searched.
func controlPlanePlaces(rows []distroRow) []place {
	var places []place
	for _, row := range rows {
		for _, p := range row.places {
			if !slices.Contains(places, p) {
				places = append(places, p)
			}
		}
	}
	return places
}

// recognise returns the row for pod and the container that runs etcd, or nil.
func recognise(rows []distroRow, pod *corev1.Pod) (*distroRow, *corev1.Container) {
	for i := range rows {
		if c := rows[i].container(pod); c != nil {
			return &rows[i], c
		}
	}
	return nil, nil
}

package discover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// Options say where to look.
type Options struct {
	// Namespace limits the search to one namespace, and finds every etcd in it. If it is
	// empty, only the etcd of this cluster's own control plane is found.
	Namespace string
	// All finds every etcd in all namespaces.
	All bool
}

// Found is the result of Find.
type Found struct {
	Clusters   []Cluster   // main first, then events, then the others by namespace and name
	APIServers []APIServer // sorted by node
	Notes      []string    // what could not be read, and why
	// Uncounted has the notes on pods that look like etcd but were not added to a cluster. Each may be
	// a member.
	Uncounted []string `json:",omitempty"`
	// Podless are the control plane's other etcds. It is empty if Options.Namespace is set.
	Podless []Podless `json:",omitempty"`
}

// Cluster is an etcd cluster. Its pods were grouped by their settings and labels, and not by etcd's own
// cluster ID.
type Cluster struct {
	Name         string // "main" or "events" for the control plane's own; otherwise the owner's name
	Namespace    string
	Distro       string // ID of the table's row: "kubeadm", "rke2", "openshift", …, "generic"
	Owner        Owner
	ControlPlane bool // this cluster's own API servers use it
	Pods         []Pod
	// ClientNodes are the control plane nodes from which an etcd without pods can be reached. They are no members: each
	// has only the fields of its node, and Image and NodeFiles.
	ClientNodes []Pod `json:",omitempty"`
}

// Owner is the program that manages an etcd cluster. Commands that change members refer to it.
type Owner struct {
	Kind string // "kubeadm", "RKE2", "cluster-etcd-operator", "etcd-manager", "etcd-druid", "StatefulSet", …
	Name string // of its object, if it has one
	// Managed means that the owner adds, removes or replaces members by itself. It would undo
	// changes made by others, or those changes would do harm.
	Managed bool
	Advice  string // how to change members with the owner, in one sentence; may be empty
	// Upkeep says how the owner defragments and disarms alarms. It is empty if the owner doesn't.
	Upkeep string
	// Restore says how to go back to an earlier state with the owner. It is empty if the owner has no way of its
	// own.
	Restore string
	// Cluster is NAMESPACE/NAME of the Cluster object, if the owner is in a management cluster of Cluster API or Rancher.
	Cluster string `json:",omitempty"`
}

// Pod is a pod that runs etcd. A member that no pod runs has no Name, and no Node unless its host is a control plane
// node. Its Image is one that the node has.
type Pod struct {
	Namespace, Name string
	Container       string // the container that runs etcd
	Image           string `json:"-"` // of that container
	Node            string
	PodIP, HostIP   string
	Zone            string // the node's topology.kubernetes.io/zone, if the node could be read
	Architecture    string `json:"-"` // of the node, such as amd64, if the node could be read
	NodeReady       bool   // also true if the node could not be read
	Ready           bool   // the container is ready
	Restarts        int32
	Started         time.Time // when the running container started; zero if it doesn't run or that is unknown
	LastEnd         time.Time // when the previous container ended; zero if there was none
	LastReason      string    // why the previous container ended, for example "OOMKilled"
	PriorityClass   string
	CPURequest      float64 // in cores; 0 if there is none
	CPULimit        float64 `json:"-"` // the same
	MemoryLimit     int64   // in bytes; 0 if there is none
	NodeMemory      int64   // allocatable bytes of the node; 0 if the node could not be read
	// Liveness is how long etcd may fail to answer before the kubelet restarts it. It is 0 if
	// there is no probe that needs an answer.
	Liveness    time.Duration
	Settings    Settings
	ClientPort  int    // on the pod's localhost
	PeerPort    int    // 0 if unknown
	MetricsPort int    // for plain HTTP on the pod's localhost; 0 if there is none
	TLS         bool   // clients have to use TLS
	ServerName  string // a name in the server's certificate, to verify it through a port-forward
	// Exec is the command line of etcdctl in the container, with flags for the endpoint and
	// the certificates. Append the subcommand. It is nil if the image is known to have no
	// etcdctl.
	Exec []string
	// ExecContainer is the container in which to run Exec. Some distributions have a separate
	// one for it. It is empty if Exec is nil.
	ExecContainer string
	// NodeFiles are the paths of a client certificate on the node. It is nil if they are
	// unknown, or if the node is not known to be a control plane node.
	NodeFiles *NodeFiles
	// PodFiles are the paths of the same files in the container. It is nil if they are not
	// mounted there.
	PodFiles *NodeFiles
	// DataDir is etcd's data directory on the node. It is empty if it is unknown or not on the
	// node's disk.
	DataDir string
	// LogDir is the same for its --wal-dir, if [Pod.LogApart].
	LogDir string `json:",omitempty"`
	// Manifest is the name of a static pod in its manifest. The kubelet appends the node's
	// name to it.
	Manifest string
	// PeerURLs are the initial-advertise-peer-urls. They show which member the pod runs.
	PeerURLs []string
	// ClientURLs are the advertise-client-urls.
	ClientURLs []string
}

// APIServer is a kube-apiserver. Pod is empty on k3s, which runs it in its own process.
type APIServer struct {
	Pod, Node   string
	URL         string // https://<advertise address>:<secure port>
	EtcdServers []string
	// EtcdOverrides has the URLs in --etcd-servers-overrides by resource, for example "/events".
	EtcdOverrides map[string][]string
	EtcdPrefix    string // default "/registry"
	Flags         map[string]string
}

// NotFoundError means that no etcd was found. It says why, and what to do instead.
type NotFoundError struct {
	Reason  string       // for example "this is a managed control plane (EKS): its etcd is not visible"
	Instead command.Text // the next step, in one sentence
	Restore string       // how such a system goes back to an earlier state; may be empty
	Distro  string       // "talos" or "k0s" if Kubernetes shows that it is one of them; else empty
	// Provider is the cloud that manages the control plane and hides its etcd, such as "EKS"; else empty.
	Provider string
	// Hidden means that the cluster is known to keep its database out of a kubeconfig's reach, or to have another one than etcd.
	Hidden bool
	// Unsure means that a later search may find etcd.
	Unsure bool
}

func (e *NotFoundError) Error() string { return fmt.Sprintf("no etcd found: %s", e.Reason) }

// Find looks for etcd in Kubernetes. It returns a *NotFoundError if there is none, and an error that
// wraps Kubernetes' Forbidden if the user may not list the pods.
func Find(ctx context.Context, client Client, options Options) (*Found, error) {
	if options.All {
		options.Namespace = ""
	}
	rows := distros()
	listings, err := listEverywhere(ctx, client, rows, options)
	if err != nil {
		return nil, err
	}
	pods := servingPods(rows, uniquePods(listings))
	nodes, nodesErr := readNodes(ctx, client, nodeNames(pods))
	pods, unproven := nodes.separate(pods)
	candidates := recogniseAll(rows, pods, options)
	servers := readAPIServers(pods)
	configNotes := addConfigMaps(ctx, client, candidates)
	found := &Found{Clusters: groupClusters(describeAll(candidates, nodes), servers, nodes), APIServers: servers}
	var outside Found
	if cmp.Or(options.Namespace, systemNamespace) == systemNamespace && mayList(listings, systemNamespace) &&
		!slices.ContainsFunc(found.Clusters, func(c Cluster) bool { return c.ControlPlane }) {
		outside = findOutsidePods(ctx, client, servers, pods, nodes)
	}
	if len(outside.Clusters) > 0 {
		found.Clusters, found.APIServers = slices.Concat(outside.Clusters, found.Clusters), outside.APIServers
		slices.SortStableFunc(found.Clusters, compareClusters)
	}
	if len(found.Clusters) == 0 {
		return nil, notFound(ctx, client, options, listings, servers, unprovenError(unproven, options, nodesErr))
	}
	if options.Namespace == "" && len(outside.Clusters) == 0 && slices.ContainsFunc(found.Clusters, func(c Cluster) bool { return c.ControlPlane }) {
		found.Podless = podless(found.Clusters, servers)
	}
	if len(outside.Clusters) == 0 { // otherwise the members don't come from pods, so none can be missing for that reason
		found.Uncounted = nodes.unprovenNotes(recogniseAll(rows, unproven, options))
	}
	found.Notes = append(slices.Clip(found.Uncounted),
		slices.Concat(listingNotes(listings, found.Clusters, options), nodeNotes(nodesErr), configNotes, outside.Notes)...)
	return found, nil
}

// listEverywhere lists the pods in the namespaces that options select, and always the control plane's
// pods. So there is a result even if the user may not list all namespaces.
func listEverywhere(ctx context.Context, client Client, rows []distroRow, options Options) ([]listing, error) {
	places := controlPlanePlaces(rows)
	switch {
	case options.All:
		places = append(places, place{})
	case options.Namespace != "":
		places = append(places, place{namespace: options.Namespace})
	}
	return listPods(ctx, client, places)
}

// uniquePods returns the pods of all listings without duplicates, sorted by namespace and name.
func uniquePods(listings []listing) []corev1.Pod {
	var pods []corev1.Pod
	for _, l := range listings {
		pods = append(pods, l.pods...)
	}
	slices.SortStableFunc(pods, func(a, b corev1.Pod) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return slices.CompactFunc(pods, func(a, b corev1.Pod) bool {
		return a.Namespace == b.Namespace && a.Name == b.Name
	})
}

// servingPods returns the pods that run etcd or this cluster's API servers.
func servingPods(rows []distroRow, pods []corev1.Pod) []corev1.Pod {
	return slices.DeleteFunc(pods, func(pod corev1.Pod) bool {
		row, _ := recognise(rows, &pod)
		_, isAPIServer := readAPIServer(&pod)
		return row == nil && !isAPIServer
	})
}

// recogniseAll returns the etcd pods that options select.
func recogniseAll(rows []distroRow, pods []corev1.Pod, options Options) []candidate {
	var seen []candidate
	for i := range pods {
		pod := &pods[i]
		if options.Namespace != "" && pod.Namespace != options.Namespace {
			continue
		}
		if row, container := recognise(rows, pod); row != nil {
			seen = append(seen, candidate{row, newProcess(pod, container)})
		}
	}
	return seen
}

func nodeNames(pods []corev1.Pod) []string {
	names := make([]string, len(pods))
	for i := range pods {
		names[i] = pods[i].Spec.NodeName
	}
	return names
}

func describeAll(candidates []candidate, nodes nodeSet) []sighting {
	seen := make([]sighting, len(candidates))
	for i, c := range candidates {
		seen[i] = describe(c.row, c.process)
		seen[i].addNode(nodes)
	}
	return seen
}

// listingNotes returns notes on places whose pods could not be listed, or only from a cache. It omits
// notes that don't matter: on OpenShift's namespace if another control plane was found, and on the control
// plane if the user asked for one namespace.
func listingNotes(listings []listing, clusters []Cluster, options Options) []string {
	var notes []string
	controlPlane := slices.ContainsFunc(clusters, func(c Cluster) bool { return c.ControlPlane })
	for _, l := range listings {
		switch {
		case options.Namespace != "" && l.namespace != options.Namespace:
		case l.err != nil && l.namespace == "":
			notes = append(notes, "only the control plane's own namespaces were looked at: "+l.err.Error())
		case l.err != nil && (!controlPlane || l.namespace != openshiftNamespace):
			notes = append(notes, "not looked at: "+l.err.Error())
		case l.stale && (l.namespace != openshiftNamespace || len(l.pods) > 0):
			notes = append(notes, "the API server could not read its etcd: pods of "+l.where()+" are as it last knew them")
		}
	}
	slices.Sort(notes)
	return slices.Compact(notes)
}

// Hint implements [hint.Error]. Its way is empty for an error that has come from a node, and is then not printed.
func (e *NotFoundError) Hint() hint.Hint {
	return hint.Cluster.Choose(func(hint.Failure) []command.Text { return []command.Text{e.Instead} })
}

package collect

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/maintain"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// known returns what c and its overview show without another request.
func known(c *connect.Cluster, overview etcd.Overview) *health.Observation {
	f := &health.Observation{
		Overview: overview, Kubernetes: c.Kubernetes != nil, Managed: c.Owner.Managed, Pods: map[string]*discover.Pod{}, System: System(c),
		Kubeadm: c.Distro == "kubeadm" && len(c.Pods) > 0 && c.Pods[0].Manifest == "etcd",
	}
	for i, m := range c.Members {
		// A node knows only its own pod. The rules don't get those of [addStoredSettings], which status lacks.
		if m.Pod != nil && (c.Node == nil || i == 0 && !c.Node.Remote) {
			f.Pods[m.Name] = m.Pod
		}
	}
	if c.Node != nil && !c.Node.Remote {
		f.Node, f.Own = &nodecheck.State{LocalCluster: *c.Node}, c.Members[0].Name
	}
	return f
}

// TuneFlags returns the flags with which tune reaches the nodes of c while etcd is full, or nil if it can't change them.
func TuneFlags(c *connect.Cluster, overview etcd.Overview) []string {
	return health.TuneFlags(known(c, overview))
}

// Observer collects what the access to a cluster shows around an overview of it.
type Observer struct {
	Cluster  *connect.Cluster
	NodeRoot string        // where the node's disk is mounted, with --on-node
	Timeout  time.Duration // for each round of requests
	Deep     bool          // wait for the hashes of large databases
	Evidence bool          // read it also if all is well
	Survey   *Survey       // it may be nil
	// Config is the login for all API servers. If it is nil, only the one that the access leads to is asked.
	Config *rest.Config
}

// Observe never fails: a fact that can't be read has the reason.
func (o Observer) Observe(ctx context.Context, overview etcd.Overview, needs health.Needs) *health.Observation {
	c, f := o.Cluster, known(o.Cluster, overview)
	f.Etcdctl, f.Objects = etcdctlLine(c), health.Unknown[etcd.ObjectSurvey](needsDeep)
	bounded, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	var asked sync.WaitGroup
	survey := cmp.Or(o.Survey, &Survey{})
	if needs&health.NeedsCauses != 0 {
		asked.Go(func() {
			f.Contents = survey.get(overview.At, func() *maintain.Contents { return Contents(ctx, c, overview, o.Timeout) })
		})
		asked.Go(func() { f.Running = learnersRunning(bounded, c, overview) })
		asked.Go(func() { f.Cache = o.cache(bounded, f.Working()) })
		if slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return !m.Healthy && !m.NotAsked }) {
			asked.Go(func() { f.Links = links(bounded, c, overview) })
			asked.Go(func() { f.Ports = o.ports(ctx, overview) })
		} else if o.onLiveNode() && len(f.Members) > 1 {
			asked.Go(func() { f.Links = links(bounded, c, overview) })
		}
		if c.Kubernetes != nil && f.Kubeadm {
			asked.Go(func() { f.Exits = exits(bounded, c, overview) })
			asked.Go(func() { f.ControlPlane = controlPlane(bounded, c) })
		}
	}
	if needs&health.NeedsEveryCache != 0 {
		asked.Go(func() { f.Caches = o.caches(bounded, f.Working()) })
	}
	if needs&(health.NeedsHashes|health.FreshHashes) != 0 && (f.Corrupt() || survey.hashesAreDue(overview.At)) {
		asked.Go(func() {
			f.Hashes = o.hashes(ctx, f, needs&health.FreshHashes != 0)
			survey.hashed(overview.At, f.Hashes)
		})
	}
	f.Flags = runningFlags(bounded, c, overview)
	if f.Node != nil {
		o.readNode(ctx, f, needs)
	} else if c.Transport == connect.Direct {
		o.readEndpoints(ctx, f)
	}
	if working := f.Working(); needs&health.NeedsCauses != 0 && len(working) > 0 && needsFounding(f) {
		f.Founding = health.FactOf(o.founding(ctx, working[0]))
	}
	asked.Wait()
	if f.Ports == nil && lacksLink(f) { // not always, because etcd logs each knock as a warning
		f.Ports = o.ports(ctx, overview)
	}
	return f
}

// readNode adds what the node that this runs on shows.
func (o Observer) readNode(ctx context.Context, f *health.Observation, needs health.Needs) {
	f.Node = nodecheck.Read(ctx, o.NodeRoot, *o.Cluster.Node, o.Timeout)
	o.probeFromNode(ctx, f)
	if needs&health.NeedsCauses == 0 {
		return
	}
	works := slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own && m.Healthy })
	f.Obstacles = append(obstacles(ctx, f, works), o.otherPrefix(ctx, f)...)
	switch {
	case !works:
		f.Node.ReadJournal(ctx, o.NodeRoot, o.Timeout)
		if api := f.Node.APIServer; api != nil && f.Node.Live && len(f.Working()) > 0 && !slices.Contains(api.Servers, f.Node.URL) {
			api.Connect(ctx, o.Timeout)
		}
	case f.Probed == f.Own && f.Node.APIServer != nil:
		readStored(ctx, o.Cluster, f, o.Timeout)
	case f.Node.APIServer != nil && f.Node.Live: // a learner serves no objects
		f.Node.APIServer.Connect(ctx, o.Timeout)
	}
	if at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own }); works && f.Node.Live && f.Node.Run.Member == 0 {
		f.Node.Run.Member = f.Members[at].Status.MemberID // the journal of a member that works is not read
	}
	if f.System.Rancher() && len(f.Working()) == len(f.Members) {
		readStoredNodes(ctx, o.Cluster, f, o.Timeout)
		keepOtherServers(f)
	}
}

// readEndpoints adds what members show that were named by their addresses.
func (o Observer) readEndpoints(ctx context.Context, f *health.Observation) {
	bounded, cancel := context.WithTimeout(ctx, o.Timeout)
	defer cancel()
	f.System = recognise(bounded, o.Cluster, f.Overview, f.Flags)
	o.probeEndpoints(ctx, f)
}

// askEach reads a fact of each wanted member at the same time, and returns them by source.
func askEach[T any](c *connect.Cluster, overview etcd.Overview, wanted func(*connect.Member, etcd.MemberView) bool,
	read func(*connect.Member, etcd.MemberView) (T, error),
) map[string]health.Fact[T] {
	views := slices.DeleteFunc(slices.Clone(overview.Members), func(v etcd.MemberView) bool { return memberOf(c, v) == nil || !wanted(memberOf(c, v), v) })
	all := map[string]health.Fact[T]{}
	for i, fact := range parallel.Map(views, func(v etcd.MemberView) health.Fact[T] { return health.FactOf(read(memberOf(c, v), v)) }) {
		all[views[i].Source] = fact
	}
	return all
}

// memberOf returns the connection to the member in a row, or nil.
func memberOf(c *connect.Cluster, view etcd.MemberView) *connect.Member {
	if at := slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Name == view.Source }); at >= 0 {
		return c.Members[at]
	}
	return nil
}

// runningFlags returns the command lines of the members that answer, and whose pods are not known.
func runningFlags(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]health.Fact[map[string]string] {
	podless := func(m *connect.Member, view etcd.MemberView) bool {
		return m.Pod == nil && m.Client != nil && view.Status != nil
	}
	return askEach(c, overview, podless, func(m *connect.Member, _ etcd.MemberView) (map[string]string, error) {
		page, err := m.Client.Page(ctx, "/debug/vars")
		if err != nil {
			return nil, err
		}
		vars, err := page.Vars()
		return discover.EtcdFlags(vars.Argv), err
	})
}

func learnersRunning(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]health.Fact[time.Duration] {
	learns := func(_ *connect.Member, view etcd.MemberView) bool { return view.Status != nil && view.Status.Learner }
	return askEach(c, overview, learns, func(m *connect.Member, _ etcd.MemberView) (time.Duration, error) {
		metrics, err := m.Metrics(ctx) // nil has no values
		if started, ok := metrics.Value("process_start_time_seconds"); ok {
			return metrics.Since(time.Unix(int64(started), 0)), nil
		}
		if m.Pod != nil && !m.Pod.Started.IsZero() {
			return overview.At.Sub(m.Pod.Started), nil
		}
		return 0, cmp.Or(err, errors.New("its metrics don't say when it started"))
	})
}

// exits reads the logs of the pods that don't answer, on nodes that do. A kubelet that uses its own node's API server can't
// report once etcd is down there, so its pod stays ready and its Node doesn't. Only its refusal then shows that it answers.
func exits(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]health.Fact[*nodecheck.Exit] {
	ended := func(m *connect.Member, view etcd.MemberView) bool {
		if m.Pod == nil || view.Status != nil {
			return false
		}
		return m.Pod.NodeReady && !m.Pod.Ready || tunnel.NodeRefused(view.Err)
	}
	return askEach(c, overview, ended, func(m *connect.Member, _ etcd.MemberView) (*nodecheck.Exit, error) {
		read := func(previous bool) (*nodecheck.Exit, error) {
			log, err := logOf(ctx, c.Kubernetes.Client, m.Pod.Namespace, m.Pod.Name, corev1.PodLogOptions{Container: m.Pod.Container, Previous: previous})
			if apierrors.IsNotFound(err) { // only its mirror pod is left
				return nil, nil
			}
			return nodecheck.ReadLog(strings.NewReader(log)), err
		}
		exit, err := read(false)
		if exit == nil && overview.At.Sub(m.Pod.LastEnd) < 6*time.Minute { // this run may not have failed yet
			return read(true)
		}
		return exit, err
	})
}

// logOf returns the end of a pod's log.
func logOf(ctx context.Context, client connect.Client, namespace, pod string, options corev1.PodLogOptions) (string, error) {
	options.TailLines = new(int64(500))
	stream, err := client.CoreV1().Pods(namespace).GetLogs(pod, &options).Stream(ctx)
	if err != nil {
		return "", err
	}
	defer stream.Close() //nolint:errcheck // it was only read
	text, err := io.ReadAll(io.LimitReader(stream, nodecheck.LogBytes))
	return string(text), err
}

// refusedByEtcd matches gRPC's line about a failed handshake in an API server's log.
var refusedByEtcd = regexp.MustCompile(`createTransport failed.*?((?:tls|x509): [^"\\]+)`)

// readControlNodes reads from the API server's cache. Without the right to list nodes, it gets those that run etcd or an API server.
func readControlNodes(ctx context.Context, c *connect.Cluster) ([]health.ControlNode, error) {
	for _, label := range discover.RoleLabels() {
		nodes, err := c.Kubernetes.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: label, ResourceVersion: "0"})
		if apierrors.IsForbidden(err) {
			return getControlNodes(ctx, c)
		}
		if err != nil {
			return nil, err
		}
		if all := controlNodes(nodes.Items); all != nil {
			return all, nil
		}
	}
	return nil, nil
}

func getControlNodes(ctx context.Context, c *connect.Cluster) ([]health.ControlNode, error) {
	var names []string
	for _, pod := range c.Pods {
		names = append(names, pod.Node)
	}
	for _, server := range c.Kubernetes.APIServers {
		names = append(names, server.Node)
	}
	slices.Sort(names)
	var nodes []corev1.Node
	for _, name := range slices.Compact(names) {
		node, err := c.Kubernetes.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{ResourceVersion: "0"})
		if err == nil {
			nodes = append(nodes, *node)
		} else if !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return controlNodes(nodes), nil
}

// controlPlane returns the control plane's nodes, with what the pods of their API servers show.
func controlPlane(ctx context.Context, c *connect.Cluster) health.Fact[[]health.ControlNode] {
	all, err := readControlNodes(ctx, c)
	if err != nil {
		return health.Unknown[[]health.ControlNode](WhyNot("nodes", err))
	}
	client := c.Kubernetes.Client
	pods, err := client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "component=kube-apiserver", ResourceVersion: "0"})
	if err != nil { // they show which nodes need no member
		return health.Unknown[[]health.ControlNode](WhyNot("pods", err))
	}
	for _, pod := range pods.Items {
		at := slices.IndexFunc(all, func(n health.ControlNode) bool { return n.Name == pod.Spec.NodeName })
		if at < 0 {
			continue
		}
		all[at].Client = usesOthers(pod, all[at])
		if !slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return !s.Ready }) {
			continue
		}
		log, err := logOf(ctx, client, pod.Namespace, pod.Name, corev1.PodLogOptions{})
		all[at].Refused = health.FactOf("", err)
		if match := refusedByEtcd.FindStringSubmatch(log); match != nil {
			all[at].Refused = health.Known(match[1])
		}
	}
	return health.Known(all)
}

// usesOthers reports whether the --etcd-servers of an API server name no etcd on its own node.
func usesOthers(pod corev1.Pod, n health.ControlNode) bool {
	own := func(server string) bool {
		u, err := url.Parse(server)
		if err != nil || u.Hostname() == "" || strings.Contains(server, "$") {
			return true
		}
		host := u.Hostname()
		return net.ParseIP(host).IsLoopback() || slices.Contains([]string{"localhost", n.Name, n.Address, pod.Status.HostIP}, host) ||
			strings.HasPrefix(host, n.Name+".")
	}
	for _, container := range pod.Spec.Containers {
		if servers := command.ParseFlags(slices.Concat(container.Command, container.Args)).List("etcd-servers"); servers != nil {
			return !slices.ContainsFunc(servers, own)
		}
	}
	return false
}

// decode reads a stored object, and reports whether it could.
func decode[T corev1.Node | corev1.Pod | corev1.Namespace | corev1.ConfigMap](value []byte, into *T) bool {
	object, err := registry.Decode(value)
	return err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, into) == nil
}

// mostNodes is how many Nodes are read from etcd to find those of the control plane.
const mostNodes = 500

// readStored adds whether this node's API server can connect, and the control plane's Nodes as its member has them.
func readStored(ctx context.Context, c *connect.Cluster, f *health.Observation, timeout time.Duration) {
	if f.Node.Live {
		f.Node.APIServer.Connect(ctx, timeout)
	}
	if f.Kubeadm { // the members of others follow no nodes
		readStoredNodes(ctx, c, f, timeout)
	}
}

// keepOtherServers keeps a server of k3s or RKE2 without a member only if it runs an etcd, as all others do after a
// --cluster-reset of this one. A server without an etcd may have been set up so.
func keepOtherServers(f *health.Observation) {
	outsiders := f.Outsiders()
	f.ControlPlane.Value = slices.DeleteFunc(f.ControlPlane.Value, func(n health.ControlNode) bool { return !n.RunsEtcd && slices.Contains(outsiders, n) })
	if at := slices.IndexFunc(outsiders, func(n health.ControlNode) bool { return n.Late }); at >= 0 {
		f.ControlPlane.Reason = cmp.Or(f.ControlPlane.Reason, outsiders[at].Name+" did not answer in time on etcd's port")
	}
}

// readStoredNodes adds the control plane's Nodes as this node's member has them, and whether those without a member run an etcd.
func readStoredNodes(ctx context.Context, c *connect.Cluster, f *health.Observation, timeout time.Duration) {
	own, prefix := c.Members[0], cmp.Or(f.Node.Prefix(), "/registry")
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var nodes []corev1.Node
	keep := func(kv etcd.KeyValue) bool {
		var node corev1.Node
		if discover.RoleMentioned(kv.Value) && decode(kv.Value, &node) && !slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == node.Name }) {
			nodes = append(nodes, node)
		}
		return true
	}
	err := own.Client.Scan(ctx, prefix+"/minions/", 50, mostNodes, keep)
	for _, m := range f.Members { // one past that limit must not look deleted
		if err == nil && !m.Healthy {
			err = own.Client.Scan(ctx, prefix+"/minions/"+m.Name, 1, 1, keep)
		}
	}
	f.ControlPlane = health.FactOf(controlNodes(nodes), err)
	outsiders := f.Outsiders()
	f.ControlPlane.Value = parallel.Map(f.ControlPlane.Value, func(n health.ControlNode) health.ControlNode {
		if !slices.Contains(outsiders, n) {
			return n
		}
		var pod corev1.Pod
		stored, _, err := own.Client.ValueAt(ctx, prefix+"/pods/kube-system/kube-apiserver-"+n.Name, 0)
		n.Client = err == nil && stored != nil && decode(stored, &pod) && usesOthers(pod, n)
		if n.Client || n.Address == "" || !f.Node.Live || listsHost(f.Members, n.Address) {
			return n
		}
		n = askEtcdPort(ctx, n, c.Pods[0].ClientPort)
		if n.RunsEtcd {
			n.Version = versionAt(ctx, own.Client.TLSConfig(), net.JoinHostPort(n.Address, strconv.Itoa(c.Pods[0].ClientPort)))
		}
		return n
	})
}

// versionAt returns the version of the etcd at an address, or "" if it doesn't answer with this cluster's certificates.
func versionAt(ctx context.Context, config *tls.Config, address string) string {
	client, err := etcd.Open(etcd.Endpoint{Name: address, URL: "https://" + address}, etcd.Options{TLS: config})
	if err != nil {
		return ""
	}
	defer client.Close() //nolint:errcheck // it was only asked
	status, err := client.Status(ctx)
	if err != nil {
		return ""
	}
	return status.Version
}

// listsHost reports whether a member has a peer URL on a host. A stale Node may have that address too.
func listsHost(members []etcd.MemberView, host string) bool {
	return slices.ContainsFunc(members, func(m etcd.MemberView) bool {
		return m.Member != nil && slices.ContainsFunc(m.Member.PeerURLs, func(peer string) bool { return distro.Machine{URL: peer}.Address() == host })
	})
}

// askEtcdPort returns n with RunsEtcd or Late.
func askEtcdPort(ctx context.Context, n health.ControlNode, port int) health.ControlNode {
	reach := knock(ctx, net.JoinHostPort(n.Address, strconv.Itoa(port))).Reach
	n.RunsEtcd, n.Late = reach == health.PortOpen, reach == health.PortDropped
	return n
}

func controlNodes(nodes []corev1.Node) (all []health.ControlNode) {
	for _, node := range discover.HasControlPlaneRole(nodes) {
		all = append(all, controlNode(node))
	}
	return all
}

func controlNode(node corev1.Node) health.ControlNode {
	n := health.ControlNode{Name: node.Name}
	for _, a := range node.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			n.Address = cmp.Or(n.Address, a.Address)
		}
	}
	return n
}

// etcdctlLine returns a command line that runs etcdctl: the node's own if it has one, or else that in a pod.
func etcdctlLine(c *connect.Cluster) []string {
	at := slices.IndexFunc(c.Pods, func(pod discover.Pod) bool { return pod.Exec != nil && (pod.Ready || c.Node != nil) })
	if at < 0 && c.Node != nil && len(c.Node.Certificates) > 0 && System(c).Podless() {
		own := c.Node.Certificates[0]
		return []string{"etcdctl", "--endpoints", c.Node.URL, "--cacert", own.CA, "--cert", own.Cert, "--key", own.Key}
	}
	if at < 0 {
		return []string{"etcdctl"}
	}
	pod := c.Pods[at]
	inPod := append([]string{"exec", "-n", pod.Namespace, pod.Name, "--"}, pod.Exec...)
	if c.Node == nil {
		return append([]string{"kubectl"}, inPod...)
	}
	if _, err := exec.LookPath("etcdctl"); err != nil || len(c.Node.Certificates) == 0 {
		return append([]string{"kubectl", "--kubeconfig", adminConfig(c)}, inPod...)
	}
	files := c.Node.Certificates[0]
	return []string{"etcdctl", "--endpoints", c.Node.URL, "--cacert", files.CA, "--cert", files.Cert, "--key", files.Key}
}

// adminConfig returns the administrator's kubeconfig on the node that this runs on.
func adminConfig(c *connect.Cluster) string {
	if System(c).Rancher() {
		return cmp.Or(c.Node.Kubeconfig, System(c).Kubeconfig())
	}
	return "/etc/kubernetes/admin.conf"
}

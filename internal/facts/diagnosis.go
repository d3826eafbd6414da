package facts

import (
	"cmp"
	"context"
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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/argv"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/internal/base/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/internal/diagnosis"
	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/fullness"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodestate"
	"github.com/kubectl-etcd/kubectl-etcd/internal/node/role"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// known returns what c and its overview show without another request.
func known(c *connect.Cluster, overview etcd.Overview) diagnosis.Facts {
	f := diagnosis.Facts{
		Overview: overview, Kubernetes: c.Kubernetes != nil, Managed: c.Owner.Managed, Pods: map[string]*discover.Pod{}, System: System(c),
		Kubeadm: c.Distro == "kubeadm" && len(c.Pods) > 0 && c.Pods[0].Manifest == "etcd",
	}
	for _, m := range c.Members {
		if m.Pod != nil {
			f.Pods[m.Name] = m.Pod
		}
	}
	if c.Node != nil && !c.Node.Remote {
		f.Node, f.Own = &nodestate.State{LocalCluster: *c.Node}, c.Members[0].Name
	}
	return f
}

// TuneFlags returns the flags with which tune reaches the nodes of c while etcd is full, or nil if it can't change them.
func TuneFlags(c *connect.Cluster, overview etcd.Overview) []string {
	return known(c, overview).TuneFlags()
}

// Diagnosis collects what the access to c shows around an overview of it. root is where a node's disk is. What can't be
// read in time is left out.
func Diagnosis(ctx context.Context, c *connect.Cluster, overview etcd.Overview, survey *Survey, root string, timeout time.Duration) diagnosis.Facts {
	f := known(c, overview)
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var asked sync.WaitGroup
	asked.Go(func() {
		f.Contents = survey.get(overview.At, func() *fullness.Contents { return Contents(ctx, c, overview, timeout) })
	})
	asked.Go(func() { f.Running = learnersRunning(bounded, c, overview) })
	asked.Go(func() { f.Flags = runningFlags(bounded, c, overview) })
	if c.Kubernetes != nil && f.Kubeadm {
		asked.Go(func() { f.Exits = exits(bounded, c, overview) })
		asked.Go(func() { f.ControlPlane = controlPlane(bounded, c.Kubernetes.Client) })
	}
	asked.Wait()
	if c.Transport == connect.Direct {
		bounded, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		f.System = recognise(bounded, c, overview, f.Flags)
	}
	if f.Node != nil {
		f.Node = nodestate.Read(ctx, root, *c.Node, timeout)
		if !slices.ContainsFunc(f.Members, func(m etcd.MemberView) bool { return m.Source == f.Own && m.Healthy }) {
			f.Node.ReadJournal(ctx, root, timeout)
		}
		readStored(ctx, c, &f, timeout)
	} else if c.Transport == connect.Direct {
		f.Empty = stackedAndEmpty(ctx, c, f, timeout)
	}
	f.Etcdctl = etcdctlLine(c)
	return f
}

// memberOf returns the connection to the member in a row, or nil.
func memberOf(c *connect.Cluster, view etcd.MemberView) *connect.Member {
	if at := slices.IndexFunc(c.Members, func(m *connect.Member) bool { return m.Name == view.Source }); at >= 0 {
		return c.Members[at]
	}
	return nil
}

// runningFlags returns the command lines of the members that answer, and whose pods are not known.
func runningFlags(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]map[string]string {
	all := map[string]map[string]string{}
	for i, flags := range parallel.Map(overview.Members, func(view etcd.MemberView) map[string]string {
		m := memberOf(c, view)
		if m == nil || m.Pod != nil || m.Client == nil || view.Status == nil {
			return nil
		}
		page, _ := m.Client.Page(ctx, "/debug/vars") // Vars refuses what is no answer
		vars, err := page.Vars()
		if err != nil || len(vars.Argv) == 0 {
			return nil
		}
		return discover.EtcdFlags(vars.Argv)
	}) {
		all[overview.Members[i].Source] = flags
	}
	return all
}

// stackedAndEmpty reports whether etcd has no namespace, although it has the flags of kubeadm's etcd on a control plane node.
func stackedAndEmpty(ctx context.Context, c *connect.Cluster, f diagnosis.Facts, timeout time.Duration) bool {
	at := slices.IndexFunc(f.Members, func(m etcd.MemberView) bool {
		return m.Healthy && m.Leads() && isStacked(f.Flags[m.Source])
	})
	if at < 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	client := memberOf(c, f.Members[at]).Client
	return lacks(ctx, client, "/registry/namespaces/") && lacks(ctx, client, keyPrefix(ctx, c, client)+"/namespaces/")
}

// isStacked reports whether a member has the flags of kubeadm's etcd, with IPv4 or IPv6.
func isStacked(flags map[string]string) bool {
	urls := flags["listen-client-urls"] + ","
	return flags["cert-file"] == "/etc/kubernetes/pki/etcd/server.crt" && (strings.Contains(urls, "//127.0.0.1:2379,") || strings.Contains(urls, "//[::1]:2379,"))
}

// lacks reports whether etcd is seen to have no key with a prefix.
func lacks(ctx context.Context, client *etcd.Client, prefix string) bool {
	found := false
	return client.Scan(ctx, prefix, 1, 1, func(etcd.KeyValue) bool { found = true; return false }) == nil && !found
}

func learnersRunning(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]time.Duration {
	running := map[string]time.Duration{}
	for _, view := range overview.Members {
		m := memberOf(c, view)
		if m == nil || view.Status == nil || !view.Status.Learner {
			continue
		}
		metrics, _ := m.Metrics(ctx) // nil has no values
		if started, ok := metrics.Value("process_start_time_seconds"); ok {
			running[m.Name] = metrics.Since(time.Unix(int64(started), 0))
		} else if m.Pod != nil && !m.Pod.Started.IsZero() {
			running[m.Name] = overview.At.Sub(m.Pod.Started)
		}
	}
	return running
}

// exits reads the logs of the pods that don't answer, on nodes that do.
func exits(ctx context.Context, c *connect.Cluster, overview etcd.Overview) map[string]*nodestate.Exit {
	found := map[string]*nodestate.Exit{}
	for _, view := range overview.Members {
		m := memberOf(c, view)
		if m == nil || m.Pod == nil || view.Status != nil || !m.Pod.NodeReady || m.Pod.Ready {
			continue
		}
		client := c.Kubernetes.Client
		found[m.Name] = nodestate.ReadLog(strings.NewReader(logOf(ctx, client, m.Pod.Namespace, m.Pod.Name, corev1.PodLogOptions{Container: m.Pod.Container})))
		if found[m.Name] == nil && overview.At.Sub(m.Pod.LastEnd) < 6*time.Minute { // this run may not have failed yet
			found[m.Name] = nodestate.ReadLog(strings.NewReader(logOf(ctx, client, m.Pod.Namespace, m.Pod.Name, corev1.PodLogOptions{Container: m.Pod.Container, Previous: true})))
		}
	}
	return found
}

// logOf returns the end of a pod's log, or as much as it can read.
func logOf(ctx context.Context, client connect.Client, namespace, pod string, options corev1.PodLogOptions) string {
	options.TailLines = new(int64(500))
	stream, err := client.CoreV1().Pods(namespace).GetLogs(pod, &options).Stream(ctx)
	if err != nil {
		return ""
	}
	defer stream.Close() //nolint:errcheck // it was only read
	text, _ := io.ReadAll(io.LimitReader(stream, nodestate.LogBytes))
	return string(text)
}

// refusedByEtcd matches gRPC's line about a failed handshake in an API server's log.
var refusedByEtcd = regexp.MustCompile(`createTransport failed.*?((?:tls|x509): [^"\\]+)`)

// controlPlane returns the control plane's nodes, from the API server's cache.
func controlPlane(ctx context.Context, client connect.Client) (all []diagnosis.ControlNode) {
	for _, label := range role.Labels() {
		nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: label, ResourceVersion: "0"})
		if err != nil {
			return nil
		}
		if all = controlNodes(nodes.Items); all != nil {
			break
		}
	}
	pods, err := client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "component=kube-apiserver", ResourceVersion: "0"})
	if err != nil {
		return all
	}
	for _, pod := range pods.Items {
		at := slices.IndexFunc(all, func(n diagnosis.ControlNode) bool { return n.Name == pod.Spec.NodeName })
		if at < 0 {
			continue
		}
		if all[at].Client = usesOthers(pod, all[at]); !slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return !s.Ready }) {
			continue
		}
		if match := refusedByEtcd.FindStringSubmatch(logOf(ctx, client, pod.Namespace, pod.Name, corev1.PodLogOptions{})); match != nil {
			all[at].Refused = match[1]
		}
	}
	return all
}

// usesOthers reports whether the --etcd-servers of an API server name no etcd on its own node.
func usesOthers(pod corev1.Pod, n diagnosis.ControlNode) bool {
	own := func(server string) bool {
		u, err := url.Parse(server)
		if err != nil || u.Hostname() == "" || strings.Contains(server, "$") {
			return true
		}
		host := u.Hostname()
		return net.ParseIP(host).IsLoopback() || slices.Contains([]string{"localhost", n.Name, n.Address, pod.Status.HostIP}, host) || strings.HasPrefix(host, n.Name+".")
	}
	for _, container := range pod.Spec.Containers {
		if servers := argv.Parse(slices.Concat(container.Command, container.Args)).List("etcd-servers"); servers != nil {
			return !slices.ContainsFunc(servers, own)
		}
	}
	return false
}

// decode reads a stored object, and reports whether it could.
func decode[T corev1.Node | corev1.Pod | corev1.Namespace](value []byte, into *T) bool {
	object, err := registry.Decode(value)
	return err == nil && runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, into) == nil
}

// mostNodes is how many Nodes are read from etcd to find those of the control plane.
const mostNodes = 500

// startedAnew reports whether etcd has started empty on a node whose cluster existed at founded. Within seconds, the API
// servers and kubelets write their own objects into such an etcd, but nobody writes those of kubeadm again.
func startedAnew(ctx context.Context, client *etcd.Client, prefix string, founded, now time.Time) bool {
	if founded.After(now) {
		return false
	}
	if lacks(ctx, client, prefix+"/namespaces/") {
		return true
	}
	var system corev1.Namespace
	stored, _, err := client.ValueAt(ctx, prefix+"/namespaces/"+metav1.NamespaceSystem, 0)
	if founded.IsZero() || err != nil || !decode(stored, &system) || system.CreationTimestamp.Unix() < founded.Unix() {
		return false
	}
	return lacks(ctx, client, prefix+"/configmaps/kube-system/kubeadm-config") && lacks(ctx, client, prefix+"/clusterrolebindings/kubeadm:")
}

// readStored adds whether a member that works is empty. If this node's does, it adds whether the API server can connect, and
// the control plane's Nodes.
func readStored(ctx context.Context, c *connect.Cluster, f *diagnosis.Facts, timeout time.Duration) {
	own, api := c.Members[0], f.Node.APIServer
	working := slices.DeleteFunc(slices.Clone(f.Members), func(m etcd.MemberView) bool { return !m.Healthy || m.Status.Learner })
	k3s := System(c).ID == distro.K3s && !f.Node.Founded.IsZero() // at its first start, etcd is empty for a while
	if !k3s && (api == nil || !f.Kubeadm && !System(c).Plain()) || len(working) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	asked := memberOf(c, working[max(0, slices.IndexFunc(working, func(m etcd.MemberView) bool { return m.Source == own.Name }))])
	// Another node's member is judged only if this node is sure to have had a cluster.
	f.Empty = (asked == own || !f.Node.Founded.IsZero()) && startedAnew(ctx, asked.Client, f.Node.Prefix(), f.Node.Founded, f.At)
	if asked != own || api == nil {
		return
	}
	if f.Node.Live {
		api.Connect(ctx, timeout)
	}
	if !f.Kubeadm { // its members follow no nodes
		return
	}
	var nodes []corev1.Node
	err := own.Client.Scan(ctx, api.Prefix+"/minions/", 50, mostNodes, func(kv etcd.KeyValue) bool {
		var node corev1.Node
		if role.Mentioned(kv.Value) && decode(kv.Value, &node) {
			nodes = append(nodes, node)
		}
		return true
	})
	f.ControlPlane = append(f.ControlPlane, controlNodes(nodes)...)
	if err != nil {
		for i := range f.ControlPlane {
			f.ControlPlane[i].Late = ctx.Err() != nil
		}
		return
	}
	outsiders := f.Outsiders()
	f.ControlPlane = parallel.Map(f.ControlPlane, func(n diagnosis.ControlNode) diagnosis.ControlNode {
		if !slices.Contains(outsiders, n) {
			return n
		}
		var pod corev1.Pod
		stored, _, err := own.Client.ValueAt(ctx, api.Prefix+"/pods/kube-system/kube-apiserver-"+n.Name, 0)
		if n.Client = err == nil && stored != nil && decode(stored, &pod) && usesOthers(pod, n); n.Client || n.Address == "" || !f.Node.Live {
			return n
		}
		return askEtcdPort(ctx, n, c.Pods[0].ClientPort)
	})
}

// askEtcdPort returns n with RunsEtcd or Late. It waits only briefly, because such a node is often switched off.
func askEtcdPort(ctx context.Context, n diagnosis.ControlNode, port int) diagnosis.ControlNode {
	dialer := net.Dialer{Timeout: deadline.Scale(ctx, time.Second)}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(n.Address, strconv.Itoa(port)))
	if err != nil {
		failed, ok := errors.AsType[net.Error](err)
		n.Late = ok && failed.Timeout()
		return n
	}
	_ = conn.Close() // nothing was sent
	n.RunsEtcd = true
	return n
}

func controlNodes(nodes []corev1.Node) (all []diagnosis.ControlNode) {
	for _, node := range role.ControlPlane(nodes) {
		all = append(all, controlNode(node))
	}
	return all
}

func controlNode(node corev1.Node) diagnosis.ControlNode {
	n := diagnosis.ControlNode{Name: node.Name}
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

package sweep

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// UID is that of the namespace kube-system in a new [World].
const UID = "11111111-1111-1111-1111-111111111111"

const agentPod = "agent-a"

// World is what is true before a command runs: a kubeadm cluster, a bucket, and a folder of files. Each member of etcd is
// on a node of the same name.
//
// In command lines, objects and manifests, these words stand for the places of one run: {etcd} is the URL of member a,
// {store} is the bucket's location, and {dir} the folder. {dir}/node is the disk of node a.
// A command line may also have {kube}, {direct} and {node}, which are the flags for the three ways to etcd, and
// {folder}, which is {store} as a folder.
type World struct {
	T    *testing.T
	Etcd *etcdtest.Cluster
	// Served is the world whose objects the API server shows. At first it is this one.
	Served *World
	// Report is the agent's answer.
	Report agent.Report
	// Metrics is the members' page. Their own would count the work of all etcds in the process.
	Metrics string
	// Dir and Bucket are folders. Each run gets a copy of both.
	Dir, Bucket string

	sweep   *Sweep
	etcdctl string // the program in the pods, or ""
}

func (s *Sweep) newWorld(t *testing.T, members int) *World {
	calm := func(config *embed.Config) { config.TickMs, config.ElectionMs = 250, 10000 } // a busy machine causes no election
	w := &World{
		T: t, Etcd: etcdtest.Start(t, members, etcdtest.Options{Plain: true, Configure: calm}), Dir: t.TempDir(), Bucket: s.newBucket(t), sweep: s,
		Metrics: "etcd_server_has_leader 1\netcd_server_quota_backend_bytes 2147483648\n",
	}
	w.Served = w
	w.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: UID}})
	w.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceDefault, UID: "default"}})
	for _, m := range w.Etcd.Members {
		w.AddMember(m)
	}
	return w
}

func (s *Sweep) newBucket(t *testing.T) string {
	dir := filepath.Join(s.store.Dir, strings.ToLower(rand.Text()))
	must(t, os.Mkdir(dir, 0o700))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// Other starts another cluster, with the same UID.
func (w *World) Other() *World { return w.sweep.newWorld(w.T, 1) }

// AddMember adds the node and the static pods of a member.
func (w *World) AddMember(m *etcdtest.Member) {
	_, closedPort, _ := strings.Cut(etcdtest.FreeAddr(w.T), ":")
	w.Put(Node(m.Name))
	for _, pod := range []*corev1.Pod{
		staticPod(m.Name, "kube-apiserver", "--etcd-servers="+m.ClientURL, "--advertise-address=127.0.0.1", "--secure-port="+closedPort),
		etcdPod(m, m.ClientURL),
	} {
		w.Put(pod)
		if m.Name == "a" {
			pod.Name = pod.Spec.Containers[0].Name
			w.Write("node/etc/kubernetes/manifests/"+pod.Name+".yaml", []byte(strings.ReplaceAll(apiserver.Encode(pod), m.ClientURL, "{etcd}")))
		}
	}
}

func etcdPod(m *etcdtest.Member, url string, flags ...string) *corev1.Pod {
	const pki = "/etc/kubernetes/pki/etcd/"
	return staticPod(m.Name, append([]string{
		"etcd", "--name=" + m.Name, "--data-dir=/var/lib/etcd", "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
		"--initial-advertise-peer-urls=" + m.PeerURL, "--initial-cluster=" + m.Name + "=" + m.PeerURL,
		"--trusted-ca-file=" + pki + "ca.crt", "--cert-file=" + pki + "server.crt", "--key-file=" + pki + "server.key",
	}, flags...)...)
}

// Node returns a control plane node that is ready.
func Node(name string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"node-role.kubernetes.io/control-plane": ""}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func staticPod(node string, command ...string) *corev1.Pod {
	container := corev1.Container{Name: command[0], Image: command[0], Command: command}
	var volumes []corev1.Volume
	for _, dir := range []string{"/etc/kubernetes/pki/etcd", "/var/lib/etcd"} {
		container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: dir[1:4], MountPath: dir})
		volumes = append(volumes, corev1.Volume{Name: dir[1:4], VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: dir}}})
	}
	return running(command[0]+"-"+node, node, corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{
			Labels:      map[string]string{"component": command[0], "tier": "control-plane"},
			Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "hash"},
		},
		Spec: corev1.PodSpec{Containers: []corev1.Container{container}, Volumes: volumes},
	})
}

func running(name, node string, template corev1.PodTemplateSpec) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec, Status: corev1.PodStatus{
		Phase: corev1.PodRunning, PodIP: "127.0.0.1", Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		ContainerStatuses: []corev1.ContainerStatus{
			{Name: template.Spec.Containers[0].Name, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}},
		},
	}}
	pod.Namespace, pod.Name, pod.Spec.NodeName, pod.Spec.HostNetwork = metav1.NamespaceSystem, name, node, true
	return pod
}

func (w *World) server() *etcdserver.EtcdServer { return w.Etcd.Members[0].Server.Server }

// Put stores an object. A DaemonSet gets the pod agent-a.
func (w *World) Put(o Object) { must(w.T, put(w.T.Context(), w.server(), o)) }

func put(ctx context.Context, etcd *etcdserver.EtcdServer, o Object) error {
	value := apiserver.Encode(o)
	resource, _ := meta.UnsafeGuessKindToResource(o.GetObjectKind().GroupVersionKind())
	_, err := etcd.Put(ctx, &pb.PutRequest{Key: []byte(keyOf(resource.Resource, o.GetNamespace(), o.GetName())), Value: []byte(value)})
	if set, ok := o.(*appsv1.DaemonSet); ok && err == nil {
		return put(ctx, etcd, running(agentPod, "a", set.Spec.Template))
	}
	return err
}

// Delete deletes the keys that begin with /registry/ and prefix.
func (w *World) Delete(prefix string) {
	key := "/registry/" + prefix
	_, err := w.server().DeleteRange(w.T.Context(), &pb.DeleteRangeRequest{Key: []byte(key), RangeEnd: []byte(key + "~")})
	must(w.T, err)
}

// Write writes a file below Dir.
func (w *World) Write(name string, content []byte) {
	file := filepath.Join(w.Dir, name)
	must(w.T, os.MkdirAll(filepath.Dir(file), 0o700))
	must(w.T, os.WriteFile(file, content, 0o600))
}

// Run runs a command that prepares the world, and returns its output. It must succeed, unless ctx ends it.
func (w *World) Run(ctx context.Context, line string) string {
	words, stop := w.serve(&gate{seen: map[request]int{}}, w.Dir, w.Bucket)
	defer stop()
	code, output := w.sweep.Program(ctx, strings.Fields(words.Replace(line)), true)
	if code != 0 && ctx.Err() == nil {
		w.T.Errorf("%s: exit code %d\n%s", line, code, output)
	}
	return output
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

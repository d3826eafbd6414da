//go:build slow

package tuning

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// world is three members with TLS, in kubeadm's pods.
type world struct {
	t          *testing.T
	programs   string // the folder of etcd and etcdctl
	kubeconfig string
	members    []*exec.Cmd
	pods       []corev1.Pod
	nodes      corev1.NodeList
	agents     atomic.Bool // whether the agents' pods are listed
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, programs string, rtt time.Duration) *world {
	dir, ca := t.TempDir(), certs.NewAuthority("etcd")
	w, pair := &world{t: t, programs: programs}, ca.Issue(certs.Leaf{CommonName: "etcd"})
	for name, content := range map[string][]byte{"ca.crt": ca.CertPEM, "server.crt": pair.CertPEM, "server.key": pair.KeyPEM} {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	var peers, initial, ready []string
	for i := range 3 {
		peers = append(peers, etcdtest.FreeAddr(t))
		// In this spelling, the program doesn't take the address for one that other nodes can't reach.
		initial = append(initial, fmt.Sprintf("node%d=https://LocalHost:%d", i, delayed(t, peers[i], rtt)))
	}
	for i, member := range initial {
		name, peer, _ := strings.Cut(member, "=")
		metrics := "http://" + etcdtest.FreeAddr(t)
		client := "https://" + etcdtest.FreeAddr(t)
		ready = append(ready, metrics+"/health")
		argv := []string{
			"etcd", "--name=" + name, "--data-dir=" + t.TempDir(), "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
			"--listen-peer-urls=https://" + peers[i], "--initial-advertise-peer-urls=" + peer, "--initial-cluster=" + strings.Join(initial, ","),
			"--listen-metrics-urls=" + metrics, "--client-cert-auth=true", "--log-level=error",
		}
		for _, side := range []string{"--", "--peer-"} {
			argv = append(argv, side+"trusted-ca-file="+dir+"/ca.crt", side+"cert-file="+dir+"/server.crt", side+"key-file="+dir+"/server.key")
		}
		w.members = append(w.members, exec.Command(filepath.Join(programs, "etcd"), argv[1:]...))
		w.addNode(name, client, dir, argv)
	}
	var started []*process.Process
	for _, m := range w.members {
		started = append(started, process.Start(t, m))
	}
	for i, p := range started {
		must(t, p.Until(t.Context(), func(ctx context.Context) error { return process.Answers(ctx, ready[i]) }))
	}
	w.kubeconfig = apiserver.Kubeconfig(t, "c", w.api().Start(t))
	return w
}

func (w *world) addNode(name, client, certificates string, argv []string) {
	pod := corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "kube-system", Name: "etcd-" + name, Labels: map[string]string{"component": "etcd", "tier": "control-plane"},
			Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "hash"},
		},
		Spec: corev1.PodSpec{
			NodeName: name, HostNetwork: true,
			Containers: []corev1.Container{{Name: "etcd", Image: "etcd", Command: argv, VolumeMounts: []corev1.VolumeMount{{Name: "c", MountPath: certificates}}}},
			Volumes:    []corev1.Volume{{Name: "c", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/etc/kubernetes/pki/etcd"}}}},
		},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "127.0.0.1"},
	}
	agent := pod
	agent.Name, agent.Annotations, agent.Labels = "agent-"+name, nil, map[string]string{"app.kubernetes.io/name": "kubectl-etcd-agent"}
	agent.Spec.Containers = []corev1.Container{{Name: "agent", Args: []string{"--key", "/not-for-the-relay"}}}
	server := pod
	server.Name, server.Labels = "kube-apiserver-"+name, map[string]string{"component": "kube-apiserver", "tier": "control-plane"}
	server.Spec.Containers = []corev1.Container{{Name: "kube-apiserver", Command: []string{"kube-apiserver", "--etcd-servers=" + client}}}
	w.pods = append(w.pods, pod, agent, server)
	w.nodes.Items = append(w.nodes.Items, corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"node-role.kubernetes.io/control-plane": ""}},
		Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	})
}

func (w *world) api() *apiserver.Server {
	api := apiserver.New()
	api.Read, api.NoWebSocket = w.read, true
	api.Handle("POST /api/v1/namespaces/{namespace}/pods", func(http.ResponseWriter, *http.Request) { w.t.Error("a pod was created") })
	api.ReviewAccess(func(*authorizationv1.ResourceAttributes) bool { return true })
	api.ForwardPorts(apiserver.Loopback)
	api.Handle(apiserver.Pod+"/exec", w.exec)
	return api
}

func (w *world) read(_ context.Context, q apiserver.Query) (found []string, revision int64, err error) {
	for _, pod := range w.pods {
		exists := w.agents.Load() || !strings.HasPrefix(pod.Name, "agent")
		if exists && q == (apiserver.Query{Resource: "pods", Namespace: pod.Namespace}) {
			found = append(found, apiserver.Encode(&pod))
		}
	}
	for _, node := range w.nodes.Items {
		if q.Resource == "nodes" && (q.Name == "" || q.Name == node.Name) {
			found = append(found, apiserver.Encode(&node))
		}
	}
	return found, 0, nil
}

// exec runs the real etcdctl in etcd's pod, and the program in an agent's.
func (w *world) exec(out http.ResponseWriter, r *http.Request) {
	argv := r.URL.Query()["command"]
	apiserver.Exec(out, r, func(_ context.Context, _ io.Reader, stdout, stderr io.Writer) int {
		if argv[0] != "etcdctl" {
			cmd.Main(w.t.Context(), argv[1:], genericiooptions.IOStreams{Out: stdout, ErrOut: stderr})
			return 0
		}
		etcdctl := exec.CommandContext(w.t.Context(), filepath.Join(w.programs, "etcdctl"), argv[1:]...)
		etcdctl.Stdout, etcdctl.Stderr = stdout, stderr
		if etcdctl.Run() != nil {
			return 1
		}
		return 0
	})
}

// delayed returns a port that leads to target, a round trip away.
func delayed(t *testing.T, target string, rtt time.Duration) int {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer near.Close()
				time.Sleep(rtt) // TCP's handshake
				if far, err := net.Dial("tcp", target); err == nil {
					go carry(far, near, rtt/2)
					carry(near, far, rtt/2)
				}
			}()
		}
	}()
	return listener.Addr().(*net.TCPAddr).Port
}

func carry(to, from net.Conn, delay time.Duration) {
	defer to.Close()
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 1024)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 32<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			packets <- packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data) // the other direction ends the connection
	}
}

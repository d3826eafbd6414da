//go:build slow

package tuning

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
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
	w, pair := &world{t: t, programs: programs, kubeconfig: dir + "/kubeconfig"}, ca.Issue(certs.Leaf{CommonName: "etcd"})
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
	server := httptest.NewServer(w.api())
	t.Cleanup(server.Close)
	must(t, os.WriteFile(w.kubeconfig, fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"contexts": [{"name": "c", "context": {"cluster": "c"}}], "clusters": [{"name": "c", "cluster": {"server": %q}}]}`, server.URL), 0o600))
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

func (w *world) api() http.Handler {
	const pods = "/api/v1/namespaces/{namespace}/pods"
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+pods, func(out http.ResponseWriter, r *http.Request) {
		var list corev1.PodList
		selector, err := labels.Parse(r.FormValue("labelSelector"))
		for _, pod := range w.pods {
			exists := w.agents.Load() || !strings.HasPrefix(pod.Name, "agent")
			if err == nil && exists && pod.Namespace == r.PathValue("namespace") && selector.Matches(labels.Set(pod.Labels)) {
				list.Items = append(list.Items, pod)
			}
		}
		_ = json.NewEncoder(out).Encode(list)
	})
	for _, list := range []string{"/api/v1/{resource}", "/api/v1/namespaces/{namespace}/{resource}"} {
		mux.HandleFunc("GET "+list, func(out http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(out, "{}") })
	}
	mux.HandleFunc("POST "+pods, func(http.ResponseWriter, *http.Request) { w.t.Error("a pod was created") })
	mux.HandleFunc("GET /api/v1/nodes", func(out http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(out).Encode(w.nodes) })
	for _, node := range w.nodes.Items {
		mux.HandleFunc("GET /api/v1/nodes/"+node.Name, func(out http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(out).Encode(node) })
	}
	mux.HandleFunc("/apis/authorization.k8s.io/", func(out http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(out, `{"status": {"allowed": true}}`)
	})
	mux.Handle(pods+"/{name}/portforward", clitest.ForwardPorts(func(port int) int { return port }))
	mux.HandleFunc(pods+"/{name}/exec", w.exec)
	return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		out.Header().Set("Content-Type", "application/json")
		mux.ServeHTTP(out, r)
	})
}

// exec runs the real etcdctl in etcd's pod, and the program in an agent's.
func (w *world) exec(out http.ResponseWriter, r *http.Request) {
	if _, err := httpstream.Handshake(r, out, []string{"v4.channel.k8s.io"}); err != nil {
		return
	}
	opened, streams := make(chan httpstream.Stream, 4), map[string]httpstream.Stream{}
	conn := spdy.NewResponseUpgrader().UpgradeResponse(out, r, func(s httpstream.Stream, replied <-chan struct{}) error {
		go func() { <-replied; opened <- s }()
		return nil
	})
	if conn == nil {
		return
	}
	defer conn.Close()
	for streams["error"] == nil || streams["stdout"] == nil || streams["stderr"] == nil {
		s := <-opened
		streams[s.Headers().Get(corev1.StreamType)] = s
	}
	status, argv := `{"status": "Success"}`, r.URL.Query()["command"]
	etcdctl := exec.CommandContext(w.t.Context(), filepath.Join(w.programs, "etcdctl"), argv[1:]...)
	etcdctl.Stdout, etcdctl.Stderr = streams["stdout"], streams["stderr"]
	if argv[0] != "etcdctl" {
		cmd.Main(w.t.Context(), argv[1:], genericiooptions.IOStreams{Out: streams["stdout"], ErrOut: streams["stderr"]})
	} else if etcdctl.Run() != nil {
		status = `{"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": [{"reason": "ExitCode", "message": "1"}]}}`
	}
	_, _ = io.WriteString(streams["error"], status)
	for _, s := range streams {
		_ = s.Close()
	}
	<-conn.CloseChan()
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

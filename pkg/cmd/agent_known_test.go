package cmd

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// status, health and defrag agree on whether the agent's backup works.
func TestCommandsKnowTheAgent(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	var report atomic.Pointer[agent.Report]
	reporter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(report.Load()) }))
	defer reporter.Close()
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Members[0]
	etcd := runningPod("etcd-node0", map[string]string{"component": "etcd", "tier": "control-plane"}, corev1.PodSpec{Containers: []corev1.Container{{
		Name: "etcd", Image: "registry.k8s.io/etcd:3.6.4-0",
		Command: []string{"etcd", "--name=" + member.Name, "--listen-client-urls=" + member.ClientURL, "--advertise-client-urls=" + member.ClientURL,
			"--initial-advertise-peer-urls=" + member.PeerURL, "--initial-cluster=" + member.Name + "=" + member.PeerURL},
	}}})
	etcd.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	reach := servePods(t, etcd, agentPod(reporter.Listener.Addr().(*net.TCPAddr).Port))

	for _, test := range []struct {
		age                    time.Duration
		status, health, defrag string
	}{
		{5 * time.Second, "backup: up to 5s ago in s3://bucket/etcd", "ok", ""},
		{time.Minute, "backup: late", "warning", "no recent backup is known: the agent's backup is late"},
		{3 * time.Hour, "backup: late", "critical", "no recent backup is known: the agent's backup is late"},
	} {
		report.Store(&agent.Report{Pod: "agent-0", Node: "node0", Archive: "s3://bucket/etcd", Name: "prod/main", Writes: true, Ready: true, Stored: &agent.Stored{Revision: 1, Age: test.age}})
		if _, out, errOut := upkeep(t.Context(), "status", reach); !strings.Contains(out, test.status) ||
			strings.Contains(out, "Fix for the backup: ") != (test.health != "ok") {
			t.Errorf("status, %s: %s%s", test.age, out, errOut)
		}
		if _, out, errOut := upkeep(t.Context(), "health --check H57 --sample 0 -o wide", reach); !strings.Contains(out, test.health+": H57") {
			t.Errorf("health, %s: %s%s", test.age, out, errOut)
		}
		_, out, errOut := upkeep(t.Context(), "defrag --dry-run --overrule outage", reach)
		if !strings.Contains(out, "plan: defragment") || !strings.Contains(out, test.defrag) || test.defrag == "" && strings.Contains(out, "backup") {
			t.Errorf("defrag, %s: %s%s", test.age, out, errOut)
		}
	}
}

func agentPod(port int) corev1.Pod {
	template := agent.DaemonSet(agent.Options{Namespace: "kube-system", Name: "agent", Image: "image", Port: port,
		Args: []string{"--archive-etcd", "main", "--store-node-files=true"}}).Spec.Template
	return runningPod("agent-0", template.Labels, template.Spec)
}

func runningPod(name string, labels map[string]string, spec corev1.PodSpec) corev1.Pod {
	spec.NodeName, spec.HostNetwork = "node0", true
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: name, Labels: labels}, Spec: spec,
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, PodIP: "127.0.0.1", Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			ContainerStatuses: []corev1.ContainerStatus{{Name: spec.Containers[0].Name, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}},
		},
	}
}

// servePods starts an API server that lists pods and forwards their ports to loopback. It returns the flag that points to it.
func servePods(t *testing.T, pods ...corev1.Pod) []string {
	api := apiserver.New(`{apiVersion: v1, kind: Node, metadata: {name: node0, labels: {node-role.kubernetes.io/control-plane: ""}}}`)
	for _, pod := range pods {
		api.Add(apiserver.Encode(&pod))
	}
	api.ForwardPorts(apiserver.Loopback)
	return []string{"--server", api.Start(t), "--cache-dir", t.TempDir()}
}

// Only a fault in the node files degrades the backup, and status doesn't fail even then.
func TestCommandsKnowTheNodeFiles(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	var report atomic.Pointer[agent.Report]
	reporter := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(report.Load()) }))
	defer reporter.Close()
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Members[0]
	etcd := runningPod("etcd-node0", map[string]string{"component": "etcd", "tier": "control-plane"}, corev1.PodSpec{Containers: []corev1.Container{{
		Name: "etcd", Command: []string{"etcd", "--name=" + member.Name, "--listen-client-urls=" + member.ClientURL},
	}}})
	etcd.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
	for _, test := range []struct {
		arg                 string
		files               *agent.FilesReport
		status, health, fix string
		exit                int // of agent status
	}{
		{"--every=30m", nil, "rebuild: not from this backup: it lacks", "warning", "agent install --store-node-files", 0},
		{"--store-node-files=false", nil, "rebuild: not from this backup: it is set", "info", "", 0},
		{"--no-encryption", nil, "rebuild: not from this backup: it is set", "info", "", 0},
		{"--store-node-files=true", &agent.FilesReport{Waiting: "it is starting"}, "rebuild: not known", "ok", "", 0},
		{"--store-node-files=true", &agent.FilesReport{Age: new(time.Hour), Current: true}, "rebuild: keys and manifests are stored for node0", "ok", "", 0},
		{"--store-node-files=true", &agent.FilesReport{Age: new(time.Hour), Current: true, ExternalCA: true}, "rebuild: not from this backup alone", "info", "", 0},
		{"--store-node-files=true", &agent.FilesReport{Problem: "/etc/enc/a is missing", Unmounted: &agent.FileMount{Path: "/etc/enc"}}, "/etc/enc/a",
			"critical", "--node-files-folder /etc/enc", 3},
	} {
		pod := agentPod(reporter.Listener.Addr().(*net.TCPAddr).Port)
		args := pod.Spec.Containers[0].Args
		args[len(args)-1] = test.arg
		reach := servePods(t, etcd, pod)
		report.Store(&agent.Report{Pod: "agent-0", Node: "node0", Name: "prod/main", Writes: true, Ready: true, Stored: &agent.Stored{Revision: 1}, NodeFiles: test.files})
		if code, out, errOut := upkeep(t.Context(), "status -o wide", reach); code != 0 || !strings.Contains(out, test.status) {
			t.Errorf("status, %+v: exit code %d: %s%s", test, code, out, errOut)
		}
		if _, out, errOut := upkeep(t.Context(), "health --check H57 --sample 0 -o wide", reach); !strings.Contains(out, test.health+": H57") ||
			!strings.Contains(out, test.fix) {
			t.Errorf("health, %+v: %s%s", test, out, errOut)
		}
		if code, out, errOut := upkeep(t.Context(), "agent status", reach); code != test.exit || !strings.Contains(out, test.fix) {
			t.Errorf("agent status, %+v: exit code %d: %s%s", test, code, out, errOut)
		}
	}
}

//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// TestStaticPodsOfAWorker does what root on a worker node can do with its kubelet's credentials:
// publish static pods that claim to be etcd and an API server. Kubernetes allows that, but not
// the label of a control plane node, and so their claim is never trusted.
func TestStaticPodsOfAWorker(t *testing.T) {
	t.Cleanup(func() {
		kubectl(t, "delete", "node", "worker7", "--ignore-not-found")
		// DaemonSet pods too: a later test wants to see no pod come or go.
		kubectl(t, "delete", "pods", "-A", "--field-selector", "spec.nodeName=worker7", "--force", "--grace-period=0")
	})
	node := &corev1.Node{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Node"}, ObjectMeta: metav1.ObjectMeta{Name: "worker7"}}
	if _, err := asWorker(node, "create", "-f", "-"); err != nil {
		t.Fatal(err)
	}
	if out, err := asWorker(nil, "label", "node", "worker7", "node-role.kubernetes.io/control-plane="); err == nil || !strings.Contains(err.Error(), "not allowed to modify labels") {
		t.Errorf("the worker labeled its own node: %s, %v", out, err)
	}
	showStaticPod(t, "etcd-node0", "a-etcd-worker7")
	showStaticPod(t, "kube-apiserver-node0", "a-kube-apiserver-worker7")

	const note = "pod kube-system/a-etcd-worker7 is not counted as etcd"
	for _, flags := range [][]string{nil, certFlags(), {"--helper"}} {
		got := run(t, append([]string{"status", "-o", "json"}, flags...)...)
		got.wantExit(t, 0)
		got.wantStdout(t, note)
		var list statusList
		got.decode(t, &list)
		var pods []string
		for _, m := range list.Items[0].Members {
			pods = append(pods, m.Pod)
		}
		if slices.Sort(pods); len(list.Items) != 1 || !slices.Equal(pods, []string{"etcd-node0", "etcd-node1", "etcd-node2"}) {
			t.Errorf("status %v shows the members %v", flags, pods)
		}
	}
	got := runWithCerts(t, "backup", "-f", filepath.Join(t.TempDir(), "s.db"), "-o", "json")
	got.wantExit(t, 0)
	if strings.Contains(got.stdout+got.stderr, "worker7 gave no snapshot") || strings.Contains(got.stdout, "warnings") {
		t.Errorf("the backup asked the worker, or has warnings: %s%s", got.stdout, got.stderr)
	}
}

// showStaticPod makes a copy of a control plane node's pod as the mirror of a static pod of worker7.
func showStaticPod(t *testing.T, from, name string) {
	t.Helper()
	var pod corev1.Pod
	if err := json.Unmarshal([]byte(kubectl(t, "get", "pod", "-n", "kube-system", from, "-o", "json")), &pod); err != nil {
		t.Fatal(err)
	}
	uid := kubectl(t, "get", "node", "worker7", "-o", "jsonpath={.metadata.uid}")
	status := pod.Status
	pod.ObjectMeta = metav1.ObjectMeta{
		Namespace: pod.Namespace, Name: name, Labels: pod.Labels, Annotations: map[string]string{corev1.MirrorPodAnnotationKey: ""},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "worker7", UID: types.UID(uid), Controller: new(true)}},
	}
	pod.Spec.NodeName = "worker7"
	pod.Status = corev1.PodStatus{}
	made, err := asWorker(&pod, "create", "-f", "-", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(made), &pod); err != nil {
		t.Fatal(err)
	}
	pod.Status = status
	pod.Status.HostIP, pod.Status.PodIP = "10.66.0.7", "10.66.0.7"
	pod.Status.HostIPs, pod.Status.PodIPs = []corev1.HostIP{{IP: "10.66.0.7"}}, []corev1.PodIP{{IP: "10.66.0.7"}}
	if _, err := asWorker(&pod, "replace", "--raw", "/api/v1/namespaces/kube-system/pods/"+name+"/status", "-f", "-"); err != nil {
		t.Fatal(err)
	}
}

// asWorker runs kubectl as worker7's kubelet, with object on its standard input.
func asWorker(object any, args ...string) (string, error) {
	text, err := json.Marshal(object)
	if err != nil {
		return "", err
	}
	c := exec.Command("kubectl", append([]string{"--kubeconfig", shared.Kubeconfig(), "--as=system:node:worker7", "--as-group=system:nodes"}, args...)...)
	c.Stdin = strings.NewReader(string(text))
	out, err := c.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("kubectl %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

package facts

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/internal/diagnosis"
)

func TestUsesOthers(t *testing.T) {
	for servers, want := range map[string]bool{
		"https://127.0.0.1:2379":                      false,
		"https://[::1]:2379":                          false,
		"https://10.0.0.1:2379,https://10.0.0.4:2379": false,
		"https://node3.example:2379":                  false,
		"https://$(HOST_IP):2379":                     false,
		"https://10.0.0.1:2379,https://10.0.0.2:2379": true,
		"https://etcd.example:2379":                   true,
	} {
		pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Command: []string{"kube-apiserver", "--etcd-servers=" + servers}}}}}
		if got := usesOthers(pod, diagnosis.ControlNode{Name: "node3", Address: "10.0.0.4"}); got != want {
			t.Errorf("%s: got %t, want %t", servers, got, want)
		}
	}
}

package relay

import (
	"net/http"
	"path"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// A kubelet that has just started, or lost its API server, fails to create a container, and then succeeds.
func TestAPodIsAwaitedWhileItsKubeletTriesAgain(t *testing.T) {
	needs.Time(t, "it waits between tries")
	for _, reason := range []string{"CreateContainerConfigError", "CreateContainerError", "ErrImagePull"} {
		k, reads := startKube(t, nil), 0
		k.fate = func(pod *corev1.Pod) bool {
			pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
			return false
		}
		k.refuse = func(r *http.Request) int {
			k.mu.Lock()
			defer k.mu.Unlock()
			if name := path.Base(r.URL.Path); strings.HasPrefix(name, ShellName) {
				reads++
				if reads == 2 {
					k.pods[name].Status = corev1.PodStatus{Phase: corev1.PodRunning}
				}
			}
			return 0
		}
		shell := &Shell{Client: k.client(t), Namespace: "kube-system", Node: "node0", Image: "busybox"}
		if _, err := shell.start(t.Context()); err != nil {
			t.Errorf("%s: %v", reason, err)
		}
	}
}

package facts

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/internal/diagnosis"
	"github.com/kubectl-etcd/kubectl-etcd/internal/etcd/fullness"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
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

func TestSurveyIsNotRepeatedAtOnce(t *testing.T) {
	var survey Survey
	measured := 0
	for second := int64(0); second < 120; second += 2 {
		survey.get(time.Unix(second, 0), func() *fullness.Contents { measured++; return &fullness.Contents{} })
	}
	if measured != 2 {
		t.Errorf("the keys were read %d times in two minutes, want 2", measured)
	}
}

func TestTuneIsOnlyForKubeadm(t *testing.T) {
	for distro, want := range map[string]string{"kubeadm": "--on-node", "rke2": ""} {
		found := discover.Cluster{Name: "main", Distro: distro, Pods: []discover.Pod{{Manifest: "etcd"}}}
		c := &connect.Cluster{Cluster: found, Node: &discover.LocalCluster{Cluster: found}, Members: []*connect.Member{{}}}
		if got := strings.Join(TuneFlags(c, etcd.Overview{}), " "); got != want {
			t.Errorf("%s: got %q, want %q", distro, got, want)
		}
	}
}

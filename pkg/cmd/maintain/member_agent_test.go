package maintain

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestOnlyACopiedAgentNeedsAStepOnANewMachine(t *testing.T) {
	for program, want := range map[string]string{"": "", "/var/lib/kubectl-etcd/0123456789abcdef/kubectl-etcd": "kubectl etcd agent install"} {
		options := agent.Options{Namespace: "kube-system", Name: "agent", Image: "image", Program: program, Args: []string{"--archive-etcd", "main"}}
		template := agent.DaemonSet(options).Spec.Template
		template.Namespace, template.Name = "kube-system", "agent-1"
		client := fake.NewClientset(&corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec})
		c := &connect.Cluster{Cluster: discover.Cluster{Name: "main"}, Kubernetes: &connect.Kubernetes{Client: client}}
		if _, got, _ := strings.Cut(agentStep(t.Context(), c).String(), ": "); got != want {
			t.Errorf("with the program %q: %q, want %q", program, got, want)
		}
	}
	if got := agentStep(t.Context(), &connect.Cluster{}).String(); !strings.HasSuffix(got, "agent status") {
		t.Errorf("without Kubernetes: %q", got)
	}
}

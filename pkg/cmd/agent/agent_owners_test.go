package agent

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestGitOpsOwnsItsAgent(t *testing.T) {
	for _, test := range []struct {
		meta metav1.ObjectMeta
		tool string
	}{
		{metav1.ObjectMeta{Annotations: map[string]string{"argocd.argoproj.io/tracking-id": "backup:apps/DaemonSet:a/b"}}, "Argo CD"},
		{metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "argocd-controller"}}}, "Argo CD"},
		{metav1.ObjectMeta{Labels: map[string]string{"helm.toolkit.fluxcd.io/name": "backup"}}, "Flux"},
		{metav1.ObjectMeta{ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl-client-side-apply"}}}, ""},
	} {
		installed := agent.Installed{DaemonSet: &appsv1.DaemonSet{ObjectMeta: test.meta}}
		_, err := (&agentOptions{}).respectGitOps(installed)
		if (err == nil) != (test.tool == "") || err != nil && !strings.HasPrefix(err.Error(), test.tool) {
			t.Errorf("%v: %v", test.meta, err)
		}
		if warnings, err := (&agentOptions{force: true}).respectGitOps(installed); err != nil || (warnings == nil) != (test.tool == "") {
			t.Errorf("%v, with --overrule owner: %q, %v", test.meta, warnings, err)
		}
	}
}

func TestNodesThatAreReplaced(t *testing.T) {
	for name, test := range map[string]struct {
		pods                  agent.Options
		stay, force, upgraded bool
		refused               bool
		warnings              int
	}{
		"an image":                     {pods: agent.Options{Image: "x"}},
		"a copy":                       {refused: true},
		"a copy with --overrule owner": {force: true, warnings: 1},
		"a copy after an upgrade":      {upgraded: true, warnings: 1},
		"a folder":                     {pods: agent.Options{Image: "x", Folder: "/mnt"}, warnings: 1},
		"nodes that stay":              {pods: agent.Options{Node: "a"}, stay: true},
	} {
		o, site := &installOptions{agentOptions: agentOptions{force: test.force}}, &agentSite{}
		site.nodes.Replaced = !test.stay
		if test.upgraded {
			site.installed.DaemonSet = agent.DaemonSet(agent.Options{Program: "/copy"})
		}
		if err := o.respectClusterAPI(site, test.pods); (err != nil) != test.refused || len(site.warnings) != test.warnings {
			t.Errorf("%s: %q, %v", name, site.warnings, err)
		}
	}
}

func TestManifestFindsTheMember(t *testing.T) {
	for cluster, want := range map[string]string{"kubeadm": "https://127.0.0.1:2379", "kubeadm-ipv6": "https://[::1]:2379", "rke2": "https://localhost:2379"} {
		s, out, errOut := clitest.NewSession(nil)
		const line = "agent manifest --image x --archive s3://bucket/etcd --archive-name prod --no-encryption --sign=false"
		args := append(strings.Fields(line), clitest.APIServer(t, cluster)...)
		if code := s.Execute(t.Context(), cli.NewRoot(s, NewAgentCommand(s)), args); code != cli.ExitOK || !strings.Contains(out.String(), "- "+want+"\n") {
			t.Errorf("%s: exit code %d\n%s%s", cluster, code, out, errOut)
		}
	}
}

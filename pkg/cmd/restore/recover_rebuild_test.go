package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// Each of these ends before a machine is asked.
func TestRebuildUsage(t *testing.T) {
	junk := filepath.Join(t.TempDir(), "junk")
	if err := os.WriteFile(junk, []byte("no tar file"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		line string
		code int
		says string
	}{
		{"--ssh a --node-name b", cli.ExitUsage, "only with --rebuild"},
		{"--rebuild --latest", cli.ExitUsage, "--ssh USER@NODE"},
		{"--rebuild --latest --ssh a,b", cli.ExitUsage, "exactly one machine"},
		{"--rebuild --latest --ssh a --lost b", cli.ExitUsage, "all old members count as lost"},
		{"--rebuild --latest --ssh a --node-address b", cli.ExitUsage, "--node-address NODE-IP"},
		{"--rebuild --ssh a", cli.ExitUsage, "--from-file FILE --node-files FILE"},
		{"--rebuild --ssh a --identity " + junk, cli.ExitUsage, "--latest"},
		{"--rebuild --ssh a " + junk, cli.ExitUsage, "--node-files FILE"},
		{"--rebuild --ssh a " + junk + " --node-files " + junk, cli.ExitGivenUp, "nothing was changed: read " + junk},
	} {
		if code, _, stderr := upkeep(t.Context(), "recover "+test.line, nil); code != test.code || !strings.Contains(stderr, test.says) {
			t.Errorf("%s: exit code %d\n%s", test.line, code, stderr)
		}
	}
}

func TestRebuildViews(t *testing.T) {
	plan := rebuild.Plan{
		Node: "new", Address: "10.0.0.4", Interface: "eth0", APIServer: "10.0.0.4:6443", Version: "v1.37.2",
		NodeFiles: rebuild.FilesOrigin{Node: "node0", Time: clitest.Noon}, Endpoint: rebuild.Endpoint{Address: "api.test:6443", Configured: true},
		OldNodes: []string{"node0", "node1"}, Files: []string{"/etc/kubernetes/pki/ca.crt", "/srv/enc.yaml"}, JoinFiles: []string{"/srv/enc.yaml"},
		StaticPods: []string{"kube-vip.yaml"}, EncryptsByHand: true, KubeletFlags: []string{"--node-ip=10.0.0.4"},
	}
	single := rebuild.Plan{Node: "new", Address: "10.0.0.4", Interface: "eth0", Endpoint: rebuild.Endpoint{Address: "10.0.0.1:6443", OldAddress: "10.0.0.1"}}
	virtual := plan
	virtual.Endpoint = rebuild.Endpoint{Address: "10.0.0.9:8443", Configured: true, Virtual: "10.0.0.9", HeldBy: "kube-vip.yaml"}
	gap := recover.AgentGap{Problem: "the agents' program is missing", Fix: "install them again", Install: []string{"s3://bucket"}}
	clitest.Golden(t, "rebuild.txt", drawRestore(t, func(s *render.Screen) {
		viewRebuildPlan(s, &plan, func() {})
		for _, result := range []*rebuild.Result{
			{Plan: plan, Tested: true, Proof: &recover.Proof{Node: "new", Silent: []string{"node0", "worker"}, Agents: []recover.AgentGap{gap}}},
			{Plan: single, Tested: true, Proof: &recover.Proof{Problems: []string{"a test pod was not scheduled"}}},
			{Plan: single, Reached: true, Proof: &recover.Proof{Silent: []string{"worker"}}},
		} {
			s.Line()
			viewRebuilt(s, result, nil)
		}
		viewRebuildPlan(s, &virtual, func() {})
		viewRebuilt(s, &rebuild.Result{Plan: virtual, Proof: &recover.Proof{}}, nil)
	}))
}

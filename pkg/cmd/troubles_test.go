package cmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestMemberChangesSuggestTheRightEtcd(t *testing.T) {
	t.Parallel()
	for name, wantsMain := range map[string]bool{"node1": true, "etcd2-events": false} {
		code, _, stderr := upkeep(t.Context(), "member replace "+name, clitest.APIServer(t, "kubeadm-events"))
		if code != cli.ExitUsage || !strings.Contains(stderr, "--etcd events") || strings.Contains(stderr, "--etcd main") != wantsMain {
			t.Errorf("%s: code %d\n%s", name, code, stderr)
		}
	}
}

package agent

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

// A manifest has the flags of backup, but the checks of backup don't apply to it.
func TestManifestIsNoBackup(t *testing.T) {
	for _, test := range []struct {
		flags, kind string
		env         map[string]string
		warnings    int // of a single private key
	}{
		{"--defrag", "CronJob", map[string]string{cli.ArchiveEnv: "/mnt/backups"}, 0},
		{"--sign=false --archive /mnt/backups --archive-name prod --recipient " + newIdentity(t).Recipient().String(), "DaemonSet", nil, 1},
	} {
		s, out, errOut := clitest.NewSession(test.env)
		args := append(strings.Fields("agent manifest --image x "+test.flags), clitest.APIServer(t, "kubeadm")...)
		code := s.Execute(t.Context(), cli.NewRoot(s, NewAgentCommand(s)), args)
		if code != cli.ExitOK || !strings.Contains(out.String(), "kind: "+test.kind) || strings.Count(errOut.String(), "this one private key") != test.warnings {
			t.Errorf("%s: exit code %d\n%s", test.flags, code, errOut)
		}
	}
}

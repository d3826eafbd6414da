package maintain

import (
	"os"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
)

func TestCompactUntilANumberThatMayBeAnAge(t *testing.T) {
	c := etcdtest.Start(t, 1, etcdtest.Options{Plain: true})
	client := c.Open(0).Raw()
	for range 160 {
		etcdtest.Put(t, client, "/app/x", "1")
	}
	for _, test := range []struct {
		flag, says string
		code       int
	}{
		{"--until=30", "30 has no unit", cli.ExitUsage},
		{"--until=rev:30", "to revision 30", cli.ExitOK},
		{"--until=rev:30", "to revision 30", cli.ExitOK},
		{"--until=155", "to revision 155", cli.ExitOK},
	} {
		s, out, errOut := clitest.NewSession(nil)
		args := []string{"compact", test.flag, "--dry-run", "--endpoints", c.Members[0].ClientURL, "--kubeconfig", os.DevNull}
		code := s.Execute(t.Context(), cli.NewRoot(s, NewCompactCommand(s)), args)
		if all := out.String() + errOut.String(); code != test.code || !strings.Contains(all, test.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", test.flag, code, test.code, test.says, all)
		}
	}
}

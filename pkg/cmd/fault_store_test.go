//go:build unix

package cmd

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

func TestPrivateCA(t *testing.T) {
	(&s3.Server{AccessKey: "test", SecretKey: "test"}).Login(t)
	endpoint, ca := s3.ListenTLS(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<ListBucketResult></ListBucketResult>")
	})
	for _, test := range []struct {
		flag, variable string
		want           []string
	}{
		{"", "", []string{"unknown authority", "--store-ca FILE"}},
		{ca.File, "", []string{"there is no archive", "--store-ca " + ca.File}},
		{"", ca.File, []string{"there is no archive"}},
		{os.DevNull, "", []string{"contains no certificate"}},
	} {
		for _, name := range []string{"backups", "verify"} {
			s, _, errOut := clitest.NewSession(map[string]string{cli.CAFileEnv: test.variable})
			args := []string{name, "--archive", endpoint + "/bucket"}
			if test.flag != "" {
				args = append(args, "--store-ca", test.flag)
			}
			code := s.Execute(t.Context(), newRootCommand(s), args)
			for _, want := range test.want {
				if code != cli.ExitError || !strings.Contains(errOut.String(), want) {
					t.Errorf("%q: exit code %d, want %q in:\n%s", args, code, want, errOut)
				}
			}
		}
	}
}

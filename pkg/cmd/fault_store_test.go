//go:build unix

package cmd

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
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
		{"", "", []string{"unknown authority", "--ca-file FILE"}},
		{ca.File, "", []string{"there is no archive", "--ca-file " + ca.File}},
		{"", ca.File, []string{"there is no archive"}},
		{os.DevNull, "", []string{"contains no certificate"}},
	} {
		for _, name := range []string{"backups", "verify"} {
			s, _, errOut := testSession(map[string]string{caFileEnv: test.variable})
			args := []string{name, "--archive", endpoint + "/bucket"}
			if test.flag != "" {
				args = append(args, "--ca-file", test.flag)
			}
			code := s.execute(t.Context(), newRootCommand(s), args)
			for _, want := range test.want {
				if code != exitError || !strings.Contains(errOut.String(), want) {
					t.Errorf("%q: exit code %d, want %q in:\n%s", args, code, want, errOut)
				}
			}
		}
	}
}

func TestFailureOfTheStoreIsNoDamage(t *testing.T) {
	if code, stderr := runError(t.Context(), errors.Join(snapshot.ErrDamaged, store.ErrUnreachable)); code != exitError {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}

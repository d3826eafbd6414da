package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
)

func TestPrintedCommandsKeepTheLogin(t *testing.T) {
	const want = "--as admin --as-group a --as-group b --user ops"
	s, _, _ := testSession(nil)
	s.flags = pflag.NewFlagSet("", pflag.ContinueOnError)
	s.Kube.AddFlags(s.flags)
	if err := s.flags.Parse(strings.Fields(want + " --token secret")); err != nil {
		t.Fatal(err)
	}
	flags := s.hintFlagsOf(s.flags)
	for _, line := range []string{hint.SeeStatus.With(flags), hint.SeeAgents.With(flags), command.Join(s.KubeFlags())} {
		if !strings.HasSuffix(line, want) {
			t.Error(line)
		}
	}
}

func TestAFailedLoginIsNamed(t *testing.T) {
	const kubeconfig = `{current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
 clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}], users: [{name: u, user: {%s}}], kind: Config, apiVersion: v1}`
	for user, cause := range map[string]string{
		`exec: {apiVersion: client.authentication.k8s.io/v1beta1, command: no-such-plugin}`:          "no-such-plugin",
		`auth-provider: {name: oidc, config: {idp-issuer-url: "https://127.0.0.1:1", client-id: a}}`: "refresh-token",
	} {
		s, _, _ := testSession(nil)
		*s.Kube.KubeConfig = t.TempDir() + "/config"
		if err := os.WriteFile(*s.Kube.KubeConfig, fmt.Appendf(nil, kubeconfig, user), 0o600); err != nil {
			t.Fatal(err)
		}
		config, err := s.RESTConfig()
		if err != nil {
			t.Fatal(err)
		}
		_, err = connect.Find(t.Context(), connect.Options{Kubernetes: config})
		f := s.Explain(err, "kubectl etcd status")
		hints := strings.Join(f.Hints, "\n")
		if f.Code != exitUnreachable || !strings.Contains(f.Message, cause) || !strings.HasPrefix(hints, "log in") || !strings.Contains(hints, "--on-node") {
			t.Errorf("%s: %+v", user, f)
		}
	}
}

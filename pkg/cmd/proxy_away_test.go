package cmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A proxy that is down says nothing about the cluster behind it, so no command offers a rebuild.
func TestAProxyThatIsDownIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, scheme := range []string{"http", "https", "socks5"} {
		kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
		text := fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
  clusters: [{name: c, cluster: {server: "https://127.0.0.1:2", proxy-url: "%s://127.0.0.1:1"}}], users: [{name: u, user: {token: t}}]}`, scheme)
		if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"status", "health", "backup -f a.db", "undelete", "member list", "recover", "recover status", "recover undo"} {
			code, _, said := upkeep(t.Context(), line, []string{"--kubeconfig", kubeconfig})
			named := strings.Contains(said, "the proxy can't be reached: connection refused by 127.0.0.1:1") && strings.Contains(said, "hint: start the proxy")
			if code == 0 || !named || strings.Contains(said, "--rebuild") {
				t.Errorf("%s through %s: code %d, %s", line, scheme, code, said)
			}
		}
	}
}

package cmd

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// kubeadm's certificates expire together, so the API server's is the first that a user meets.
func TestExpiredAPIServer(t *testing.T) {
	t.Parallel()
	authority := certs.NewAuthority("kubernetes")
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{Certificates: []tls.Certificate{authority.Issue(certs.Expired("kube-apiserver")).TLS()}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	config := fmt.Sprintf("{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %q}}]}",
		server.URL, base64.StdEncoding.EncodeToString(authority.CertPEM))
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"status", "health", "recover"} {
		if code, _, errOut := upkeep(t.Context(), line, []string{"--kubeconfig", file}); code == cli.ExitOK || !strings.Contains(errOut, "kubeadm certs renew all") {
			t.Errorf("%s: code %d\n%s", line, code, errOut)
		}
	}
}

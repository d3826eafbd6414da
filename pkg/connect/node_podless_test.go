package connect

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// openDisk opens the etcd of a node with these files, and with a client certificate of servers in three others.
func openDisk(t *testing.T, servers *etcdtest.Cluster, client Files, files map[string]string) *Cluster {
	t.Helper()
	root, pair := t.TempDir(), servers.Authority.Issue(certs.Leaf{CommonName: "client"})
	files[client.CA], files[client.Cert], files[client.Key] = string(servers.Authority.CertPEM), string(pair.CertPEM), string(pair.KeyPEM)
	for name, text := range files {
		name = filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o640)); err != nil {
			t.Fatal(err)
		}
	}
	c, err := OpenOne(t.Context(), Options{NodeRoot: root, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// answering returns the name of each member, and why it has no status.
func answering(t *testing.T, c *Cluster) (string, etcd.Overview) {
	overview := etcd.Observe(t.Context(), c.Sources(), time.Minute)
	var rows []string
	for _, m := range overview.Members {
		if rows = append(rows, m.Name); m.Status == nil {
			rows[len(rows)-1] += ": " + m.Error
		}
	}
	return strings.Join(rows, ", "), overview
}

func TestOnNodeWithoutPods(t *testing.T) {
	t.Parallel()
	metrics := etcdtest.FreeAddr(t)
	servers := etcdtest.Start(t, 2, etcdtest.Options{Configure: func(config *embed.Config) {
		config.ListenClientHttpUrls = []url.URL{{Scheme: "https", Host: etcdtest.FreeAddr(t)}} // as in k3s
		if config.Name == "a" {
			config.ListenMetricsUrls = []url.URL{{Scheme: "http", Host: metrics}}
		}
	}})
	own := servers.Members[0].ClientURL

	const home = "/var/lib/rancher/k3s/server/"
	k3s := openDisk(t, servers, Files{home + "tls/etcd/server-ca.crt", home + "tls/etcd/client.crt", home + "tls/etcd/client.key"}, map[string]string{
		home + "db/etcd/config": fmt.Sprintf("name: a\nlisten-client-urls: %s\nlisten-metrics-urls: http://%s\n", own, metrics),
	})
	if _, err := k3s.Members[0].Metrics(t.Context()); err != nil {
		t.Errorf("k3s's metrics: %v", err)
	}

	const ssl = "/etc/ssl/etcd/ssl/"
	files := Files{ssl + "ca.pem", ssl + "node-n.pem", ssl + "node-n-key.pem"}
	kubespray := openDisk(t, servers, files, map[string]string{
		"etc/etcd.env": fmt.Sprintf("ETCD_NAME=a\nETCD_LISTEN_CLIENT_URLS=%s\nETCD_TRUSTED_CA_FILE=%s\nETCD_CERT_FILE=%smember-n.pem\n", own, files.CA, ssl),
	})
	remote := openDisk(t, servers, files, map[string]string{ // 127.0.0.1 would be a member on this node
		"etc/kubernetes/manifests/kube-apiserver.yaml": fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: kube-apiserver, namespace: kube-system},
spec: {containers: [{name: a, command: [kube-apiserver, "--etcd-servers=%s", --etcd-cafile=%s, --etcd-certfile=%s, --etcd-keyfile=%s]}]}}`,
			strings.Replace(own, "127.0.0.1", "LOCALHOST", 1), files.CA, files.Cert, files.Key),
	})
	for name, c := range map[string]*Cluster{"k3s": k3s, "kubespray": kubespray, "on other hosts": remote} {
		if got, _ := answering(t, c); got != "a, b" || len(c.Notes) > 0 {
			t.Errorf("%s: %s; notes %q", name, got, c.Notes)
		}
	}

	// Without settings, the metrics on another port count only if they are the member's.
	m := kubespray.Members[0]
	if _, err := m.pagesAt(metrics)(t.Context(), "/readyz"); err != nil {
		t.Errorf("its own port: %v", err)
	}
	if _, err := m.pagesAt(servers.Members[1].Addr())(t.Context(), "/metrics"); !errors.Is(err, deadline.ErrPagesElsewhere) {
		t.Errorf("another port: %v", err)
	}
	pages := servers.Members[0].Server.Config().ListenClientHttpUrls[0].Host
	for address, want := range map[string]error{pages: nil, metrics: deadline.ErrPagesElsewhere} {
		m.MetricsPage = m.pagesAt(servers.Members[1].Addr())
		m.alsoGuess(address, servers.Members[0].Endpoint(), servers.ClientOptions())
		if _, err := m.MetricsPage(t.Context(), "/metrics"); !errors.Is(err, want) {
			t.Errorf("with TLS at %s: %v", address, err)
		}
	}
}

// Each member of k0s advertises the same loopback address.
func TestMembersThatServeOnlyTheirMachine(t *testing.T) {
	t.Parallel()
	var first []url.URL
	servers := etcdtest.Start(t, 2, etcdtest.Options{Configure: func(config *embed.Config) {
		if first == nil {
			first = config.ListenClientUrls
		}
		config.AdvertiseClientUrls = first
	}})
	const pki = "/var/lib/k0s/pki/"
	c := openDisk(t, servers, Files{pki + "etcd/ca.crt", pki + "apiserver-etcd-client.crt", pki + "apiserver-etcd-client.key"}, map[string]string{
		"var/lib/k0s/etcd/x": "",
		"etc/k0s/k0s.yaml":   fmt.Sprintf("spec: {storage: {etcd: {extraArgs: {name: a, listen-client-urls: %q}}}}", first[0].String()),
	})
	got, overview := answering(t, c)
	if got != "a, b: it serves only its own machine" || !errors.Is(overview.Members[1].Err, deadline.ErrOwnMachine) {
		t.Errorf("%s; rows: %+v", got, overview.Members)
	}
}

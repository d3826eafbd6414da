package connect

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

var tlsCluster = discover.Cluster{Name: "main", Pods: []discover.Pod{{
	Namespace: "kube-system", Name: "etcd-node0", Container: "etcd", ExecContainer: "etcd", TLS: true, ClientPort: 2379,
	Exec: []string{"etcdctl", "--cacert=/ca"}, Settings: discover.Settings{"quota-backend-bytes": {Value: "8589934592"}},
}}}

// testOpener returns an opener that finds clusters and connects to their pods with to. The API server
// has no other objects, and no Secret contains a certificate.
func testOpener(t *testing.T, to dialer, clusters ...discover.Cluster) *opener {
	t.Helper()
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	o := newOpener(Options{Kubernetes: &rest.Config{Host: server.URL}, Timeout: 5 * time.Second})
	o.find = func(context.Context, discover.Client, discover.Options) (*discover.Found, error) {
		return &discover.Found{Clusters: clusters}, nil
	}
	o.readSecret = noSecret
	o.newDialer = func(*rest.Config, tunnel.Options) (dialer, error) { return to, nil }
	return o
}

func noSecret(context.Context, discover.Client, discover.Cluster, discover.CredentialOptions) (*discover.Secret, error) {
	return nil, discover.ErrNoCredentials
}

// openOne is OpenOne for this opener.
func (o *opener) openOne(t *testing.T) (*Cluster, error) {
	t.Helper()
	o.one = true
	clusters, err := o.open(t.Context())
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = clusters[0].Close() })
	return clusters[0], nil
}

// notices collects the notices and announcements of o.
func notices(o *opener) *strings.Builder {
	var said strings.Builder
	o.Announce = func(text string) { said.WriteString(text + "\n") }
	o.Notice = func(w warning.Warning) { said.WriteString(w.Line() + "\n") }
	return &said
}

// execDialer answers Exec with a func, and refuses port-forwards.
type execDialer struct {
	exec func(pod tunnel.Pod, container string, argv []string) (string, error)
}

func (d execDialer) DialContext(context.Context, tunnel.Pod, int) (net.Conn, error) {
	return nil, tunnel.ErrRefused
}

func (d execDialer) Pipe(ctx context.Context, pod tunnel.Pod, container string, argv []string, _ io.Reader, stdout io.Writer) error {
	return d.Exec(ctx, pod, container, argv, stdout)
}

func (d execDialer) Exec(_ context.Context, pod tunnel.Pod, container string, argv []string, stdout io.Writer) error {
	text, err := d.exec(pod, container, argv)
	for part := range slices.Chunk([]byte(text), 32<<10) {
		if _, err := stdout.Write(part); err != nil {
			return err
		}
	}
	return err
}

func noShell(tunnel.Pod, string, []string) (string, error) {
	return "", errors.New(`exec: "sh": executable file not found in $PATH`)
}

// tcpDialer connects to addr for every pod and port.
type tcpDialer struct{ addr string }

func (d tcpDialer) DialContext(ctx context.Context, _ tunnel.Pod, _ int) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", d.addr)
}

func (d tcpDialer) Pipe(context.Context, tunnel.Pod, string, []string, io.Reader, io.Writer) error {
	return errors.New("no command runs here")
}

func (d tcpDialer) Exec(context.Context, tunnel.Pod, string, []string, io.Writer) error {
	panic("a member that can be reached by port-forward was asked by exec")
}

// writePair issues a certificate and returns its files.
func writePair(t *testing.T, authority *certs.Authority, leaf certs.Leaf) Files {
	t.Helper()
	pair, dir := authority.Issue(leaf), t.TempDir()
	f := Files{filepath.Join(dir, "ca.crt"), filepath.Join(dir, "client.crt"), filepath.Join(dir, "client.key")}
	for path, data := range map[string][]byte{f.CA: authority.CertPEM, f.Cert: pair.CertPEM, f.Key: pair.KeyPEM} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

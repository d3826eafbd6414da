package node_test

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// apiServer is a Host that has only the API server's flags.
type apiServer struct {
	node.Host
	flags map[string]string
}

func (h apiServer) Setting(_ node.Part, flag string) string       { return h.flags[flag] }
func (h apiServer) File(_ node.Part, flag string) (string, error) { return h.flags[flag], nil }

func TestTunnel(t *testing.T) {
	t.Parallel()
	cluster := etcdtest.Start(t, 1, etcdtest.Options{})
	pair, dir := cluster.Authority.Issue(certs.Leaf{CommonName: "kube-apiserver"}), t.TempDir()
	file := func(name string, content []byte) string {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	host := apiServer{flags: map[string]string{
		"etcd-servers": cluster.Members[0].ClientURL + ",https://127.0.0.1:1", "etcd-cafile": file("ca.crt", cluster.Authority.CertPEM),
		"etcd-certfile": file("client.crt", pair.CertPEM), "etcd-keyfile": file("client.key", pair.KeyPEM),
	}}
	ended := make(chan error, 1)
	shell := node.Shell(func(ctx context.Context, _ string, in io.Reader, out io.Writer) error {
		_, err := io.WriteString(out, "Welcome! You are connected\n") // from a login script
		err = errors.Join(err, node.Tunnel(ctx, host, in, out))
		ended <- err
		return err
	})
	dial := func(ctx context.Context) (net.Conn, error) { return shell.Dial(ctx, "") }
	client, err := etcd.Open(etcd.Endpoint{Name: "node0", URL: "http://localhost", Dial: dial}, etcd.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Raw().Put(t.Context(), "through", "the tunnel"); err != nil {
		t.Fatal(err)
	}
	if got, err := cluster.Open(0).Raw().Get(t.Context(), "through"); err != nil || got.Count != 1 {
		t.Errorf("etcd has %v, %v", got, err)
	}
	if err := errors.Join(client.Close(), <-ended); err != nil && !errors.Is(err, io.ErrClosedPipe) { // etcd may still have said something
		t.Errorf("after the client has closed: %v", err)
	}
}

func TestDialEnds(t *testing.T) {
	t.Parallel()
	denied := errors.New("permission denied")
	failing := node.Shell(func(context.Context, string, io.Reader, io.Writer) error { return denied })
	if _, err := failing.Dial(t.Context(), ""); !errors.Is(err, denied) {
		t.Errorf("a shell that fails: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	silent := node.Shell(func(_ context.Context, _ string, in io.Reader, _ io.Writer) error {
		cancel()
		_, err := io.Copy(io.Discard, in)
		return err
	})
	if _, err := silent.Dial(ctx, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("a shell that says nothing: %v", err)
	}
}

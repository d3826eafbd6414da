//go:build linux

package judge

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

const localEtcd = "https://127.0.0.1:2379"

// dial connects from within the node's network.
func (n Node) dial(ctx context.Context, address string) (conn net.Conn, err error) {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", n.PID))
	if err != nil {
		return nil, err
	}
	defer network.Close() //nolint:errcheck // only read
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		var home *os.File
		if home, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return
		}
		defer home.Close() //nolint:errcheck // only read
		if err = unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err == nil {
			conn, err = (&net.Dialer{}).DialContext(ctx, "tcp4", address)
		}
		if unix.Setns(int(home.Fd()), unix.CLONE_NEWNET) == nil { // otherwise the thread ends with this goroutine
			runtime.UnlockOSThread()
		}
	}()
	<-done
	return conn, err
}

// Client returns a client of the node's own etcd, or an error if nothing listens. It works whatever is wrong with the node's
// certificates: it has a new one from the node's CA, and doesn't verify the server's.
func (n Node) Client(ctx context.Context) (*clientv3.Client, error) {
	conn, err := n.dial(ctx, "127.0.0.1:2379")
	if err != nil {
		return nil, err
	}
	_ = conn.Close() // nothing was sent
	authority, err := certs.Load(n.path(n.Layout.places().ca), n.path(n.Layout.places().caKey))
	if err != nil {
		return nil, err
	}
	own := authority.Sign(certs.Leaf{CommonName: "judge"}.Template(), certs.NewKey())
	return n.client(localEtcd, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{own.TLS()}})
}

func (n Node) client(urls string, config *tls.Config) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: strings.Split(urls, ","), TLS: config, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithContextDialer(n.dial)}})
}

// asAPIServer reads from etcd with the API server's addresses and files.
func (n Node) asAPIServer(ctx context.Context) error {
	flags := n.flags("kube-apiserver")
	if n.Layout == K3s {
		if !n.servesAPI(ctx) { // k3s starts it only if it likes what etcd says
			return errors.New("it is not ready")
		}
		const dir = k3sServer + "/tls/etcd/"
		flags = map[string]string{"etcd-servers": localEtcd, "etcd-cafile": dir + "server-ca.crt", "etcd-certfile": dir + "client.crt", "etcd-keyfile": dir + "client.key"}
	}
	pair, pairErr := tls.LoadX509KeyPair(n.path(flags["etcd-certfile"]), n.path(flags["etcd-keyfile"]))
	authority, err := os.ReadFile(n.path(flags["etcd-cafile"]))
	if err := errors.Join(pairErr, err); err != nil {
		return err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AppendCertsFromPEM(authority)
	client, err := n.client(flags["etcd-servers"], config)
	if err != nil {
		return err
	}
	defer client.Close() //nolint:errcheck // only read
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	_, err = client.Get(ctx, probes, clientv3.WithSerializable())
	return err
}

// servesAPI reports whether the node's API server is ready.
func (n Node) servesAPI(ctx context.Context) bool {
	const admin = k3sServer + "/tls/client-admin" // k3s refuses anonymous requests
	config := &tls.Config{InsecureSkipVerify: true}
	if pair, err := tls.LoadX509KeyPair(n.path(admin+".crt"), n.path(admin+".key")); err == nil {
		config.Certificates = []tls.Certificate{pair}
	}
	client := http.Client{Timeout: answerLimit, Transport: &http.Transport{
		DialContext:     func(_ context.Context, _, address string) (net.Conn, error) { return n.dial(ctx, address) },
		TLSClientConfig: config, DisableKeepAlives: true,
	}}
	answer, err := client.Get("https://127.0.0.1:6443/readyz")
	if err != nil {
		return false
	}
	_ = answer.Body.Close() // only the status counts
	return answer.StatusCode == http.StatusOK
}

package recover

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// If large packets are lost, a connection is made, and its handshake never ends. No firewall has closed that port.
func TestAStalledHandshakeIsNoClosedPort(t *testing.T) {
	t.Parallel()
	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() {
		defer cancel()
		if conn, err := listener.Accept(); err == nil {
			_, _ = conn.Read(make([]byte, 1)) // the handshake has begun
			context.AfterFunc(t.Context(), func() { _ = conn.Close() })
		}
	}()
	p := newPeers(trust{shared: &tls.Config{ServerName: "node"}}, listener.Addr().(*net.TCPAddr).Port)
	found := p.reach(ctx, restore.Target{PeerURLs: []string{"https://127.0.0.1:2380"}}, State{})
	if len(found) != 1 || !strings.Contains(found[0].Problem, "MTU") {
		t.Errorf("got %+v", found)
	}
}

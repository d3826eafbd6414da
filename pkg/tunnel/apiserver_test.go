package tunnel

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	gwebsocket "github.com/gorilla/websocket"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// testAuthority signs the certificates of a cluster's API servers and kubelets.
var testAuthority = certs.NewAuthority("kubernetes")

// serverTLS returns a TLS configuration with a new certificate for 127.0.0.1 and names.
func serverTLS(subject pkix.Name, names ...string) *tls.Config {
	return testAuthority.ServerTLS(certs.Leaf{CommonName: subject.CommonName, Organization: subject.Organization, Names: append(names, "127.0.0.1")})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var testPod = Pod{"kube-system", "etcd-a"}

// runCommand runs the command of an exec request, in place of a container.
type runCommand func(r *http.Request, stdout, stderr io.Writer) (code int)

// apiServer is an API server with TLS and a login, together with a node that forwards to real TCP ports.
type apiServer struct {
	*httptest.Server
	network *network
	// target returns the address for a pod's port, for net.Dial.
	target func(port string) string
	token  func() string // returns the only valid one
	// refuse may return a status to refuse a request with.
	refuse func(*http.Request) *metav1.Status
	// noWebSocket makes the server refuse WebSocket, like an old API server or proxy.
	noWebSocket bool
	closesData  bool        // as in [apiserver.Forwarder]
	certificate *tls.Config // by default one for an API server
	run         runCommand
	protocols   protocols
}

// startAPIServer starts an API server that forwards every port of every pod to address.
func startAPIServer(t *testing.T, address string, change func(*apiServer)) *apiServer {
	t.Helper()
	a := &apiServer{
		target: func(string) string { return address },
		token:  func() string { return "secret" },
		refuse: func(*http.Request) *metav1.Status { return nil },
	}
	if change != nil {
		change(a)
	}
	a.Server = httptest.NewUnstartedServer(a)
	if a.certificate == nil {
		a.certificate = serverTLS(pkix.Name{CommonName: "kube-apiserver"}, "kubernetes", APIServerName)
	}
	a.TLS = a.certificate
	a.Config.ErrorLog = log.New(io.Discard, "", 0) // refused certificates
	a.network = &network{Listener: a.Listener, conns: map[net.Conn]bool{}}
	a.Listener = a.network
	a.StartTLS()
	t.Cleanup(func() {
		a.network.cut()
		a.Close()
	})
	return a
}

func (a *apiServer) config() *rest.Config {
	return &rest.Config{
		Host: a.URL, BearerToken: "secret",
		TLSClientConfig: rest.TLSClientConfig{CAData: testAuthority.CertPEM},
	}
}

func (a *apiServer) dialer(t *testing.T, options Options) *Dialer {
	t.Helper()
	d, err := New(a.config(), options)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (a *apiServer) dial(t *testing.T) net.Conn {
	t.Helper()
	c, err := a.dialer(t, Options{}).DialContext(t.Context(), testPod, 2379)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func (a *apiServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if status := a.authorize(r); status != nil && status.Kind == "" { // a kubelet's answer, which the API server forwards
		http.Error(w, status.Message, int(status.Code))
		return
	} else if status != nil {
		apiserver.Fail(w, &apierrors.StatusError{ErrStatus: *status})
		return
	}
	api := apiserver.New()
	api.NoWebSocket = a.noWebSocket
	api.Handle(apiserver.Pod+"/portforward", a.protocols.note(apiserver.Forwarder{Target: a.target, ClosesData: a.closesData}.ServeHTTP))
	api.Handle(apiserver.Pod+"/exec", a.protocols.note(a.serveExec))
	api.ServeHTTP(w, r)
}

func (a *apiServer) serveExec(w http.ResponseWriter, r *http.Request) {
	apiserver.Exec(w, r, func(_ context.Context, _ io.Reader, stdout, stderr io.Writer) int { return a.run(r, stdout, stderr) })
}

func (a *apiServer) authorize(r *http.Request) *metav1.Status {
	if r.Header.Get("Authorization") != "Bearer "+a.token() {
		return newStatus(http.StatusUnauthorized, "Unauthorized")
	}
	return a.refuse(r)
}

func newStatus(code int32, message string) *metav1.Status {
	return &metav1.Status{
		TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"},
		Status:   metav1.StatusFailure, Code: code, Message: message,
	}
}

// network is a listener that counts the API server's connections and can break them.
type network struct {
	net.Listener
	mu    sync.Mutex
	conns map[net.Conn]bool
}

type trackedConn struct {
	net.Conn
	network *network
}

func (n *network) Accept() (net.Conn, error) {
	c, err := n.Listener.Accept()
	if err != nil {
		return nil, err
	}
	tracked := &trackedConn{c, n}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns[tracked] = true
	return tracked, nil
}

func (c *trackedConn) Close() error {
	c.network.mu.Lock()
	defer c.network.mu.Unlock()
	delete(c.network.conns, c)
	return c.Conn.Close()
}

// cut resets every connection, as the kernel does for a server that dies.
func (n *network) cut() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		_ = c.(*trackedConn).Conn.(*net.TCPConn).SetLinger(0)
		_ = c.(*trackedConn).Conn.Close()
	}
}

func (n *network) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.conns)
}

// protocols records which protocols clients used.
type protocols struct {
	mu   sync.Mutex
	used []string
}

// note records the protocol of each request to a handler.
func (p *protocols) note(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := "SPDY"
		if gwebsocket.IsWebSocketUpgrade(r) {
			name = "WebSocket"
		}
		p.mu.Lock()
		p.used = append(p.used, name)
		p.mu.Unlock()
		handler(w, r)
	}
}

func (p *protocols) list() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Join(p.used, " ")
}

// startTCP starts a TCP server that calls handle for every connection, and returns its address.
func startTCP(t *testing.T, handle func(*net.TCPConn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var open sync.WaitGroup
	ctx, cancel := context.WithCancel(context.Background())
	open.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			open.Go(func() {
				defer c.Close()
				defer context.AfterFunc(ctx, func() { _ = c.Close() })() // when the test ends
				handle(c.(*net.TCPConn))
			})
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		cancel()
		open.Wait()
	})
	return l.Addr().String()
}

func echo(c *net.TCPConn) { _, _ = io.Copy(c, c) }

// silent reads everything and never answers.
func silent(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c) }

// eventually waits until ok returns true.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: not after 20 s", what)
		}
	}
}

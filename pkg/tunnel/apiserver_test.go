package tunnel

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	gwebsocket "github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	constants "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// authority signs the certificates of a cluster's API servers and kubelets.
type authority struct {
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// testAuthority signs the certificates of all test servers.
var testAuthority = sync.OnceValue(func() authority {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kubernetes"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	return authority{must(x509.ParseCertificate(der)), key}
})

// serve returns a TLS configuration with a new certificate for 127.0.0.1 and names.
func (a authority) serve(subject pkix.Name, names ...string) *tls.Config {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: subject, NotBefore: a.certificate.NotBefore, NotAfter: a.certificate.NotAfter,
		DNSNames: names, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := must(x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key))
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var testPod = Pod{"kube-system", "etcd-a"}

// apiServer is an API server together with a node. It upgrades connections with the same libraries as
// kube-apiserver and the container runtime, and forwards them to real TCP ports.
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
	// closesData makes the node close the data stream before it sends the error, as containerd
	// does. Otherwise it resets the stream afterwards, as the kubelet's own server does.
	closesData  bool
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
		a.certificate = testAuthority().serve(pkix.Name{CommonName: "kube-apiserver"}, "kubernetes", APIServerName)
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
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: testAuthority().certificate.Raw})
	return &rest.Config{
		Host: a.URL, BearerToken: "secret",
		TLSClientConfig: rest.TLSClientConfig{CAData: ca},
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
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(int(status.Code))
		_ = json.NewEncoder(w).Encode(status)
		return
	}
	webSocket := gwebsocket.IsWebSocketUpgrade(r)
	if webSocket && a.noWebSocket {
		http.Error(w, "you must be mistaken", http.StatusBadRequest)
		return
	}
	a.protocols.add(webSocket)
	switch {
	case strings.HasSuffix(r.URL.Path, "/exec"):
		a.serveExec(w, r)
	case webSocket:
		a.serveWebSocket(w, r)
	default:
		a.serveSPDY(w, r)
	}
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

func (a *apiServer) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	upgrader := gwebsocket.Upgrader{Subprotocols: []string{constants.WebsocketsSPDYTunnelingPortForwardV1}}
	ws, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return
	}
	node := newNode(a.target, a.closesData)
	conn, err := spdy.NewServerConnection(portforward.NewTunnelingConnectionWithLogger(klog.Logger{}, ws), node.accept)
	if err == nil {
		node.serve(conn)
	}
}

func (a *apiServer) serveSPDY(w http.ResponseWriter, r *http.Request) {
	if _, err := httpstream.Handshake(r, w, []string{constants.PortForwardV1Name}); err != nil {
		return
	}
	node := newNode(a.target, a.closesData)
	if conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, node.accept); conn != nil {
		node.serve(conn)
	}
}

// node does what containerd does with one upgraded connection
// (k8s.io/cri-streaming pkg/streaming/portforward and containerd's sandbox_portforward).
type node struct {
	target     func(port string) string
	closesData bool
	streams    chan httpstream.Stream
}

func newNode(target func(string) string, closesData bool) *node {
	return &node{target: target, closesData: closesData, streams: make(chan httpstream.Stream, 1)}
}

func (n *node) accept(stream httpstream.Stream, _ <-chan struct{}) error {
	if stream.Headers().Get(corev1.PortHeader) == "" || stream.Headers().Get(corev1.PortForwardRequestIDHeader) == "" {
		return errors.New("a header is missing")
	}
	n.streams <- stream
	return nil
}

func (n *node) serve(conn httpstream.Connection) {
	defer conn.Close()
	byType := map[string]httpstream.Stream{}
	for len(byType) < 2 {
		select {
		case <-conn.CloseChan():
			return
		case s := <-n.streams:
			byType[s.Headers().Get(corev1.StreamType)] = s
		}
	}
	data, errs := byType[corev1.StreamTypeData], byType[corev1.StreamTypeError]
	conn.RemoveStreams(data, errs)
	go n.forward(data, errs) // if the client has just disconnected, a write in spdystream may block for ever
	<-conn.CloseChan()
}

func (n *node) forward(data, errs httpstream.Stream) {
	defer data.Close()
	defer errs.Close()
	port := data.Headers().Get(corev1.PortHeader)
	err := splice(n.target(port), data)
	if n.closesData {
		_ = data.Close()
		time.Sleep(10 * time.Millisecond)
	}
	if err != nil {
		_, _ = fmt.Fprintf(errs, "error forwarding port %s to pod etcd-a, uid 1: %v", port, err)
		_, _ = data.Reset(), errs.Reset()
	}
}

func splice(address string, stream io.ReadWriter) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return fmt.Errorf("failed to connect to localhost inside namespace: %w", err)
	}
	defer c.Close()
	pod := c.(*net.TCPConn)
	up := make(chan struct{})
	go func() {
		_, _ = io.Copy(pod, stream)
		_ = pod.CloseWrite()
		close(up)
	}()
	_, err = io.Copy(stream, pod)
	select {
	case <-up:
	case <-time.After(time.Second):
	}
	return err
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

func (p *protocols) add(webSocket bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := "SPDY"
	if webSocket {
		name = "WebSocket"
	}
	p.used = append(p.used, name)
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

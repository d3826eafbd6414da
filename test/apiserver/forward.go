package apiserver

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/gorilla/websocket"
	corev1 "k8s.io/api/core/v1"
	constants "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// Forwarder is an API server's port-forward together with a node's. It upgrades connections with the same libraries as
// kube-apiserver, and then does what containerd does (k8s.io/cri-streaming pkg/streaming/portforward, and containerd's
// sandbox_portforward), with one pair of streams for each connection.
type Forwarder struct {
	// Target returns the address for a pod's port, for net.Dial.
	Target func(port string) string
	// ClosesData makes the node close the data stream before it sends an error, as containerd does. Otherwise it resets the
	// stream afterwards, as the kubelet's own server does.
	ClosesData bool
}

// Loopback is the Target for pods whose ports are those of this machine.
func Loopback(port string) string { return "127.0.0.1:" + port }

// ForwardPorts adds a [Forwarder] for all pods.
func (s *Server) ForwardPorts(target func(port string) string) {
	s.Handle(Pod+"/portforward", Forwarder{Target: target}.ServeHTTP)
}

// ServeHTTP forwards one connection, by WebSocket or SPDY.
func (f Forwarder) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	opened := make(chan httpstream.Stream, 2)
	conn := upgradeForward(w, r, func(stream httpstream.Stream, replied <-chan struct{}) error {
		if stream.Headers().Get(corev1.PortHeader) == "" || stream.Headers().Get(corev1.PortForwardRequestIDHeader) == "" {
			return errors.New("a header is missing")
		}
		go func() { <-replied; opened <- stream }()
		return nil
	})
	if conn == nil {
		return
	}
	defer conn.Close() //nolint:errcheck // the client has closed it
	streams, ok := awaitStreams(conn, opened, 2)
	if !ok {
		return
	}
	data, errs := streams[corev1.StreamTypeData], streams[corev1.StreamTypeError]
	conn.RemoveStreams(data, errs)
	go f.forward(r.PathValue("name"), data, errs) // if the client has just disconnected, a write in spdystream may block for ever
	<-conn.CloseChan()
}

// upgradeForward returns nil if it has refused the request.
func upgradeForward(w http.ResponseWriter, r *http.Request, accept httpstream.NewStreamHandler) httpstream.Connection {
	if !websocket.IsWebSocketUpgrade(r) {
		return upgradeSPDY(w, r, constants.PortForwardV1Name, accept)
	}
	upgrader := websocket.Upgrader{Subprotocols: []string{constants.WebsocketsSPDYTunnelingPortForwardV1}}
	ws, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return nil
	}
	conn, err := spdy.NewServerConnection(portforward.NewTunnelingConnectionWithLogger(klog.Logger{}, ws), accept)
	if err != nil {
		return nil
	}
	return conn
}

// upgradeSPDY returns nil if it has refused the request.
func upgradeSPDY(w http.ResponseWriter, r *http.Request, protocol string, accept httpstream.NewStreamHandler) httpstream.Connection {
	if _, err := httpstream.Handshake(r, w, []string{protocol}); err != nil {
		return nil
	}
	return spdy.NewResponseUpgrader().UpgradeResponse(w, r, accept)
}

// awaitStreams returns n streams by their types, unless the connection ends first.
func awaitStreams(conn httpstream.Connection, opened <-chan httpstream.Stream, n int) (byType map[string]httpstream.Stream, ok bool) {
	byType = map[string]httpstream.Stream{}
	for len(byType) < n {
		select {
		case <-conn.CloseChan():
			return nil, false
		case s := <-opened:
			byType[s.Headers().Get(corev1.StreamType)] = s
		}
	}
	return byType, true
}

// forward ignores the errors of the streams, because the client may be gone.
func (f Forwarder) forward(pod string, data, errs httpstream.Stream) {
	port := data.Headers().Get(corev1.PortHeader)
	err := splice(f.Target(port), data)
	if f.ClosesData {
		_ = data.Close()
		time.Sleep(10 * time.Millisecond)
	}
	if err != nil {
		_, _ = fmt.Fprintf(errs, "error forwarding port %s to pod %s, uid 1: %v", port, pod, err)
		_, _ = data.Reset(), errs.Reset()
	}
	_, _ = errs.Close(), data.Close()
}

func splice(address string, stream io.ReadWriter) error {
	c, err := net.Dial("tcp", address)
	if err != nil {
		return fmt.Errorf("failed to connect to localhost inside namespace: %w", err)
	}
	defer c.Close() //nolint:errcheck // nothing is buffered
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

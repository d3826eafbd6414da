package tunnel

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	constants "k8s.io/apimachinery/pkg/util/portforward"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/websocket"
	"k8s.io/klog/v2"
	"k8s.io/streaming/pkg/httpstream"
)

// wire is the upgraded connection: a byte stream to the node's container runtime.
type wire struct {
	net.Conn           // its Close sends a close message, which may take a second
	reader   io.Reader // reads from Conn, but first what was received together with the response
	network  net.Conn  // the connection that Conn uses
}

func (w wire) Read(p []byte) (int, error) { return w.reader.Read(p) }

// kill closes the connection immediately, even while it is being read or written.
func (w wire) kill() {
	network := w.network
	if over, ok := network.(interface{ NetConn() net.Conn }); ok {
		network = over.NetConn() // TLS's own Close may block, because it sends an alert
	}
	_ = network.Close() // it is no longer used
}

// upgrade opens the port-forward at path. It uses SPDY over WebSocket, or plain SPDY if the server or a
// proxy doesn't support WebSocket.
func (s server) upgrade(ctx context.Context, path ...string) (wire, error) {
	u := s.url.JoinPath(path...)
	w, err := upgradeWebSocket(ctx, s.config, u)
	if !wantsSPDY(err) {
		return w, err
	}
	return upgradeSPDY(ctx, s.config, u)
}

// wantsSPDY reports whether to try SPDY after a WebSocket upgrade failed with err. That includes a 403:
// WebSocket needs get and create on pods/portforward, SPDY only create. The errors are those of
// k8s.io/streaming, which apimachinery's functions of the same names don't recognize any more.
func wantsSPDY(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}

// upgradeWebSocket does what portforward.NewSPDYOverWebsocketDialer does, but with a context and without
// creating a spdystream.
func upgradeWebSocket(ctx context.Context, config *rest.Config, u *url.URL) (wire, error) {
	transport, holder, err := websocket.RoundTripperFor(config)
	if err != nil {
		return wire{}, fmt.Errorf("prepare WebSocket: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return wire{}, err
	}
	ws, err := websocket.Negotiate(transport, holder, request, constants.WebsocketsSPDYTunnelingPortForwardV1)
	if err != nil {
		return wire{}, err
	}
	// At -v=8 a real logger would log every byte.
	tunneling := portforward.NewTunnelingConnectionWithLogger(klog.Logger{}, ws)
	return wire{Conn: tunneling, reader: tunneling, network: ws.NetConn()}, nil
}

func upgradeSPDY(ctx context.Context, config *rest.Config, u *url.URL) (wire, error) {
	upgrader, err := newSPDYUpgrader(config)
	if err != nil {
		return wire{}, fmt.Errorf("prepare SPDY: %w", err)
	}
	transport, err := rest.HTTPWrappersForConfig(config, upgrader)
	if err != nil {
		return wire{}, fmt.Errorf("prepare SPDY: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), nil)
	if err != nil {
		return wire{}, err
	}
	request.Header.Set(httpstream.HeaderProtocolVersion, constants.PortForwardV1Name)
	response, err := transport.RoundTrip(request)
	if err != nil {
		return wire{}, err
	}
	_ = response.Body.Close() // a 101 has no body
	return upgrader.wire, nil
}

// refusal returns a response other than 101 as an *apierrors.StatusError.
func refusal(response *http.Response) error {
	defer response.Body.Close()                                    //nolint:errcheck // the connection is not used any more
	body, err := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // a Status is a few hundred bytes
	if err != nil && len(body) == 0 {
		return fmt.Errorf("read answer %s: %w", response.Status, err)
	}
	status := metav1.Status{}
	if json.Unmarshal(body, &status) != nil || status.Kind != "Status" {
		text, _, _ := strings.Cut(strings.TrimSpace(string(body)), "\n")
		status = metav1.Status{Message: strings.TrimSpace(response.Status + " " + text)}
	}
	status.Code = int32(response.StatusCode)
	return &apierrors.StatusError{ErrStatus: status}
}

// apiStatus returns the API server's status in err, if there is one.
func apiStatus(err error) (metav1.Status, bool) {
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		return status.Status(), true
	}
	return metav1.Status{}, false
}

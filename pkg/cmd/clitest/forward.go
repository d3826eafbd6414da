package clitest

import (
	"io"
	"net"
	"net/http"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"
)

// ForwardPorts returns an API server's handler for port-forwards. to returns the port on loopback for that of a pod.
func ForwardPorts(to func(port int) int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if _, err := httpstream.Handshake(r, w, []string{"portforward.k8s.io"}); err != nil {
			return // Handshake has answered
		}
		conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, replied <-chan struct{}) error {
			port, err := strconv.Atoi(stream.Headers().Get(corev1.PortHeader))
			if err != nil || stream.Headers().Get(corev1.StreamType) != corev1.StreamTypeData {
				return err
			}
			target, err := net.DialTCP("tcp", nil, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: to(port)})
			if err != nil {
				return err
			}
			go func() { <-replied; _, _ = io.Copy(stream, target); _ = stream.Close() }()
			go func() { _, _ = io.Copy(target, stream); _ = target.Close() }()
			return nil
		})
		if conn != nil {
			<-conn.CloseChan()
		}
	}
}

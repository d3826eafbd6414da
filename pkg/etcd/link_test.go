package etcd

import (
	"net"
	"net/url"
	"testing"
)

// The hosts file may give the name localhost to only one of the two addresses.
func TestLocalhostIsBothLoopbackAddresses(t *testing.T) {
	for _, ip := range []string{"127.0.0.1", "::1"} {
		listener, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
		if err != nil {
			t.Logf("this machine has no %s: %v", ip, err)
			continue
		}
		defer listener.Close()
		_, port, _ := net.SplitHostPort(listener.Addr().String())
		conn, err := dialURL(t.Context(), &url.URL{Host: "localhost:" + port})
		if err != nil {
			t.Fatalf("%s: %v", ip, err)
		}
		defer conn.Close()
	}
}

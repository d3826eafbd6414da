//go:build !linux

package relay

import (
	"net"
	"time"
)

// handshakeTime returns took, the time of the call that opened the connection.
func handshakeTime(_ net.Conn, took time.Duration) time.Duration { return took }

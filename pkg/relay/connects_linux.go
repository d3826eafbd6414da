package relay

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// handshakeTime returns the round trip that the kernel measured for a new connection. Unlike took, the time of the whole
// call, it includes neither a name lookup nor the wait for a processor. After a lost packet it returns took, because the
// kernel's figure would hide the loss.
func handshakeTime(conn net.Conn, took time.Duration) time.Duration {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return took
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return took
	}
	_ = raw.Control(func(fd uintptr) { // after an error, took stays
		info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil && info.Rtt > 0 && info.Total_retrans == 0 {
			took = min(took, time.Duration(info.Rtt)*time.Microsecond)
		}
	})
	return took
}

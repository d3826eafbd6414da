package relay

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// TestHandshakeTime: the time that a process waits after the handshake is not a part of the round trip.
func TestHandshakeTime(t *testing.T) {
	conn, took, err := connect(t.Context(), startMember(t, certs.Leaf{}, echo).address)
	if err != nil {
		t.Fatal(err)
	}
	if got := handshakeTime(conn, took+time.Hour); got <= 0 || got > took+time.Millisecond {
		t.Errorf("the call took %s, and the handshake %s", took, got)
	}
	_ = conn.Close()
	if got := handshakeTime(conn, time.Hour); got != time.Hour {
		t.Errorf("without the kernel's figure, it is %s", got)
	}
}

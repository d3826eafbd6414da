package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// node passes on the streams that it accepts.
type node chan httpstream.Stream

func (n node) accept(stream httpstream.Stream, _ <-chan struct{}) error {
	n <- stream
	return nil
}

// startSession returns a conn to a SPDY peer over an in-memory network. After cut is called, everything
// that the conn sends is lost.
func startSession(t *testing.T, pingPeriod time.Duration, pod func(httpstream.Stream)) (c *conn, cut func()) {
	t.Helper()
	near, far := net.Pipe()
	n := make(node, 1)
	return startSessionOver(t, near, far, n, n.accept, pingPeriod, pod)
}

// startSessionOver is like startSession, with a given network and a func that accepts the streams.
func startSessionOver(
	t *testing.T, near, far net.Conn, n node, accept httpstream.NewStreamHandler, pingPeriod time.Duration, pod func(httpstream.Stream),
) (c *conn, cut func()) {
	t.Helper()
	network := &lossy{Conn: near, lost: make(chan struct{})}
	peer, err := spdy.NewServerConnection(far, accept)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		var data httpstream.Stream
		for range 2 { // they arrive in any order, and the pod sends only when both exist
			if stream := <-n; stream.Headers().Get(corev1.StreamType) == corev1.StreamTypeData {
				data = stream
			}
		}
		pod(data)
	}()
	s, err := openSession(wire{Conn: network, reader: network, network: network}, target{testPod, 2379}, pingPeriod)
	if err != nil {
		t.Fatal(err)
	}
	c = newConn(s)
	t.Cleanup(func() {
		_ = c.Close()
		_ = far.Close()
		<-peer.CloseChan()
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.awaitOpen(ctx); err != nil {
		t.Fatal(err)
	}
	return c, func() { close(network.lost) }
}

// lossy is a connection that discards everything written to it after lost is closed.
type lossy struct {
	net.Conn
	lost chan struct{}
}

func (l *lossy) Write(p []byte) (int, error) {
	if isClosed(l.lost) {
		return len(p), nil
	}
	return l.Conn.Write(p)
}

// A host that loses power sends no reset, so only the pings notice it.
func TestSessionGivesUpASilentPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, cut := startSession(t, pingPeriod, func(httpstream.Stream) {})
		start := time.Now()
		failed := make(chan error)
		go func() {
			_, err := c.Read(make([]byte, 1))
			failed <- err
		}()
		time.Sleep(24 * time.Hour) // a conn lives for hours
		synctest.Wait()
		cut()
		if err := <-failed; !errors.Is(err, ErrDropped) {
			t.Errorf("read: %v, want ErrDropped", err)
		}
		if after := time.Since(start) - 24*time.Hour; after <= 0 || after > 2*time.Minute {
			t.Errorf("given up after %s", after)
		}
	})
}

// If the caller doesn't read, the peer's answers to pings are stuck behind the data. The connection must
// stay open. (This test uses real time: the peer waits for mutexes, and synctest's clock stops then.)
func TestSessionLetsACallerStall(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it waits out a limit")
	const size = 4 * maxBuffers * bufferSize
	const period = 100 * time.Millisecond
	c, _ := startSession(t, period, func(data httpstream.Stream) {
		for range size / bufferSize {
			_, _ = data.Write(make([]byte, bufferSize))
		}
		_ = data.Close()
	})
	eventually(t, "the session stalls", c.session.stalled.Load)
	time.Sleep(2 * maxUnanswered * period)
	if n, err := io.Copy(io.Discard, c); n != size || err != nil {
		t.Errorf("%d bytes of %d, %v", n, size, err)
	}
}

// A node may send the pod's data before it accepts the error stream. If that data doesn't fit into the
// session's buffers, the reply arrives only after the caller has read.
func TestSessionOpensWhileThePodSends(t *testing.T) {
	t.Parallel()
	needs.Time(t, "its input is large")
	const size = 4 * maxBuffers * bufferSize
	near, far := net.Pipe()
	network := &largeWrites{Conn: far, large: make(chan struct{})}
	n := make(node, 1)
	accept := func(stream httpstream.Stream, replySent <-chan struct{}) error {
		err := n.accept(stream, replySent)
		if stream.Headers().Get(corev1.StreamType) == corev1.StreamTypeError {
			<-network.large // so that the reply waits for that write
		}
		return err
	}
	c, _ := startSessionOver(t, near, network, n, accept, pingPeriod, func(data httpstream.Stream) {
		_, _ = data.Write(make([]byte, size)) // one frame
		_ = data.Close()
	})
	if got, err := io.Copy(io.Discard, c); got != size || err != nil {
		t.Errorf("%d bytes of %d, %v", got, size, err)
	}
}

// largeWrites is a connection that closes large when a single write is larger than a session's buffers.
type largeWrites struct {
	net.Conn
	once  sync.Once
	large chan struct{}
}

func (n *largeWrites) Write(p []byte) (int, error) {
	if len(p) > maxBuffers*bufferSize {
		n.once.Do(func() { close(n.large) })
	}
	return n.Conn.Write(p)
}

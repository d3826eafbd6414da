package tunnel

import (
	"cmp"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// conn is a net.Conn to a port of a pod. It has its own session.
//
// The connection can still be used after a read deadline has passed. The same goes for a
// write deadline, unless it interrupted a write: then an incomplete frame may have been
// sent, and the connection is closed. crypto/tls does the same.
type conn struct {
	session       *session
	local, remote net.Addr

	reading  sync.Mutex   // guards pending and buffer
	buffer   []byte       // from session.frames
	pending  []byte       // the part of buffer that has not been read yet
	inWrites atomic.Int32 // calls of Write that are running

	readDeadline, writeDeadline *connDeadline

	closing sync.Once
	closed  chan struct{}
}

func newConn(s *session) *conn {
	c := &conn{session: s, local: s.wire.LocalAddr(), remote: podAddr(s.target), closed: make(chan struct{})}
	c.readDeadline = newDeadline(nil)
	c.writeDeadline = newDeadline(c.cutWrites)
	return c
}

// cutWrites is called when the write deadline passes. It unblocks running writes.
func (c *conn) cutWrites() {
	if c.inWrites.Load() > 0 {
		_ = c.session.fail(c.session.target.dropped(errWriteCut)) // Write returns os.ErrDeadlineExceeded
	}
}

// Read returns io.EOF after the pod has closed the connection, os.ErrDeadlineExceeded after the
// deadline, net.ErrClosed after Close, and an *Error for everything else.
func (c *conn) Read(p []byte) (int, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	expired := c.readDeadline.expired()
	if err := c.refuse(expired); err != nil || len(p) == 0 {
		return 0, err
	}
	for len(c.pending) == 0 {
		if err := c.receive(expired); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.pending)
	c.pending = c.pending[n:]
	if len(c.pending) == 0 {
		c.session.free <- c.buffer // never blocks: the channel has room for all buffers
		c.buffer = nil
	}
	return n, nil
}

// refuse returns an error if the connection is closed or the deadline has passed.
func (c *conn) refuse(expired <-chan struct{}) error {
	switch {
	case isClosed(c.closed):
		return net.ErrClosed
	case isClosed(expired):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// receive waits for the next buffer of data.
func (c *conn) receive(expired <-chan struct{}) error {
	for {
		select {
		case buffer, ok := <-c.session.frames:
			if !ok {
				return c.readErr()
			}
			c.buffer, c.pending = buffer, buffer
			return nil
		case <-c.closed:
			return net.ErrClosed
		case <-expired:
			// The deadline may have been changed in the meantime.
			if expired = c.readDeadline.expired(); isClosed(expired) {
				return os.ErrDeadlineExceeded
			}
		}
	}
}

// readErr returns the reason why the data stream ended.
func (c *conn) readErr() error {
	if isClosed(c.closed) {
		return net.ErrClosed
	}
	return c.session.readErr
}

// Write sends p to the pod. It returns the same errors as Read, except io.EOF.
func (c *conn) Write(p []byte) (int, error) {
	c.inWrites.Add(1)
	defer c.inWrites.Add(-1)
	sent := 0
	for sent < len(p) {
		if err := c.refuse(c.writeDeadline.expired()); err != nil {
			return sent, err
		}
		part := p[sent:min(len(p), sent+bufferSize)]
		if err := c.session.sendData(part); err != nil {
			return sent, c.writeErr(err)
		}
		sent += len(part)
	}
	return sent, nil
}

// writeErr returns the error for a write that failed with err. If the connection was closed or the
// deadline has passed, that is the reason.
func (c *conn) writeErr(err error) error {
	if refused := c.refuse(c.writeDeadline.expired()); refused != nil {
		return refused
	}
	return err
}

// CloseWrite closes only the writing side. The pod reads io.EOF, and can still send.
func (c *conn) CloseWrite() error {
	if err := c.refuse(c.writeDeadline.expired()); err != nil {
		return err
	}
	return c.session.finish()
}

// Close closes the connection and ends its goroutines.
func (c *conn) Close() error {
	err := net.ErrClosed
	c.closing.Do(func() {
		close(c.closed)
		c.session.close()
		c.readDeadline.stop()
		c.writeDeadline.stop()
		err = nil
	})
	return err
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	return cmp.Or(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) SetReadDeadline(t time.Time) error {
	if isClosed(c.closed) {
		return net.ErrClosed
	}
	c.readDeadline.set(t)
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	if isClosed(c.closed) {
		return net.ErrClosed
	}
	c.writeDeadline.set(t)
	return nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// podAddr implements net.Addr for a port of a pod.
type podAddr target

func (podAddr) Network() string  { return "portforward" }
func (a podAddr) String() string { return "pod " + target(a).String() }

var _ interface {
	net.Conn
	CloseWrite() error
} = (*conn)(nil)

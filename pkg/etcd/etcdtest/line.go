package etcdtest

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"
)

// Line is a TCP connection to a member that can be cut, slowed down and paused. Use its Dial in an
// etcd.Endpoint.
type Line struct {
	addr string

	mu    sync.Mutex
	conns map[*lineConn]bool
	dials int
	left  int64         // bytes from the member until the line is cut; negative if it isn't
	pace  int64         // bytes per second from the member; 0 means no limit
	hold  chan struct{} // not nil while the line is paused; Release closes it
	err   error         // the error of Read after a cut
}

// NewLine returns a line to addr that works normally.
func NewLine(addr string) *Line {
	return &Line{addr: addr, conns: map[*lineConn]bool{}, left: -1, err: net.ErrClosed}
}

// Dial opens a connection.
func (l *Line) Dial(ctx context.Context) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", l.addr)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	wrapped := &lineConn{Conn: conn, line: l, closed: make(chan struct{})}
	l.conns[wrapped] = true
	l.dials++
	return wrapped, nil
}

// Dials returns the number of connections opened so far.
func (l *Line) Dials() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dials
}

// Cut closes all open connections. Their Read then returns err. New connections work.
func (l *Line) Cut(err error) {
	l.mu.Lock()
	l.err = err
	open := l.conns
	l.conns = map[*lineConn]bool{}
	l.mu.Unlock()
	for conn := range open {
		conn.Close()
	}
}

// CutAfter cuts the line once, after n more bytes from the member.
func (l *Line) CutAfter(n int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left, l.err = n, err
}

// Pace limits the speed of data from the member. 0 means no limit.
func (l *Line) Pace(bytesPerSecond int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pace = bytesPerSecond
}

// Hold delays all data from the member until Release.
func (l *Line) Hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hold == nil {
		l.hold = make(chan struct{})
	}
}

// Release ends Hold.
func (l *Line) Release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hold != nil {
		close(l.hold)
		l.hold = nil
	}
}

// took counts n bytes, and reports whether to cut the line now.
func (l *Line) took(n int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.left < 0 {
		return false
	}
	l.left -= int64(n)
	return l.left < 0
}

func (l *Line) state() (hold chan struct{}, pace int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hold, l.pace
}

// slice returns the largest number of bytes for one Read, which is 50 ms worth of data, or 0 for no
// limit.
func (l *Line) slice() int {
	_, pace := l.state()
	return int((pace + 19) / 20)
}

func (l *Line) cause() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// lineConn is a connection through a Line.
type lineConn struct {
	net.Conn
	line   *Line
	once   sync.Once
	closed chan struct{}
}

func (c *lineConn) Read(p []byte) (int, error) {
	if pace := c.line.slice(); pace > 0 && len(p) > pace {
		p = p[:pace]
	}
	n, err := c.Conn.Read(p)
	c.linger(n)
	if c.line.took(n) {
		c.line.Cut(c.line.cause())
	}
	if c.isClosed() {
		return 0, c.line.cause()
	}
	return n, err
}

// linger waits until the line is released, and then for as long as n bytes take at
// its speed.
func (c *lineConn) linger(n int) {
	hold, pace := c.line.state()
	if hold != nil {
		select {
		case <-hold:
		case <-c.closed:
		}
	}
	if pace > 0 && n > 0 {
		c.wait(time.Duration(n) * time.Second / time.Duration(pace))
	}
}

func (c *lineConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *lineConn) wait(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.closed:
	}
}

func (c *lineConn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

// Blackhole starts a server that accepts connections and never answers.
func Blackhole(t testing.TB) (addr string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, "listen", err)
	var conns []net.Conn
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conns = append(conns, conn)
		}
	}()
	t.Cleanup(func() {
		listener.Close()
		<-done
		for _, conn := range conns {
			conn.Close()
		}
	})
	return listener.Addr().String()
}

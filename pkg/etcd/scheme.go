package etcd

import (
	"bufio"
	"context"
	"io"
	"net"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

// answers reports whether the member answers a probe on a new connection. etcd closes a connection with the wrong scheme
// without a word, so the other scheme has to be tried.
func (l *link) answers(probe func(context.Context, net.Conn) bool) bool {
	ctx, cancel := context.WithTimeout(context.Background(), deadline.ScaleTo(time.Duration(l.timeout.Load()), time.Second))
	defer cancel()
	conn, err := l.dial(ctx)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return probe(ctx, conn)
}

func anyTLS(ctx context.Context, conn net.Conn) bool {
	_, err := PeekCertificate(ctx, conn)
	return err == nil
}

func plainHTTP(_ context.Context, conn net.Conn) bool {
	_, _ = io.WriteString(conn, "GET /version HTTP/1.0\r\n\r\n") // if this fails, so does the read
	status, _ := bufio.NewReader(io.LimitReader(conn, 64)).ReadString('\n')
	return strings.HasPrefix(status, "HTTP/") && strings.Contains(status, " 200 ")
}

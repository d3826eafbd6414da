// Package limits has each form of a deadline that the test of the source must find, and some that it must accept.
package limits

import (
	"context"
	"net"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

const brief = 2 * time.Second

func ask(timeout time.Duration) {}

func fixed(ctx context.Context, conn net.Conn, given time.Duration) {
	context.WithTimeout(ctx, brief)
	context.WithTimeout(ctx, min(given, 5*time.Second))
	dialer := net.Dialer{Timeout: time.Second}
	conn.SetDeadline(time.Now().Add(brief))
	dialer.Timeout = brief / 2
	ask(brief)
	<-time.After(brief)
	limit := brief
	ask(limit)
}

func accepted(ctx context.Context, given time.Duration) {
	context.WithTimeout(ctx, deadline.Scale(ctx, brief))
	context.WithTimeout(ctx, max(given, brief))
	context.WithTimeout(ctx, 6*time.Second)
	ask(given)
	time.Sleep(brief)
}

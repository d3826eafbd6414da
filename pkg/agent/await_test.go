package agent_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/agent"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

func TestTheWaitForAProofEnds(t *testing.T) {
	const never = 100 * time.Hour
	for _, c := range []struct {
		takes, silentFor, within time.Duration
		want                     string
	}{
		{time.Hour, 0, time.Hour, "<nil>"},
		{time.Hour, time.Minute, time.Hour, "<nil>"},
		{never, never, 3 * time.Minute, "it has stopped answering"},
		{never, 0, 3 * time.Hour, "it has not finished in 2 hours"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			serve := func(conn net.Conn) {
				defer conn.Close()
				r, err := http.ReadRequest(bufio.NewReader(conn))
				at := c.silentFor
				if err == nil && r.URL.Path == agent.ProvePath {
					at = c.takes
				}
				if deadline.Sleep(t.Context(), at-time.Since(began)) == nil {
					_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n{}")
				}
			}
			_, err := agent.Agent{}.Prove(t.Context(), func(context.Context, string, string, int) (net.Conn, error) {
				client, server := net.Pipe()
				go serve(server)
				return client, nil
			})
			if !strings.Contains(fmt.Sprint(err), c.want) || time.Since(began) > c.within {
				t.Errorf("%+v: after %s: %v", c, time.Since(began), err)
			}
		})
	}
}

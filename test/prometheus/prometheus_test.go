//go:build tools && unix

package prometheus_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/prometheus"
)

const rules = `groups:
  - name: test
    rules:
      - {alert: Hot, expr: heat > 1}
      - {alert: HotForLong, expr: heat > 1, for: 1h}
      - {alert: Cold, expr: heat < 0}
`

func TestToolServer(t *testing.T) {
	t.Parallel()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = io.WriteString(w, "heat{room=\"a\"} 2\nheat{room=\"b\"} 3\nheat{room=\"c\"} 0\n")
	}))
	t.Cleanup(page.Close)
	var started, dialed atomic.Bool
	s := prometheus.Start(t, prometheus.Options{
		Targets: []string{page.Listener.Addr().String()}, Rules: []byte(rules),
		Command: func(ctx context.Context, program string, args ...string) *exec.Cmd {
			started.Store(true)
			return exec.CommandContext(ctx, program, args...)
		},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			dialed.Store(true)
			return new(net.Dialer).DialContext(ctx, network, address)
		},
	})
	if !started.Load() || !dialed.Load() {
		t.Errorf("Command was used: %t, Dial: %t", started.Load(), dialed.Load())
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		firing, err := s.Firing(t.Context())
		if slices.Equal(firing, []string{"Hot"}) {
			break
		}
		if err != nil || len(firing) > 0 || time.Now().After(end) {
			t.Fatalf("Firing = %v, %v, want Hot", firing, err)
		}
	}
	for expr, want := range map[string]int{"heat": 3, `heat{room="a"} + 1`: 1, "nothing": 0} {
		if got, err := s.Query(t.Context(), expr); got != want || err != nil {
			t.Errorf("Query(%s) = %d, %v, want %d", expr, got, err, want)
		}
	}
	if _, err := s.Query(t.Context(), "heat{"); err == nil {
		t.Error("a query that doesn't parse is no error")
	}
}

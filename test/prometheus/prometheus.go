//go:build unix

// Package prometheus runs a real Prometheus for a test.
package prometheus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// Options say what a server scrapes, and where it runs.
type Options struct {
	// Targets are the HOST:PORT of each page /metrics.
	Targets []string
	// Rules is a rule file. It is optional.
	Rules []byte
	// Command replaces exec.CommandContext, for example to run the server in a network namespace. Killing its process
	// must end the server. It is optional.
	Command func(ctx context.Context, program string, args ...string) *exec.Cmd
	// Dial connects to the loopback address of that namespace. It is optional.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Server is a Prometheus that runs.
type Server struct {
	address string
	client  *http.Client
}

// Promtool returns the path of promtool.
func Promtool(t testing.TB) string {
	t.Helper()
	return program(t, "promtool")
}

// program returns the path of a program from Debian's package, or else of one that is installed: apt-get downloads without
// root, but only root can renew its lists.
func program(t testing.TB, name string) string {
	t.Helper()
	dir, err := binaries.Ensure(t.Context(), t.Output(), binaries.Prometheus)
	if err == nil {
		return filepath.Join(dir, "usr", "bin", name)
	}
	installed, missing := exec.LookPath(name)
	if missing != nil {
		t.Fatalf("install Prometheus, or run this as root on Debian or Ubuntu: %v", err)
	}
	t.Log(err)
	return installed
}

const config = `global: {scrape_interval: 5s, scrape_timeout: 4s, evaluation_interval: 5s}
rule_files: [rules.yaml]
scrape_configs: [{job_name: test, static_configs: [{targets: %s}]}]
`

// Start starts a server on 127.0.0.1 that scrapes and evaluates every 5 seconds. It stops when the test ends. The first
// scrape comes up to 10 seconds after Start has returned.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	targets, err := json.Marshal(o.Targets)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "prometheus.yaml")
	err = errors.Join(os.WriteFile(file, fmt.Appendf(nil, config, targets), 0o600), os.WriteFile(filepath.Join(dir, "rules.yaml"), o.Rules, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	if o.Command == nil {
		o.Command = exec.CommandContext
	}
	s := &Server{client: &http.Client{Transport: &http.Transport{DialContext: o.Dial, DisableKeepAlives: true}}}
	process.Serve(t, func(address string) *exec.Cmd {
		s.address = address
		return o.Command(t.Context(), program(t, "prometheus"), "--config.file="+file, "--web.listen-address="+address, "--storage.tsdb.path="+t.TempDir())
	}, func(ctx context.Context, _ string) error {
		_, err := s.Query(ctx, "up")
		return err
	})
	return s
}

// Firing returns the names of the alerts that fire, sorted, each once.
func (s *Server) Firing(ctx context.Context) (names []string, err error) {
	data, err := get[struct {
		Alerts []struct {
			Labels struct{ Alertname string }
			State  string
		}
	}](ctx, s, "alerts")
	for _, alert := range data.Alerts {
		if alert.State == "firing" {
			names = append(names, alert.Labels.Alertname)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// Query returns the number of samples that an expression has now. Its result must be a vector.
func (s *Server) Query(ctx context.Context, expr string) (samples int, err error) {
	data, err := get[struct{ Result []struct{} }](ctx, s, "query?query="+url.QueryEscape(expr))
	return len(data.Result), err
}

// get returns the data of a page of the API.
func get[T any](ctx context.Context, s *Server, page string) (data T, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.address+"/api/v1/"+page, nil)
	if err != nil {
		return data, err
	}
	response, err := s.client.Do(request)
	if err != nil {
		return data, fmt.Errorf("ask Prometheus: %w", err)
	}
	defer response.Body.Close() //nolint:errcheck // only read
	var answer struct {
		Data  T
		Error string
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return data, fmt.Errorf("ask Prometheus for %s: %s: %w", page, response.Status, err)
	}
	if response.StatusCode != http.StatusOK {
		return data, fmt.Errorf("ask Prometheus for %s: %s: %s", page, response.Status, answer.Error)
	}
	return answer.Data, nil
}

// Package s3 runs an S3 server on a folder for tests, a real one (versitygw) or a fake in the process, and a Proxy that
// disturbs the connections to it. The server itself always works, so tests can bypass the proxy to check what it has
// stored.
package s3

import (
	"context"
	"crypto/rand"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// Server is a running server with one empty bucket. It stops when its test ends.
type Server struct {
	Endpoint  string // http://127.0.0.1:PORT, or https:// with TLS
	Bucket    string
	AccessKey string // for AWS_ACCESS_KEY_ID
	SecretKey string // for AWS_SECRET_ACCESS_KEY
	CAFile    string // the CA that signed the server's certificate, in PEM; empty without TLS
	Dir       string // has a folder for each bucket, with a file for each object

	passage http.Handler
}

// Start builds versitygw if it is not in the cache, and starts it on an empty folder. It is for tests with a build tag.
func Start(t testing.TB) *Server {
	t.Helper()
	bin := program(t)
	s := newServer(t)
	socket := filepath.Join(socketDir(t), "s3")
	s.passage = newPassage(socket)
	server := process.Start(t, s.command(filepath.Join(bin, "versitygw"), socket))
	s.Endpoint = listen(t, s.Handler().ServeHTTP)
	if err := server.Until(t.Context(), func(ctx context.Context) error { return process.Answers(ctx, s.Endpoint+health) }); err != nil {
		t.Fatal(err)
	}
	return s
}

func newServer(t testing.TB) *Server {
	t.Helper()
	s := &Server{Bucket: "archive", AccessKey: "test", SecretKey: rand.Text(), Dir: t.TempDir()}
	if err := os.Mkdir(filepath.Join(s.Dir, s.Bucket), 0o755); err != nil {
		t.Fatal(err)
	}
	return s
}

// WithTLS moves the server's Endpoint to HTTPS. Its certificate is for 127.0.0.1, from a new private CA.
func (s *Server) WithTLS(t testing.TB) *Server {
	t.Helper()
	endpoint, ca := ListenTLS(t, s.Handler().ServeHTTP)
	s.Endpoint, s.CAFile = endpoint, ca.File
	return s
}

// ListenTLS serves HTTPS on a free port until the test ends, with a certificate from a new private CA.
func ListenTLS(t testing.TB, serve http.HandlerFunc) (endpoint string, ca *CA) {
	t.Helper()
	ca = NewCA(t)
	front := httptest.NewUnstartedServer(serve)
	front.TLS = ca.Config("127.0.0.1")
	front.Config.ErrorLog = log.New(io.Discard, "", 0) // tests fail handshakes on purpose
	front.StartTLS()
	closeAtEnd(t, front)
	return front.URL, ca
}

// Handler returns the server as a handler, for another listener.
func (s *Server) Handler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		receive(r)
		s.passage.ServeHTTP(w, r)
	})
}

// Login sets the environment so that S3 clients, here and in child processes, use the server's keys
// until the test ends, and ignore other credentials of this machine.
func (s *Server) Login(t testing.TB) {
	t.Helper()
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": s.AccessKey, "AWS_SECRET_ACCESS_KEY": s.SecretKey, "AWS_SESSION_TOKEN": "",
		"AWS_PROFILE": "", "AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
}

// URL returns the URL of a prefix in the bucket, with the options of gocloud.dev/blob. gocloud.dev
// ignores the prefix and opens the whole bucket.
func (s *Server) URL(prefix string) string { return s.through(s.Endpoint, prefix) }

func (s *Server) through(endpoint, prefix string) string {
	query := url.Values{"endpoint": {endpoint}, "region": {"us-east-1"}, "use_path_style": {"true"}}
	u := url.URL{Scheme: "s3", Host: s.Bucket, Path: "/" + prefix, RawQuery: query.Encode()}
	return u.String()
}

const health = "/health" // not the name of a bucket

func (s *Server) command(binary, socket string) *exec.Cmd {
	cmd := exec.Command(binary, "--port", socket, "--health", health, "--quiet", "posix", s.Dir)
	cmd.Env = append(os.Environ(), "ROOT_ACCESS_KEY="+s.AccessKey, "ROOT_SECRET_KEY="+s.SecretKey)
	return cmd
}

// socketDir returns a folder with a short name: the path of a socket is limited to about 100 bytes,
// and t.TempDir may be longer.
func socketDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "s3-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

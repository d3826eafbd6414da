package rollout

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// fakeProgram returns a program that is only the header of one for x86_64.
func fakeProgram(t *testing.T) *node.Binary {
	t.Helper()
	header := make([]byte, 64)
	copy(header, "\x7fELF\x02\x01\x01")
	header[16], header[18], header[20], header[52] = 2, 62, 1, 64
	file := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(file, header, 0o600); err != nil {
		t.Fatal(err)
	}
	program, err := node.ProgramFinder{Self: file}.Load(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	return program
}

func answerWith(in io.Reader, out io.Writer, s State, err error) error {
	return call.Serve(context.Background(), in, out, func(context.Context, request) (State, error) { return s, err })
}

// Only a lost connection is tried again. After one, a run goes on as if the node had begun its restart.
func TestARefusalIsFinal(t *testing.T) {
	asked := 0
	n := &Node{send: through(func(_ context.Context, _ string, in io.Reader, out io.Writer) error {
		asked++
		return answerWith(in, out, State{}, errRecovery)
	}, "program")}
	err := (&Rollout{}).ask(t.Context(), n, request{}, time.Second)
	if err == nil || err.Error() != errRecovery.Error() || asked != 1 {
		t.Errorf("after %d requests: %v", asked, err)
	}
}

func TestOpenWhileAnAPIServerRestarts(t *testing.T) {
	program := fakeProgram(t)
	forbidden := &apierrors.StatusError{ErrStatus: metav1.Status{Code: http.StatusForbidden}}
	untrusted := &url.Error{Op: "Post", Err: &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}}
	for _, c := range []struct {
		failure, want error
		lasts         time.Duration
	}{
		{tunnel.ErrUnreachable, nil, time.Minute},
		{tunnel.ErrUnreachable, tunnel.ErrUnreachable, time.Hour},
		{tunnel.ErrDropped, nil, time.Minute},
		{context.DeadlineExceeded, nil, time.Minute},
		{&url.Error{Op: "Post", Err: errors.New("stream error: stream ID 33; INTERNAL_ERROR; received from peer")}, nil, time.Minute},
		{apierrors.NewServiceUnavailable("not ready"), nil, time.Minute},
		{apierrors.NewTooManyRequests("storage is (re)initializing", 1), nil, time.Minute},
		{relay.ErrLate, nil, time.Minute},
		{forbidden, forbidden, time.Minute},
		{untrusted, untrusted, time.Minute},
		{fs.ErrPermission, fs.ErrPermission, time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			shell := func(_ context.Context, script string, request io.Reader, answer io.Writer) (err error) {
				if time.Since(began) < c.lasts {
					return c.failure
				}
				if strings.HasSuffix(script, ServeCommand) {
					err = answerWith(request, answer, State{}, nil)
				} else {
					_, err = io.WriteString(answer, "x86_64")
				}
				return err
			}
			if _, err := Open(t.Context(), []node.Target{{Name: "node0", Shell: shell}}, program, func(string) {}); !errors.Is(err, c.want) {
				t.Errorf("%v for %s: got %v, want %v", c.failure, c.lasts, err, c.want)
			}
		})
	}
}

// By SSH, a login script may print something, and a name may lead to the node of another cluster.
func TestOpenBySSH(t *testing.T) {
	program := fakeProgram(t)
	shell := func(_ context.Context, script string, request io.Reader, answer io.Writer) (err error) {
		if strings.HasSuffix(script, ServeCommand) {
			_, _ = io.WriteString(answer, "Welcome!\n")
			err = answerWith(request, answer, State{Member: "node0", Host: "10.0.0.1"}, nil)
		} else {
			_, err = io.WriteString(answer, "Welcome!\nx86_64\n")
		}
		return err
	}
	r, err := Open(t.Context(), []node.Target{{Name: "root@node0", Shell: shell}}, program, func(string) {})
	if err != nil || r.Nodes[0].Member != "node0" {
		t.Fatalf("got %+v, %v", r, err)
	}
	for peerURL, own := range map[string]bool{"https://10.0.0.1:2380": true, "https://10.9.0.1:2380": false} {
		if err := r.BelongTo([]discover.Pod{{Node: "node0", PeerURLs: []string{peerURL}}}); (err == nil) != own {
			t.Errorf("if the kubeconfig's node0 has %s: %v", peerURL, err)
		}
	}
	r.Nodes = append(r.Nodes, &Node{State: State{Host: "10.0.0.2"}})
	if err := r.BelongTo([]discover.Pod{{Node: "node0", PeerURLs: []string{"https://10.0.0.1:2380"}}}); err != nil {
		t.Errorf("if Kubernetes lacks the pod of node1: %v", err)
	}
}

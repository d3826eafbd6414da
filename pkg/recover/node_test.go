package recover

import (
	"context"
	"crypto/tls"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

// files are the files below a folder: path → content.
func files(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		name, _ := filepath.Rel(dir, path)
		found[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func put(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestInstall begins at every point where a process may have been killed, and either continues or rolls back.
func TestInstall(t *testing.T) {
	type state = map[string]string
	for name, states := range map[string][]state{
		"with old data": {
			{"member/db": "old", "recover/new/member/db": "new"},
			{"recover/old/member/db": "old", "recover/new/member/db": "new"},
			{"recover/old/member/db": "old", "member/db": "new"},
		},
		"the old data is a broken file": {
			{"member": "old", "recover/new/member/db": "new"},
			{"recover/old/member": "old", "recover/new/member/db": "new"},
			{"recover/old/member": "old", "member/db": "new"},
		},
		"without old data": {
			{"recover/new/member/db": "new"},
			{"member/db": "new"},
		},
	} {
		for _, from := range states {
			for _, test := range []struct {
				do   func(*Node, context.Context) error
				want state
			}{{(*Node).install, states[len(states)-1]}, {(*Node).reinstall, states[0]}} {
				n := &Node{nodecheck.Node{DataDir: t.TempDir()}}
				put(t, n.DataDir, from)
				if err := os.MkdirAll(n.fresh(), 0o700); err != nil {
					t.Fatal(err)
				}
				for range 2 { // the second time changes nothing
					if err := test.do(n, t.Context()); err != nil {
						t.Errorf("%s, from %v: %v", name, from, err)
					}
					if diff := cmp.Diff(test.want, files(t, n.DataDir)); diff != "" {
						t.Errorf("%s, from %v (-want +got):\n%s", name, from, diff)
					}
				}
			}
		}
	}
}

// The parts by the names of their programs.
const (
	etcdPod      = "etcd"
	apiServerPod = "kube-apiserver"
)

var (
	controllerPods = []string{"kube-controller-manager", "kube-scheduler"}
	allPods        = append([]string{etcdPod, apiServerPod}, controllerPods...)
)

func (n *Node) manifest(pod string) string { return n.Runner().Config(node.Part(pod)) }

// A journal without a kind of host is of static pods. One with an unknown kind must not be continued as if it were.
func TestKindInTheJournal(t *testing.T) {
	j := &Journal{Node: Node{nodecheck.Node{Kubernetes: t.TempDir()}}}
	if err := j.write(); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadJournal(j.Node.Kubernetes); err != nil || got.Node.Runner() != (node.StaticPods{Kubernetes: j.Node.Kubernetes}) {
		t.Errorf("got %+v, %v", got, err)
	}
	j.Node.Kind = "future"
	if err := j.write(); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadJournal(j.Node.Kubernetes); err == nil || !strings.Contains(err.Error(), `"future"`) {
		t.Errorf("with an unknown kind: %v", err)
	}
}

// TestAnswers has an API server that refuses anonymous requests.
func TestAnswers(t *testing.T) {
	authority := certs.NewAuthority("kubernetes")
	pair := authority.Issue(certs.Leaf{Names: []string{"kubernetes"}})
	certificate, err := tls.X509KeyPair(pair.CertPEM, pair.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	const crash = 0
	for toAdmin, want := range map[int]bool{
		http.StatusOK: true, http.StatusUnauthorized: true,
		http.StatusForbidden: false, http.StatusInternalServerError: false, http.StatusServiceUnavailable: false, crash: false,
	} {
		server := httptest.NewUnstartedServer(nil)
		server.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.TLS.ServerName == "kubernetes": // the administrator's client uses the address
				w.WriteHeader(http.StatusForbidden)
			case toAdmin == crash:
				server.Listener.Close()
				panic(http.ErrAbortHandler)
			default:
				w.WriteHeader(toAdmin)
			}
		})
		server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
		server.StartTLS()
		n := &Node{nodecheck.Node{Kubernetes: t.TempDir(), APIServer: server.Listener.Addr().String()}}
		put(t, n.Kubernetes, map[string]string{"pki/ca.crt": string(authority.CertPEM), "admin.conf": adminConfig})
		if err := n.AskAPIServer(t.Context()); (err == nil) != want {
			t.Errorf("with status %d for the administrator: %v", toAdmin, err)
		}
		server.Close()
	}
}

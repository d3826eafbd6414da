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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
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
				n := &Node{DataDir: t.TempDir()}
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

// TestHold takes manifests away and gives them back. It never writes over one.
func TestHold(t *testing.T) {
	n := &Node{Kubernetes: t.TempDir()}
	before := map[string]string{"manifests/etcd.yaml": "kind: Pod", "manifests/other.yaml": "other", "recover/journal.json": "{}"}
	put(t, n.Kubernetes, before)
	for range 2 {
		if stopped, err := n.hold(etcdPod); !stopped || err != nil {
			t.Errorf("hold = %t, %v", stopped, err)
		}
	}
	held := map[string]string{"recover/etcd.yaml": "kind: Pod", "manifests/other.yaml": "other", "recover/journal.json": "{}"}
	if diff := cmp.Diff(held, files(t, n.Kubernetes)); diff != "" {
		t.Errorf("held (-want +got):\n%s", diff)
	}
	for range 2 {
		if err := n.release(etcdPod); err != nil {
			t.Error(err)
		}
	}
	if diff := cmp.Diff(before, files(t, n.Kubernetes)); diff != "" {
		t.Errorf("released (-want +got):\n%s", diff)
	}
	put(t, n.Kubernetes, map[string]string{"recover/etcd.yaml": "another"})
	if _, err := n.hold(etcdPod); err == nil {
		t.Error("it has two manifests, and chose one")
	}
}

func TestSecondManifest(t *testing.T) {
	n := &Node{Kubernetes: t.TempDir()}
	pod := func(name string) string { return "metadata: {name: " + name + "}" }
	for _, name := range append([]string{"etcd-events", "kube-vip"}, allPods...) {
		put(t, n.Kubernetes, map[string]string{"manifests/" + name + ".yaml": pod(name), "manifests/." + name + ".swp": pod(name)})
	}
	if err := n.checkManifests(); err != nil {
		t.Fatal(err)
	}
	put(t, n.Kubernetes, map[string]string{"manifests/etcd.yaml.bak": pod("etcd")})
	if err := n.checkManifests(); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "etcd.yaml.bak") {
		t.Errorf("with a copy: %v", err)
	}
}

// TestAnswers has an API server that refuses anonymous requests.
func TestAnswers(t *testing.T) {
	authority := etcdtest.NewAuthority(t, "kubernetes")
	pair := authority.Issue(etcdtest.Leaf{Names: []string{"kubernetes"}})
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
		n := &Node{Kubernetes: t.TempDir(), APIServer: server.Listener.Addr().String()}
		put(t, n.Kubernetes, map[string]string{"pki/ca.crt": string(authority.PEM), "admin.conf": adminConfig})
		if err := n.answers(t.Context()); (err == nil) != want {
			t.Errorf("with status %d for the administrator: %v", toAdmin, err)
		}
		server.Close()
	}
}

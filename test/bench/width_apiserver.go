//go:build unix

package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"k8s.io/client-go/util/keyutil"

	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
	"github.com/kubectl-etcd/kubectl-etcd/test/cluster/binaries"
	"github.com/kubectl-etcd/kubectl-etcd/test/process"
)

// startRealAPIServer starts a kube-apiserver on the lab's etcd. It compacts nothing, and no controller acts on the story's objects.
func (l *lab) startRealAPIServer(ctx context.Context) error {
	programs, err := binaries.Programs(ctx, os.Stderr)
	if err != nil {
		return err
	}
	authority, token := certs.NewAuthority("kubernetes"), rand.Text()
	leaf := authority.Issue(certs.Leaf{CommonName: "kube-apiserver"})
	accounts, err := keyutil.MakeEllipticPrivateKeyPEM()
	for name, content := range map[string][]byte{
		"api.crt": leaf.CertPEM, "api.key": leaf.KeyPEM, "accounts.key": accounts, "tokens.csv": []byte(token + ",admin,admin,system:masters\n"),
	} {
		err = errors.Join(err, os.WriteFile(l.file(name), content, 0o600))
	}
	if err != nil {
		return err
	}
	address, said := strings.TrimPrefix(freeURL(), "http://"), &lineBuffer{}
	host, port, _ := strings.Cut(address, ":")
	c := exec.CommandContext(ctx, filepath.Join(programs, "kube-apiserver"), "--etcd-servers="+l.endpoint, "--etcd-compaction-interval=0",
		"--bind-address="+host, "--secure-port="+port, "--advertise-address="+host, "--endpoint-reconciler-type=none",
		"--tls-cert-file="+l.file("api.crt"), "--tls-private-key-file="+l.file("api.key"), "--token-auth-file="+l.file("tokens.csv"),
		"--authorization-mode=RBAC", "--service-cluster-ip-range=10.96.0.0/12", "--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+l.file("accounts.key"), "--service-account-signing-key-file="+l.file("accounts.key"))
	c.Stdout, c.Stderr = said, said
	if err := c.Start(); err != nil {
		return err
	}
	l.stops = append(l.stops, func() { _ = c.Process.Kill(); _ = c.Wait() })
	l.api = apiProxy(address, authority.CertPEM, token)
	direct, stop := new(meter).serve(l.api)
	l.stops = append(l.stops, stop)
	l.apiProcess = serverProcess{pid: c.Process.Pid, url: direct}
	if err := awaitPages(ctx, direct, "/readyz", "/apis/example.com/v1/widgets?resourceVersion=0&labelSelector=none"); err != nil {
		return fmt.Errorf("%w: %.4000s", err, said)
	}
	return nil
}

// awaitPages waits until a server has answered each page.
func awaitPages(ctx context.Context, server string, pages ...string) error {
	ctx, cancel := context.WithTimeout(ctx, cellLimit)
	defer cancel()
	for len(pages) > 0 {
		switch err := process.Answers(ctx, server+pages[0]); {
		case err == nil:
			pages = pages[1:]
		case ctx.Err() != nil:
			return err
		default:
			time.Sleep(200 * time.Millisecond)
		}
	}
	return nil
}

// apiProxy passes requests on to an API server, with a token.
func apiProxy(address string, ca []byte, token string) http.Handler {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &httputil.ReverseProxy{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true},
		ErrorLog:  log.New(io.Discard, "", 0), // clients end their watches by leaving
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "https", Host: address})
			r.Out.Header.Set("Authorization", "Bearer "+token)
		},
	}
}

// machinePaths are the requests for a control plane's machines, which the lab doesn't have.
var machinePaths = regexp.MustCompile(`^/(version|api/v1/(nodes|pods|namespaces/kube-system/pods))(/|$)`)

// withMachines lets a stand-in answer for the machines, and the real API server, if the lab has one, for all else.
func (l *lab) withMachines(standIn http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.api == nil || machinePaths.MatchString(r.URL.Path) {
			standIn.ServeHTTP(w, r)
		} else {
			l.api.ServeHTTP(w, r)
		}
	})
}

// Package serve provides a read-only Kubernetes API that shows a cluster as it was at one revision.
//
// [Start] serves a [past.Source] on the loopback address, and writes a kubeconfig for it. Objects are shown in the
// versions in which they are stored, because only Kubernetes itself can convert them. Each request reads the values
// that it needs from the source. None are kept in memory.
package serve

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// Options are the options of [Start]. If only one of Revision and Time is set, Start finds the other.
type Options struct {
	Source    past.Source
	Revision  int64
	Time      time.Time // for the ages of objects
	Name      string    // shown to users, for example "14:03"
	Prefix    string    // prefix of all keys: "/registry/", unless the API server has another --etcd-prefix
	Namespace string    // kubectl's default namespace
}

// Server serves one revision until it is closed.
type Server struct {
	Options
	dir        string // contains the kubeconfig and kubectl's cache; only this user can open it
	release    func() // ends the process that removes dir if this one is killed
	token      string
	http       *http.Server
	resources  []*resource
	kubernetes string // the version of Kubernetes
}

// Start starts to serve. Close the server to stop it.
func Start(ctx context.Context, o Options) (_ *Server, err error) {
	s := &Server{Options: o, token: rand.Text()}
	if err := s.findMoment(ctx); err != nil {
		return nil, err
	}
	if s.resources, err = s.findResources(ctx); err != nil {
		return nil, fmt.Errorf("find the resources of revision %d: %w", s.Revision, err)
	}
	certificate, err := newCertificate()
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("serve the past: %w", err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close(), ignoreClosed(listener.Close()))
		}
	}()
	if s.dir, err = os.MkdirTemp("", "kubectl-etcd-at-"); err != nil { // with mode 0700
		return nil, err
	}
	s.release = removeWhenKilled(s.dir)
	if err := s.writeKubeconfig(listener.Addr().String(), certificate.Certificate[0]); err != nil {
		return nil, err
	}
	s.http = &http.Server{
		Handler: http.StripPrefix("/"+filepath.Base(s.dir), s), TLSConfig: &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{certificate}},
		ReadHeaderTimeout: 10 * time.Second,
		ErrorLog:          log.New(io.Discard, "", 0), // clients get their errors as answers
	}
	go func() { _ = s.http.ServeTLS(listener, "", "") }() // Close ends it
	return s, nil
}

// findMoment sets Revision or Time if it is missing. Without Leases in etcd, the time of a revision stays unknown.
func (s *Server) findMoment(ctx context.Context) error {
	if s.Revision > 0 && !s.Time.IsZero() {
		return nil
	}
	clock, err := past.FindClock(ctx, s.Source, s.Prefix)
	switch {
	case err != nil:
	case s.Revision > 0:
		s.Time, err = clock.TimeOf(ctx, s.Revision)
	default:
		s.Revision, err = clock.RevisionAt(ctx, s.Time)
	}
	if s.Revision > 0 && errors.Is(err, past.ErrNoClock) {
		return nil
	}
	return err
}

func ignoreClosed(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Close ends all connections, and removes the kubeconfig.
func (s *Server) Close() error {
	var err error
	if s.http != nil {
		err = s.http.Close()
	}
	if s.dir != "" {
		err = errors.Join(err, os.RemoveAll(s.dir))
		s.release()
	}
	return err
}

// Kubeconfig returns the path of the kubeconfig.
func (s *Server) Kubeconfig() string { return filepath.Join(s.dir, "config") }

func (s *Server) writeKubeconfig(address string, certificate []byte) error {
	const name = "past"
	config := clientcmdapi.NewConfig()
	config.Clusters[name] = &clientcmdapi.Cluster{
		// kubectl caches the resources of an address for hours. The path is different for each server, even if the port is
		// the same.
		Server:                   "https://" + address + "/" + filepath.Base(s.dir),
		CertificateAuthorityData: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
	}
	config.AuthInfos[name] = &clientcmdapi.AuthInfo{Token: s.token}
	config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name, Namespace: s.Namespace}
	config.CurrentContext = name
	if err := clientcmd.WriteToFile(*config, s.Kubeconfig()); err != nil { // with mode 0600
		return fmt.Errorf("write kubeconfig: %w", err)
	}
	return nil
}

// authorized reports whether a request has the token. Other users of this machine can reach the port too.
func (s *Server) authorized(r *http.Request) bool {
	return subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte("Bearer "+s.token)) == 1
}

// newCertificate returns a self-signed certificate for the loopback address.
func newCertificate() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("generate key: %w", err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // only this server uses it
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("make certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

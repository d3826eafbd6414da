package agent

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"slices"
	"testing"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"github.com/kubectl-etcd/kubectl-etcd/test/s3"
)

func TestTrust(t *testing.T) {
	endpoint, ca := s3.ListenTLS(t, func(http.ResponseWriter, *http.Request) {})
	next := s3.NewCA(t).PEM
	var public []byte
	for root := range bundle.Roots() {
		public = append(public, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.PEM)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	for name, test := range map[string]struct {
		given, bundle, missing, named []byte
		leftOut                       bool
	}{
		"from the system":    {missing: ca.PEM},
		"given":              {given: ca.PEM, bundle: ca.PEM},
		"a private bundle":   {bundle: slices.Concat(ca.PEM, next), missing: slices.Concat(ca.PEM, next), named: slices.Concat(ca.PEM, next)},
		"among public roots": {bundle: slices.Concat(public, next, ca.PEM), missing: ca.PEM, leftOut: true},
		"only public roots":  {bundle: public, missing: ca.PEM},
	} {
		trust := newTrust(test.given, test.bundle)
		request, err := http.NewRequestWithContext(trust.Watch(t.Context()), http.MethodGet, endpoint, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Do(request); err != nil {
			t.Fatal(err)
		}
		if named, leftOut := trust.Named(); !bytes.Equal(trust.Missing(), test.missing) || !bytes.Equal(named, test.named) || leftOut != test.leftOut {
			t.Errorf("%s: missing %q, named %q, left out %t", name, LoginNames(trust.Missing()), LoginNames(named), leftOut)
		}
	}
}

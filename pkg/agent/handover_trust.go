package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http/httptrace"
	"slices"
	"sync"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// Trust finds the CAs that this machine trusts for a store, and the agents would not. It looks at the connections
// themselves, because such a CA may be in any of several files, or in the system's key chain.
type Trust struct {
	given   []*x509.Certificate
	bundles [][]*x509.Certificate

	mu     sync.Mutex
	chains [][][]*x509.Certificate // for each connection
}

// newTrust takes the certificates that the agents get anyway, and the files of CAs that the user's settings name, in PEM.
func newTrust(given []byte, bundles ...[]byte) *Trust {
	t := &Trust{given: certificates(given)}
	for _, file := range bundles {
		t.bundles = append(t.bundles, certificates(file))
	}
	return t
}

// All returns all certificates that newTrust got, in PEM.
func (t *Trust) All() []byte { return encode(slices.Concat(t.given, slices.Concat(t.bundles...))) }

// Watch returns a context for the requests whose connections Missing judges.
func (t *Trust) Watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{TLSHandshakeDone: func(state tls.ConnectionState, err error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		if err == nil && len(state.VerifiedChains) > 0 {
			t.chains = append(t.chains, state.VerifiedChains)
		}
	}})
}

// Missing returns the CAs, in PEM, that the agents need for the watched connections. A file of private CAs is taken as a
// whole, because it may have the next CA too.
func (t *Trust) Missing() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	var missing []*x509.Certificate
	for _, chains := range t.chains {
		if slices.ContainsFunc(slices.Concat(chains...), func(c *x509.Certificate) bool { return isPublic(c) || slices.ContainsFunc(t.given, c.Equal) }) {
			continue
		}
		root := chains[0][len(chains[0])-1]
		missing = append(missing, root)
		for _, file := range t.bundles {
			if slices.ContainsFunc(file, root.Equal) && !slices.ContainsFunc(file, isPublic) {
				missing = append(missing, file...)
			}
		}
	}
	return t.notGiven(missing)
}

// Named is Missing for a store that can't be tried. It returns the files that have only private CAs. It reports whether it
// has left out a file with both kinds, in which nothing tells a company's CA from a public one that is no longer trusted.
func (t *Trust) Named() (missing []byte, leftOut bool) {
	var private []*x509.Certificate
	for _, file := range t.bundles {
		if !slices.ContainsFunc(file, isPublic) {
			private = append(private, file...)
		} else if len(t.given) == 0 && slices.ContainsFunc(file, func(c *x509.Certificate) bool { return !isPublic(c) }) {
			leftOut = true
		}
	}
	return t.notGiven(private), leftOut
}

func (t *Trust) notGiven(list []*x509.Certificate) []byte {
	var kept []*x509.Certificate
	for _, c := range list {
		if !slices.ContainsFunc(t.given, c.Equal) && !slices.ContainsFunc(kept, c.Equal) {
			kept = append(kept, c)
		}
	}
	return encode(kept)
}

// publicKeys has the keys of the built-in public roots. A root may have several certificates.
var publicKeys = sync.OnceValue(func() map[string]bool {
	keys := map[string]bool{}
	for root := range bundle.Roots() {
		if c, err := x509.ParseCertificate(root.Certificate); err == nil {
			keys[string(c.RawSubjectPublicKeyInfo)] = true
		}
	}
	return keys
})

func isPublic(c *x509.Certificate) bool { return publicKeys()[string(c.RawSubjectPublicKeyInfo)] }

// LoginNames returns the subjects of the certificates in PEM.
func LoginNames(file []byte) (names []string) {
	for _, c := range certificates(file) {
		names = append(names, c.Subject.String())
	}
	return names
}

func certificates(file []byte) (list []*x509.Certificate) {
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			list = append(list, c)
		}
	}
	return list
}

func encode(list []*x509.Certificate) (file []byte) {
	for _, c := range list {
		file = append(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return file
}

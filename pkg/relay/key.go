package relay

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"
)

// Pin identifies a public key: it is the SHA-256 of the SubjectPublicKeyInfo in its certificate
// (RFC 7469 section 2.4).
type Pin [sha256.Size]byte

// pinPrefix is the prefix of curl's --pinnedpubkey, but with one slash.
const pinPrefix = "sha256/"

func (p Pin) String() string { return pinPrefix + base64.StdEncoding.EncodeToString(p[:]) }

// ParsePin reads what String writes.
func ParsePin(text string) (Pin, error) {
	encoded, ok := strings.CutPrefix(text, pinPrefix)
	sum, err := base64.StdEncoding.Strict().DecodeString(encoded)
	if !ok || err != nil || len(sum) != sha256.Size {
		return Pin{}, fmt.Errorf("%q is not a pin of the form %s<base64>", text, pinPrefix)
	}
	return Pin(sum), nil
}

// Key is a key pair for one run. It exists only in memory.
type Key struct {
	certificate tls.Certificate
	pin         Pin
}

// NewKey generates a key pair. TLS needs a certificate for it, but the peers compare only the
// key, so the certificate's fields don't matter.
func NewKey() (*Key, error) {
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("generate key: %w", err)
	}
	return certify(private)
}

// DeriveKey derives a key pair from a secret and a purpose. Everyone who knows the secret gets the same pair.
func DeriveKey(secret []byte, purpose string) (*Key, error) {
	seed, err := hkdf.Key(sha256.New, secret, nil, purpose, ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("derive key: %w", err)
	}
	return certify(ed25519.NewKeyFromSeed(seed))
}

func certify(private ed25519.PrivateKey) (*Key, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // RFC 5280: no expiry; clocks differ
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, fmt.Errorf("certify key: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("certify key: %w", err)
	}
	return &Key{
		certificate: tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf},
		pin:         pinOf(leaf),
	}, nil
}

// Pin returns the pin of k's public key.
func (k *Key) Pin() Pin { return k.pin }

func pinOf(c *x509.Certificate) Pin { return sha256.Sum256(c.RawSubjectPublicKeyInfo) }

// errPin is the error of a handshake with a peer that has another key.
var errPin = errors.New("it has a different key")

// config returns the TLS configuration for either end of a relay.
func (k *Key) config(peer Pin) *tls.Config { return k.Config(peer, protocol) }

// Config returns the TLS configuration for either end of a connection. It accepts only a peer with
// the given key, which speaks the protocol.
func (k *Key) Config(peer Pin, protocol string) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{k.certificate},
		NextProtos:             []string{protocol},
		SessionTicketsDisabled: true, // so that every handshake proves the peer's key
		InsecureSkipVerify:     true, // VerifyConnection checks the pin instead; there is no CA and no host name
		ClientAuth:             tls.RequireAnyClientCert,
		VerifyConnection: func(state tls.ConnectionState) error {
			if len(state.PeerCertificates) == 0 || pinOf(state.PeerCertificates[0]) != peer {
				return errPin
			}
			if state.NegotiatedProtocol != protocol { // TLS accepts a peer that doesn't use ALPN
				return fmt.Errorf("it speaks %q instead of %s", state.NegotiatedProtocol, protocol)
			}
			return nil
		},
	}
}

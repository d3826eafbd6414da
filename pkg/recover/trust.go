package recover

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
)

// protocol names the purpose of the shared key. It changes when nodes of two versions can't work together.
const protocol = "kubectl-etcd-recover/1"

// asMember is offered in a TLS handshake by a node that proves itself with its member's certificate.
const asMember = protocol + "/member"

// trust has the ways in which this node and another one prove to each other that they belong to one control plane, so
// that no password has to be copied. One of them may be nil.
type trust struct {
	shared *tls.Config // by the private key of a CA
	member *tls.Config // by etcd's peer certificate, for nodes with an external CA
}

func (n *Node) trust() (trust, error) {
	shared, noKey := sharedConfig(n.Runner().Keys().Shared)
	member, noCertificate := memberConfig(n.File(node.Etcd, "peer-trusted-ca-file"), n.File(node.Etcd, "peer-cert-file"), n.File(node.Etcd, "peer-key-file"))
	if noKey != nil && noCertificate != nil {
		return trust{}, fmt.Errorf("this node can't prove itself to the others: read the key of etcd's CA: %w; read etcd's peer certificate: %w", noKey, noCertificate)
	}
	return trust{shared, member}, nil
}

// sharedConfig returns the TLS config for nodes that have the same private key of a CA.
func sharedConfig(path string) (*tls.Config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s is not a PEM file", path)
	}
	key, err := relay.DeriveKey(block.Bytes, protocol)
	if err != nil {
		return nil, err
	}
	return key.Config(key.Pin(), "http/1.1"), nil
}

// memberConfig returns the TLS config for nodes that have a certificate for servers from the CA of etcd's peers. One
// that is only for clients doesn't count, also not at the calling end: etcd's users may have it, with fewer rights.
func memberConfig(authority, certificate, key string) (*tls.Config, error) {
	config, err := node.LoadTLS(authority, certificate, key)
	if err != nil {
		return nil, err
	}
	config.MinVersion, config.SessionTicketsDisabled, config.ClientAuth = tls.VersionTLS13, true, tls.RequireAnyClientCert
	config.VerifyConnection = func(s tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
		for _, c := range s.PeerCertificates[1:] {
			options.Intermediates.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(options)
		return err
	}
	return config, nil
}

// server returns the config for answering other nodes, in the way that each asks for.
func (t trust) server() *tls.Config {
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		config := t.shared
		if slices.Contains(hello.SupportedProtos, asMember) {
			config = t.member
		}
		if config == nil {
			return nil, errors.ErrUnsupported
		}
		return config, nil
	}}
}

// dial connects to another node, in the first way that both have.
func (t trust) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: deadline.Scale(ctx, 2*answerLimit)}, Config: t.shared}
	if t.shared != nil {
		conn, err = dialer.DialContext(ctx, network, address)
		if failed, ok := errors.AsType[*net.OpError](err); err == nil || t.member == nil || ok && failed.Op == "dial" {
			return conn, err
		}
	}
	dialer.Config = t.member.Clone()
	dialer.Config.NextProtos = []string{asMember}
	return dialer.DialContext(ctx, network, address)
}

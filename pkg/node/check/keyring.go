package check

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/tlsutil"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// Role is what a certificate is for. The values are kubeadm's names.
type Role string

// The roles.
const (
	Server    Role = "etcd-server"
	Peer      Role = "etcd-peer"
	APIClient Role = "apiserver-etcd-client"
	OwnClient Role = "etcd-healthcheck-client"

	apiServing Role = "apiserver"
)

// Certificate is a certificate on the node, with what it has to fit.
type Certificate struct {
	Role          Role
	File, KeyFile string
	Present       []string            // those of the two that exist
	Err           error               // why it can't be loaded with its key
	Chain         []*x509.Certificate // its own first
	Authority     []*x509.Certificate // that the other side trusts; nil if it is not known
	Hosts         []string            // at which others reach it
	Calls         bool                // a peer shows it as a client too
}

// FileFlag is a flag of etcd or the API server that names a file.
type FileFlag struct {
	Name, File string
	Manifest   string
}

// Trust is a file with the CAs that one side accepts.
type Trust struct {
	FileFlag
	Checks   Role // the certificate on this node that has to fit it
	CAs      []*x509.Certificate
	Err      error // why the file can't be used
	OtherKey bool  // the key next to it is not its own
}

// keyring has the certificates and the CAs of a node.
type keyring struct {
	trusts       []Trust
	certificates []Certificate
}

// readKeyring reads those of etcd, and of the API server as its client. find returns a flag with the path at which this
// process finds its file, which is empty if there is none.
func readKeyring(find func(part node.Part, flag string) FileFlag, hosts map[Role][]string, peerCalls bool) (k keyring) {
	k.addTrust(find(node.Etcd, "trusted-ca-file"), APIClient)
	k.addTrust(find(node.Etcd, "peer-trusted-ca-file"), Peer)
	k.addTrust(find(node.APIServer, "etcd-cafile"), Server)
	add := func(role Role, part node.Part, certificate, key string) {
		k.add(Certificate{Role: role, File: find(part, certificate).File, KeyFile: find(part, key).File, Hosts: hosts[role], Calls: role == Peer && peerCalls})
	}
	add(Server, node.Etcd, "cert-file", "key-file")
	add(Peer, node.Etcd, "peer-cert-file", "peer-key-file")
	add(APIClient, node.APIServer, "etcd-certfile", "etcd-keyfile")
	return k
}

// showsPeerCertificate reports whether an etcd with these settings logs in to its peers with its --peer-cert-file.
func showsPeerCertificate(setting func(flag string) string) bool {
	asked := setting("peer-client-cert-auth") == "true" || setting("peer-trusted-ca-file") != ""
	return asked && setting("peer-client-cert-file") == ""
}

// trustOf returns the CA file that checks the certificates of a role. It is zero if there is none.
func (k keyring) trustOf(role Role) Trust {
	if role == OwnClient {
		role = APIClient
	}
	if at := slices.IndexFunc(k.trusts, func(t Trust) bool { return t.Checks == role }); at >= 0 {
		return k.trusts[at]
	}
	return Trust{}
}

// add loads a certificate with its key. Its CA must have been added before.
func (k *keyring) add(c Certificate) {
	if c.File == "" {
		return
	}
	c.Authority = k.trustOf(c.Role).CAs
	c.Chain, c.Err = readPair(c.File, c.KeyFile)
	c.Present = slices.DeleteFunc(slices.Compact([]string{c.File, c.KeyFile}), func(name string) bool {
		_, err := os.Lstat(name)
		return errors.Is(err, fs.ErrNotExist)
	})
	k.certificates = append(k.certificates, c)
}

var errNoCA = errors.New("it has no certificate")

// addTrust loads a CA file, unless only root may read it.
func (k *keyring) addTrust(flag FileFlag, checks Role) {
	t := Trust{FileFlag: flag, Checks: checks, CAs: readAuthority(flag.File)}
	_, t.Err = readPEM(t.File)
	switch {
	case t.File == "" || errors.Is(t.Err, fs.ErrPermission):
		return
	case t.Err != nil:
	case t.CAs == nil:
		t.Err = errNoCA
	default:
		t.Err = parseCAs(flag)
	}
	if name, ok := strings.CutSuffix(t.File, ".crt"); ok && len(t.CAs) == 1 {
		_, err := readPair(t.File, name+".key")
		t.OtherKey = err != nil && strings.Contains(err.Error(), "does not match") // crypto/tls has no type for it
	}
	k.trusts = append(k.trusts, t)
}

// parseCAs returns why a part would not start with the CAs in the file of a flag. etcd and its client refuse a file with
// anything else than certificates, and Kubernetes skips that.
func parseCAs(flag FileFlag) error {
	if flag.Name == "client-ca-file" {
		return parseBundle(flag.File, "")
	}
	_, err := tlsutil.NewCertPool([]string{flag.File})
	return err
}

// readPEM refuses a pipe, because reading one could block for ever.
func readPEM(name string) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && (!info.Mode().IsRegular() || info.Size() > 1<<20) {
		return nil, fmt.Errorf("%s is no PEM file", name)
	}
	return os.ReadFile(name)
}

func readPair(certFile, keyFile string) (chain []*x509.Certificate, err error) {
	cert, err := readPEM(certFile)
	if err != nil {
		return nil, err
	}
	key, err := readPEM(keyFile)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificates(slices.Concat(pair.Certificate...))
}

// readAuthority returns the certificates in a file, or nil if it can't be read.
func readAuthority(name string) (all []*x509.Certificate) {
	data, err := readPEM(name)
	if err != nil {
		return nil
	}
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			all = append(all, c)
		}
	}
	return all
}

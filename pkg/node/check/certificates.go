package check

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Role is what a certificate is for. The values are kubeadm's names.
type Role string

// The roles.
const (
	Server    Role = "etcd-server"
	Peer      Role = "etcd-peer"
	APIClient Role = "apiserver-etcd-client"
	OwnClient Role = "etcd-healthcheck-client"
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

func readCertificates(root string, s *State) (all []Certificate) {
	own := s.Pods[0]
	file := func(flag string) string {
		if name := own.Settings[flag].Value; path.IsAbs(name) {
			return filepath.Join(root, name)
		}
		return ""
	}
	if s.Manifest != "" {
		pod, err := discover.ReadStaticPod(s.Manifest)
		if err != nil {
			s.noteUnread(s.Manifest, err)
			return nil
		}
		for _, flag := range []string{"cert-file", "key-file", "peer-cert-file", "peer-key-file"} {
			s.noteUnmounted(pod, FileFlag{flag, own.Settings[flag].Value, s.Manifest})
		}
		file = func(flag string) string { return onNode(root, pod, own.Settings[flag].Value) }
	}
	clients := s.readTrust(FileFlag{"trusted-ca-file", file("trusted-ca-file"), s.Manifest}, APIClient)
	peers := s.readTrust(FileFlag{"peer-trusted-ca-file", file("peer-trusted-ca-file"), s.Manifest}, Peer)
	wanted := []Certificate{
		{Role: Server, File: file("cert-file"), KeyFile: file("key-file"), Hosts: hostsOf(own.ClientURLs)},
		{Role: Peer, File: file("peer-cert-file"), KeyFile: file("peer-key-file"), Hosts: hostsOf(own.PeerURLs), Authority: peers},
	}
	alone := s.Data.Database != nil && len(s.Data.Database.Members) == 1
	wanted[1].Calls = !alone && own.Settings["peer-client-cert-file"].Value == "" && peers != nil
	if a := s.APIServer; a != nil {
		wanted[0].Authority = s.readTrust(FileFlag{"etcd-cafile", a.ca, a.Manifest}, Server)
		wanted = append(wanted, Certificate{Role: APIClient, File: a.cert, KeyFile: a.key, Authority: clients})
	} else if cert := filepath.Join(filepath.Dir(wanted[0].File), "client.crt"); s.system().ID == distro.K3s && len(newest(cert)) > 0 {
		// Its API server has no manifest.
		wanted = append(wanted, Certificate{Role: APIClient, File: cert, KeyFile: strings.TrimSuffix(cert, ".crt") + ".key", Authority: clients})
	}
	if known := s.LocalCluster.Certificates; len(known) > 0 && strings.HasSuffix(known[0].Cert, "healthcheck-client.crt") {
		wanted = append(wanted, Certificate{Role: OwnClient, File: known[0].Cert, KeyFile: known[0].Key, Authority: clients})
	}
	for _, c := range wanted {
		if c.File == "" || c.KeyFile == "" {
			continue
		}
		c.Chain, c.Err = readPair(c.File, c.KeyFile)
		c.Present = slices.DeleteFunc(slices.Compact([]string{c.File, c.KeyFile}), func(name string) bool {
			_, err := os.Lstat(name)
			return errors.Is(err, fs.ErrNotExist)
		})
		// On a mounted disk, a symbolic link may lead nowhere.
		optional := errors.Is(c.Err, fs.ErrNotExist) && (!s.Live || c.Role == OwnClient)
		if errors.Is(c.Err, fs.ErrPermission) {
			s.noteUnread(c.File, c.Err)
		} else if !optional {
			all = append(all, c)
		}
	}
	return all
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

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certificates {
		pool.AddCert(c)
	}
	return pool
}

// flaw is what is wrong with a certificate.
type flaw struct {
	text      string // the end of a sentence about it; empty if nothing is wrong
	renewable bool   // only its dates are wrong
	early     bool   // it is not valid yet
	misnamed  bool   // only a name is missing
}

func (c Certificate) flaw(now time.Time) flaw {
	if c.Err != nil {
		return flaw{text: "can't be loaded: " + strings.TrimPrefix(c.Err.Error(), "tls: ")}
	}
	leaf, intermediates := c.Chain[0], poolOf(c.Chain[1:])
	if c.Authority != nil {
		_, err := leaf.Verify(x509.VerifyOptions{
			Roots: poolOf(c.Authority), Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
		})
		if errors.As(err, new(x509.UnknownAuthorityError)) {
			return flaw{text: "is not signed by etcd's CA"}
		}
	}
	switch {
	case now.After(leaf.NotAfter):
		return flaw{text: "expired at " + leaf.NotAfter.UTC().Format(time.RFC3339), renewable: true}
	case now.Before(leaf.NotBefore):
		return flaw{text: "is not valid before " + leaf.NotBefore.UTC().Format(time.RFC3339), renewable: true, early: true}
	case UsageFlaw(leaf, c.sides()) != "":
		return flaw{text: UsageFlaw(leaf, c.sides())}
	case len(c.Hosts) > 0 && !slices.ContainsFunc(c.Hosts, func(host string) bool { return leaf.VerifyHostname(host) == nil }):
		return flaw{text: "is not for this node's address " + c.Hosts[0], misnamed: true}
	}
	return flaw{}
}

// sides returns the ends of a connection at which the certificate is shown.
func (c Certificate) sides() (sides Side) {
	if c.Role == Server || c.Role == Peer {
		sides = ServerSide
	}
	if c.Role == APIClient || c.Role == OwnClient || c.Calls {
		sides |= ClientSide
	}
	return sides
}

// certificateFault returns one fault for all certificates, because they are usually copied, and expire, together.
func (s *State) certificateFault(among []Certificate, now time.Time) (faults []Fault) {
	var first Certificate
	var broken []Certificate
	var worst flaw
	f := Fault{Kind: Certificates}
	for _, c := range among {
		found := c.flaw(now)
		if found.text == "" || found.misnamed && s.isOfPeer(c.Hosts[0]) { // then the flag is wrong
			continue
		}
		if len(broken) == 0 || worst.renewable && !found.renewable {
			first, worst = c, found
		}
		broken = append(broken, c)
		f.Stops = f.Stops || c.Role == Server && !found.misnamed || c.Role == Peer
		switch {
		case c.Role == OwnClient: // only tools such as this one use it
		case found.misnamed:
			f.Level = cmp.Or(f.Level, etcd.LevelWarning)
		default:
			f.Level = etcd.LevelCritical
		}
	}
	if len(broken) == 0 {
		return nil
	}
	f.Cause = fmt.Sprintf("the certificate %s %s", first.File, worst.text)
	if first.Role == APIClient {
		f.Cause = "the API server on this node can't use etcd: " + f.Cause
	}
	switch system := s.system(); {
	case system.Known() && worst.early:
		f.Fix = say("correct this node's clock, which shows %s; if it is right: %s", now.UTC().Format(time.RFC3339), system.Renew())
	case system.Known() && !system.Plain() && !worst.renewable: // it makes those that are missing
		f.Fix = say("move %s and its key away; %s", first.File, system.ThenRestart())
	case system.Known():
		f.Fix = say("%s", system.Renew())
	case worst.early:
		f.Fix = say("correct this node's clock, which shows %s; if it is right, renew the certificates on this node: kubeadm certs renew all",
			now.UTC().Format(time.RFC3339))
	case s.Distro != "kubeadm":
		f.Fix = say("create a new certificate for this node, and restart etcd")
	case worst.renewable:
		f.Fix = say("renew the certificates on each control plane node, because they expire together: kubeadm certs renew all")
	default:
		f.Fix = recreate(broken)
	}
	return []Fault{f}
}

// isOfPeer reports whether a host is that of another member's machine.
func (s *State) isOfPeer(host string) bool {
	return s.Data.Database != nil && !slices.Contains(hostsOf(s.Pods[0].PeerURLs), host) && !slices.Contains(s.Addresses, host) &&
		slices.ContainsFunc(s.Data.Database.Members, func(m etcd.Member) bool {
			return m.Name != s.MemberName && slices.Contains(hostsOf(m.PeerURLs), host)
		})
}

// recreate returns the commands that replace certificates.
func recreate(certificates []Certificate) advice.Action {
	var steps []string
	for _, c := range certificates {
		steps = append(steps, advice.RemakeCertificate(string(c.Role), c.Present...))
	}
	return say("create new certificates on this node: %s", strings.Join(steps, " && "))
}

// OtherAuthority returns the fault of a node whose certificates fit its own CA, but not that of the member called other.
func (s *State) OtherAuthority(other string) Fault {
	fix := say("set this node's ca.crt and ca.key of etcd aside, and copy those from %s", other).
		Then(recreate(s.Certificates)).Then(say("restart etcd on this node"))
	if system := s.system(); system.Known() {
		fix = say("copy etcd's CA from %s to this node, and give it certificates of that CA; %s", other, system.ThenRestart())
	}
	return Fault{Kind: Certificates, Level: etcd.LevelCritical, Stops: true, Cause: "this node has another CA for etcd than " + other, Fix: fix}
}

package check

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// readCertificates sets the certificates and the CAs that can be judged.
func (s *State) readCertificates(root string) {
	own := s.Pods[0]
	setting := func(flag string) string { return own.Settings[flag].Value }
	file := func(flag string) string {
		if path.IsAbs(setting(flag)) {
			return filepath.Join(root, setting(flag))
		}
		return ""
	}
	if s.Manifest != "" {
		pod, err := discover.ReadStaticPod(s.Manifest)
		if err != nil {
			s.noteUnread(s.Manifest, err)
			return
		}
		for _, flag := range []string{"cert-file", "key-file", "peer-cert-file", "peer-key-file"} {
			s.noteUnmounted(pod, FileFlag{flag, setting(flag), s.Manifest})
		}
		file = func(flag string) string { return onNode(root, pod, setting(flag)) }
	}
	api := cmp.Or(s.APIServer, &APIServer{})
	find := func(part node.Part, flag string) FileFlag {
		if part == node.Etcd {
			return FileFlag{flag, file(flag), s.Manifest}
		}
		return FileFlag{flag, map[string]string{"etcd-cafile": api.ca, "etcd-certfile": api.cert, "etcd-keyfile": api.key}[flag], api.Manifest}
	}
	alone := s.Data.Database != nil && len(s.Data.Database.Members) == 1
	k := readKeyring(find, map[Role][]string{Server: hostsOf(own.ClientURLs), Peer: hostsOf(own.PeerURLs)}, !alone && showsPeerCertificate(setting))
	client := filepath.Join(filepath.Dir(file("cert-file")), "client")
	if s.APIServer == nil && s.system().ID == distro.K3s && len(newest(client+".crt")) > 0 { // its API server has no manifest
		k.add(Certificate{Role: APIClient, File: client + ".crt", KeyFile: client + ".key"})
	}
	if known := s.LocalCluster.Certificates; len(known) > 0 && strings.HasSuffix(known[0].Cert, "healthcheck-client.crt") {
		k.add(Certificate{Role: OwnClient, File: known[0].Cert, KeyFile: known[0].Key})
	}
	s.keepReadable(k)
}

// keepReadable leaves out the files about which nothing is known. On a mounted disk, a symbolic link may lead nowhere.
func (s *State) keepReadable(k keyring) {
	for _, t := range k.trusts {
		if s.Live || !errors.As(t.Err, new(*fs.PathError)) {
			s.Trusts = append(s.Trusts, t)
		}
	}
	for _, c := range k.certificates {
		optional := errors.Is(c.Err, fs.ErrNotExist) && (!s.Live || c.Role == OwnClient)
		switch {
		case c.KeyFile == "", optional:
		case errors.Is(c.Err, fs.ErrPermission):
			s.noteUnread(c.File, c.Err)
		default:
			s.Certificates = append(s.Certificates, c)
		}
	}
}

// certificateFault returns one fault for all certificates, because they are usually copied, and expire, together.
func (s *State) certificateFault(among []Certificate, now time.Time) (faults []Fault) {
	var first Certificate
	var broken []Certificate
	var worst flaw
	f := Fault{Kind: Certificates}
	for _, c := range among {
		found := c.flaw(now)
		onlyName := found.kind == misnamed
		if found.kind == flawless || onlyName && s.isOfPeer(c.Hosts[0]) { // then the flag is wrong
			continue
		}
		if len(broken) == 0 || worst.renewable() && !found.renewable() {
			first, worst = c, found
		}
		broken = append(broken, c)
		if c.Role == Server && !onlyName || c.Role == Peer {
			f.Stops = true
		}
		switch {
		case c.Role == OwnClient: // only tools such as this one use it
		case onlyName:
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
	case system.Known() && worst.kind == early:
		f.Fix = say("correct this node's clock, which shows %s; if it is right: %s", now.UTC().Format(time.RFC3339), system.Renew())
	case system.Known() && !system.Plain() && !worst.renewable(): // it makes those that are missing
		f.Fix = say("move %s and its key away; %s", first.File, system.ThenRestart())
	case system.Known():
		f.Fix = say("%s", system.Renew())
	case worst.kind == early:
		f.Fix = say("correct this node's clock, which shows %s; if it is right, renew the certificates on this node: kubeadm certs renew all",
			now.UTC().Format(time.RFC3339))
	case s.Distro != "kubeadm":
		f.Fix = say("create a new certificate for this node, and restart etcd")
	case worst.renewable():
		f.Fix = say("renew the certificates on each control plane node, because they expire together: kubeadm certs renew all")
	default:
		f.Fix = recreate(broken)
	}
	return []Fault{f}
}

// isOfPeer reports whether a host is that of another member's machine.
func (s *State) isOfPeer(host string) bool {
	if s.Data.Database == nil || slices.Contains(hostsOf(s.Pods[0].PeerURLs), host) || slices.Contains(s.Addresses, host) {
		return false
	}
	return slices.ContainsFunc(s.Data.Database.Members, func(m etcd.Member) bool {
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

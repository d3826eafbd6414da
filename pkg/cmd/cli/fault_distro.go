package cli

import (
	"cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// noteSystem lets the hints of a later error name a distribution's own files and commands.
func (s *Session) noteSystem(system distro.System) {
	if s.system != nil {
		s.system.Store(&system)
	}
}

func (s *Session) notedSystem() distro.System {
	if s.system == nil || s.system.Load() == nil {
		return distro.System{}
	}
	return *s.system.Load()
}

// ownCertificates is for etcd's certificates on a distribution with a row.
func ownCertificates(f hint.Failure, system distro.System) []command.Text {
	switch {
	case !system.Known():
	case f.Is(etcd.ErrServerName):
		return hint.Texts("connect with an address that the certificate contains; list them on a member's machine: openssl x509 -in %s -noout -ext subjectAltName",
			command.Quote(cmp.Or(system.Certificates().Server, "CERTIFICATE")))
	case f.Is(etcd.ErrExpired) && !f.Is(etcd.ErrUntrusted):
		return hint.Texts("%s; if it has not expired, correct this machine's clock", system.Renew())
	}
	return nil
}

// ownMeaning returns what a placeholder means on a distribution. usual is its meaning with kubeadm.
func ownMeaning(words string, usual command.Text, s distro.System) command.Text {
	switch files := s.Certificates(); {
	case !s.Known():
	case words == "--from-data-dir DIR":
		return command.Textf("DIR is %s on a member's machine, or a copy of it", s.Data())
	case words == "--encryption-config FILE" && s.Rancher():
		return command.Textf("FILE is a copy of %s/server/cred/encryption-config.json from a server", s.Home())
	case words == "--encryption-config FILE":
		return command.Textf("FILE is a copy of the file that the API servers have as their encryption-provider-config")
	case words != "--cacert FILE" && words != "--cacert FILE --cert FILE --key FILE":
	case files.CA == "":
		return command.Textf("the API servers name etcd's CA certificate, a client certificate and its key in their flags etcd-cafile, etcd-certfile and etcd-keyfile")
	default:
		return command.Textf("%s has etcd's CA certificate, a client certificate and its key on a member's machine: %s, %s, %s", s.Name(), files.CA, files.Cert, files.Key)
	}
	return usual
}

package advice

import (
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// Renew renews certificates that end soon.
func Renew() Action {
	return bySite(func(s Site) Action { return say("%s", s.System.Renew()) })
}

// RenewOne is Renew for the certificate that kubeadm calls name. client means that it is ours.
func RenewOne(name string, client bool) Action {
	return bySite(func(s Site) Action {
		switch {
		case s.System.Known() && client:
			return say("%s; if you use a copy of the client certificate, copy it again", s.System.Renew())
		case s.System.Known():
			return Renew()
		case client:
			return say("on a control plane node, run: kubeadm certs renew %s; if you use a copy, copy %s and .key again",
				command.Quote(name), s.System.Certificates().Cert)
		}
		return say("on its node, run: kubeadm certs renew %s; then restart etcd: %s", command.Quote(name), s.System.Restart())
	})
}

// CheckCertificates is for a member on another machine, if its certificate or ours is refused.
func CheckCertificates(machine string) Action {
	return bySite(func(s Site) Action {
		if s.OnNodes() {
			return LookOn(machine, "check the certificates")
		}
		return say("check that the certificate of %s is valid, and that it fits --cacert, --cert and --key", machine)
	})
}

// MatchCertificates is for the member of this node, if its certificate or ours is refused.
func MatchCertificates() Action {
	return say("create a new certificate for etcd on this node, signed by the CA of its clients").
		Or(say("give this command the right --cacert, --cert and --key"))
}

// RemakeCertificate returns the command that replaces a certificate of kubeadm. files are those of it that exist.
//
// A renewal would keep its addresses, and kubeadm makes only one that is missing. The old files are kept, because
// kubeadm can't sign with an external CA.
func RemakeCertificate(name string, files ...string) string {
	var steps []string
	for _, file := range files {
		steps = append(steps, command.Join([]string{"mv", file, file + ".old"}))
	}
	return strings.Join(append(steps, command.Join([]string{"kubeadm", "init", "phase", "certs", name})), " && ")
}

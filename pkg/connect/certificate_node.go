package connect

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// nodeCertificate returns Files, or the first of the node's own certificates that a client can use now.
// The notes say what is wrong with the others, and what is risky about this one.
func (o *opener) nodeCertificate(cluster discover.LocalCluster) (certificate *Certificate, notes []string, err error) {
	if !needsCertificate(withServers(cluster)) {
		return nil, nil, nil
	}
	if o.Files != (Files{}) {
		certificate, err = o.readFiles()
		return certificate, nil, err
	}
	now := time.Now()
	var failures []error
	for _, known := range cluster.Certificates {
		files := Files(known)
		certificate, err := files.forClient(now)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return nil, nil, fmt.Errorf("%w: %w", ErrNeedsRoot, err)
		case err != nil && len(failures) > 0 && failures[len(failures)-1].Error() == err.Error(): // all certificates have the same CA file
		case err != nil:
			failures = append(failures, err)
		default:
			o.Logger.Info("use certificates", "from", files.Cert)
			return certificate, append(notesOf(failures), files.notes(distro.Of(cluster.Distro))...), nil
		}
	}
	if len(failures) == 0 {
		return nil, nil, fmt.Errorf("%w for etcd %q: %s names none", ErrNodeCertificates, cluster.Name, settingsOf(cluster))
	}
	return nil, nil, fmt.Errorf("%w for etcd %q: %w", ErrNodeCertificates, cluster.Name, errors.Join(failures...))
}

// forClient reads the files, and checks that a client can use them now.
func (f Files) forClient(now time.Time) (*Certificate, error) {
	certificate, err := f.Read()
	if err != nil {
		return nil, err
	}
	config, err := certificate.TLSConfig(now)
	if err != nil {
		return nil, err
	}
	leaf := config.Certificates[0].Leaf
	good := len(leaf.ExtKeyUsage) == 0 || slices.ContainsFunc(leaf.ExtKeyUsage, func(u x509.ExtKeyUsage) bool {
		return u == x509.ExtKeyUsageClientAuth || u == x509.ExtKeyUsageAny
	})
	if !good {
		return nil, fmt.Errorf("certificate %s is not for clients", f.Cert)
	}
	return certificate, nil
}

// notes returns a warning if anyone but the owner can read the private key. kubespray and k0s give it to a group on
// purpose, and kubespray closes its directory instead.
func (f Files) notes(system distro.System) []string {
	info, err := os.Stat(f.Key)
	if err != nil || info.Mode().Perm()&0o077 == 0 {
		return nil
	}
	if dir, err := os.Stat(filepath.Dir(f.Key)); system.Known() && (err != nil || info.Mode().Perm()&0o004 == 0 || dir.Mode().Perm()&0o001 == 0) {
		return nil
	}
	return []string{fmt.Sprintf("other users can read the key %s (mode %04o): chmod 600 %s",
		f.Key, info.Mode().Perm(), command.Quote(f.Key))}
}

// notesOf returns a note for each failure, except for files that don't exist.
func notesOf(failures []error) []string {
	var notes []string
	for _, err := range failures {
		if !errors.Is(err, fs.ErrNotExist) {
			notes = append(notes, "not used: "+err.Error())
		}
	}
	return notes
}

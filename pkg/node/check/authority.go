package check

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// FileFlag is a flag of etcd or the API server that names a file.
type FileFlag struct {
	Name, File string
	Manifest   string
}

// ofEtcd reports whether it is etcd's flag. Those of the API server for etcd begin with that word.
func (f FileFlag) ofEtcd() bool { return !strings.HasPrefix(f.Name, "etcd-") }

// concerns reports whether a certificate can't be judged while the flag is wrong.
func (f FileFlag) concerns(c Certificate) bool {
	switch {
	case strings.HasPrefix(f.Name, "peer-"):
		return c.Role == Peer
	case slices.Contains([]string{"cert-file", "key-file", "etcd-cafile"}, f.Name):
		return c.Role == Server
	}
	return c.Role == APIClient || c.Role == OwnClient
}

// Trust is a file with the CAs that one side accepts.
type Trust struct {
	FileFlag
	Checks   Role // the certificate on this node that has to fit it
	CAs      []*x509.Certificate
	Err      error // why there are none
	OtherKey bool  // the key next to it is not its own
}

// readTrust adds a CA file to s, and returns its certificates.
func (s *State) readTrust(flag FileFlag, checks Role) []*x509.Certificate {
	t := Trust{FileFlag: flag, Checks: checks, CAs: readAuthority(flag.File)}
	_, t.Err = readPEM(t.File)
	if t.File == "" || errors.Is(t.Err, fs.ErrPermission) || t.Err != nil && !s.Live {
		return nil
	}
	if t.Err == nil && t.CAs == nil {
		t.Err = errors.New("it has no certificate")
	}
	if name, ok := strings.CutSuffix(t.File, ".crt"); ok && len(t.CAs) == 1 {
		_, err := readPair(t.File, name+".key")
		t.OtherKey = err != nil && strings.Contains(err.Error(), "does not match") // crypto/tls has no type for it
	}
	s.Trusts = append(s.Trusts, t)
	return t.CAs
}

// noteUnmounted adds a flag whose file is in no volume of its pod. No image has a node's certificates.
func (s *State) noteUnmounted(pod *corev1.Pod, flag FileFlag) {
	for _, container := range pod.Spec.Containers {
		for _, mount := range container.VolumeMounts {
			if strings.HasPrefix(path.Clean(flag.File)+"/", strings.TrimSuffix(mount.MountPath, "/")+"/") {
				return
			}
		}
	}
	if s.Live && path.IsAbs(flag.File) && !strings.Contains(flag.File, "$") {
		s.Unmounted = append(s.Unmounted, flag)
	}
}

// signedBy reports whether one of some CAs has signed the certificate, whatever the dates are.
func (c Certificate) signedBy(authorities []*x509.Certificate) bool {
	return slices.ContainsFunc(c.Chain, func(link *x509.Certificate) bool {
		return slices.ContainsFunc(authorities, func(ca *x509.Certificate) bool { return link.Equal(ca) || link.CheckSignatureFrom(ca) == nil })
	})
}

// certificateFaults blames a certificate only if its CA and its flags are right. A new one would not help otherwise.
func (s *State) certificateFaults(now time.Time) (faults []Fault) {
	judged := slices.Clone(s.Certificates)
	add := func(flag FileFlag, cause string, fix advice.Action) {
		if cause == "" {
			return
		}
		judged = slices.DeleteFunc(judged, flag.concerns)
		if !slices.ContainsFunc(faults, func(f Fault) bool { return f.Cause == cause }) {
			faults = append(faults, Fault{Kind: Certificates, Level: etcd.LevelCritical, Stops: flag.ofEtcd(), Cause: cause, Fix: fix})
		}
	}
	for _, flag := range s.Unmounted {
		add(flag, fmt.Sprintf("--%s in %s names %s, which is in no volume of that pod", flag.Name, flag.Manifest, flag.File),
			advice.CorrectPath(flag.Name, flag.Manifest))
	}
	for _, t := range s.Trusts {
		cause, fix := s.flawOf(t, now)
		add(t.FileFlag, cause, fix)
	}
	return append(faults, s.certificateFault(judged, now)...)
}

// flawOf returns what is wrong with a CA file, or "".
func (s *State) flawOf(t Trust, now time.Time) (cause string, fix advice.Action) {
	rejected := func(by Trust) int {
		return slices.IndexFunc(s.Certificates, func(c Certificate) bool { return c.Role == by.Checks && c.Err == nil && !c.signedBy(by.CAs) })
	}
	at := rejected(t)
	signer := slices.IndexFunc(s.Trusts, func(other Trust) bool {
		return at >= 0 && rejected(other) < 0 && s.Certificates[at].signedBy(other.CAs)
	})
	switch {
	case signer >= 0 && s.Distro == "kubeadm": // which has one CA for all of etcd
		right := s.Trusts[signer].File
		return fmt.Sprintf("--%s in %s names %s, but etcd's CA is %s", t.Name, t.Manifest, t.File, right), advice.CorrectPath(t.Name, t.Manifest)
	case t.Err != nil:
		return fmt.Sprintf("the CA %s can't be loaded: %v", t.File, t.Err), advice.PutBackCA(t.File)
	case at >= 0 && t.OtherKey:
		return fmt.Sprintf("the CA %s is not the one of its key and of this node's certificates", t.File), advice.PutBackCA(t.File)
	case len(t.CAs) > 0 && !slices.ContainsFunc(t.CAs, func(ca *x509.Certificate) bool { return now.Before(ca.NotAfter) }):
		return fmt.Sprintf("the CA %s expired at %s", t.File, t.CAs[0].NotAfter.UTC().Format(time.RFC3339)), advice.ExtendCA(now)
	}
	return "", fix
}

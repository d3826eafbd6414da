package check

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/advice"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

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
	k := keyring{s.Trusts, s.Certificates}
	_, rejects := k.rejectedBy(t)
	right, own := k.rightCA(t), t.flaw(now)
	isEarly := func(c Certificate) bool { return c.flaw(now).kind == early }
	switch {
	case right != "" && s.Distro == "kubeadm": // which has one CA for all of etcd
		return fmt.Sprintf("--%s in %s names %s, but etcd's CA is %s", t.Name, t.Manifest, t.File, right), advice.CorrectPath(t.Name, t.Manifest)
	case own.kind == unloadable:
		fix = advice.PutBackCA(t.File)
	case rejects && t.OtherKey:
		return fmt.Sprintf("the CA %s is not the one of its key and of this node's certificates", t.File), advice.PutBackCA(t.File)
	case own.kind == expired:
		fix = advice.ExtendCA(now)
	case own.kind == early && !slices.ContainsFunc(s.Certificates, isEarly): // otherwise those show the clock
		fix = say("correct this node's clock, which shows %s", now.UTC().Format(time.RFC3339))
	default:
		return "", fix
	}
	return "the CA " + t.File + " " + own.text, fix
}

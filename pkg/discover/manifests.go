package discover

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

const (
	kubeadmManifests  = "/etc/kubernetes/manifests"
	kubeletConfig     = "/var/lib/kubelet/config.yaml"
	rke2ManifestsPath = "/agent/pod-manifests"
)

// manifest is a static pod on the node's disk.
type manifest struct {
	path string // a path that this process can open
	dir  string // the kubelet's directory that it is in, as the node names it; empty if it is in none
	pod  corev1.Pod
}

// isControlPlane reports whether the pod runs etcd or an API server.
func (m manifest) isControlPlane() bool {
	return len(servingPods(distros(), []corev1.Pod{m.pod})) > 0
}

// manifestDirs returns the directories where the kubelet may look for static pods: the one in its
// configuration, kubeadm's default, and RKE2's.
func (m *machine) manifestDirs() []string {
	dirs := []string{kubeadmManifests, m.rke2Manifests()}
	var kubelet struct {
		StaticPodPath string `json:"staticPodPath"`
	}
	data, err := m.read(kubeletConfig)
	if err == nil && input.UnmarshalYAML(data, &kubelet) == nil && kubelet.StaticPodPath != "" &&
		filepath.Clean(kubelet.StaticPodPath) != kubeadmManifests {
		dirs = append([]string{kubelet.StaticPodPath}, dirs...)
	}
	return dirs
}

// readManifests reads the static pods in all manifest directories. looked has the directories' paths, and
// notes has the files that are not pods. It returns an error only if a directory or a file exists but
// can't be read.
func (m *machine) readManifests() (manifests []manifest, looked, notes []string, err error) {
	for _, dir := range m.manifestDirs() {
		looked = append(looked, m.at(dir))
		entries, err := os.ReadDir(m.at(dir))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, looked, nil, fmt.Errorf("read static pod manifests: %w", bareOp(err))
		}
		for _, entry := range entries {
			name := filepath.Join(dir, entry.Name())
			if strings.HasPrefix(entry.Name(), ".") || m.isDir(name) { // the kubelet ignores them, too (config/file.go)
				continue
			}
			one, err := m.readManifest(name, m.node)
			switch {
			case errors.Is(err, fs.ErrPermission):
				return nil, looked, nil, err
			case err != nil:
				notes = append(notes, err.Error())
			default:
				one.dir = dir
				manifests = append(manifests, *one)
			}
		}
	}
	return manifests, looked, notes, nil
}

// onePerPod returns the first manifest of each pod, and notes on the others, because the kubelet may run
// either.
func onePerPod(manifests []manifest) (kept []manifest, notes []string) {
	for _, m := range manifests {
		at := slices.IndexFunc(kept, func(k manifest) bool { return k.pod.Namespace == m.pod.Namespace && k.pod.Name == m.pod.Name })
		switch {
		case at < 0:
			kept = append(kept, m)
		case !input.SameFile(kept[at].path, m.path):
			notes = append(notes, fmt.Sprintf("two manifests define the same pod, and the kubelet may run either: %s, which is used here, and %s: "+
				"move the wrong one out of its directory", kept[at].path, m.path))
		}
	}
	return kept, notes
}

// readManifest reads a static pod, and adds what the kubelet adds: the namespace, the node's name, and the
// annotation of static pods (kubelet/config/common.go, applyDefaults).
func (d disk) readManifest(name, node string) (*manifest, error) {
	pod, err := ReadStaticPod(d.at(name))
	if err != nil {
		return nil, err
	}
	m := &manifest{path: d.at(name), pod: *pod}
	m.pod.Namespace = cmp.Or(m.pod.Namespace, corev1.NamespaceDefault)
	m.pod.Name += "-" + node
	m.pod.Spec.NodeName = node
	metav1.SetMetaDataAnnotation(&m.pod.ObjectMeta, corev1.MirrorPodAnnotationKey, "manifest")
	return m, nil
}

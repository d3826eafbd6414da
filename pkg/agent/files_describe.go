package agent

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

// controlPlane returns the containers that kubeadm runs on each control plane node.
func controlPlane() []string {
	return []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}
}

// staticPods returns the control plane's pods among a set's manifests.
func staticPods(set *nodefiles.Set) (pods []corev1.Pod) {
	for _, f := range set.Files {
		if path.Dir(f.Path) != nodefiles.Manifests || strings.HasPrefix(path.Base(f.Path), ".") {
			continue
		}
		pod, err := discover.ParseStaticPod(string(input.Text(f.Data)))
		if err == nil && slices.ContainsFunc(controlPlane(), func(name string) bool { return runs(*pod, name) }) {
			pods = append(pods, *pod)
		}
	}
	return pods
}

func runs(pod corev1.Pod, container string) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return c.Name == container })
}

// missingPods returns the parts of the control plane that none of the pods runs.
func missingPods(pods []corev1.Pod) []string {
	return slices.DeleteFunc(controlPlane(), func(name string) bool {
		return slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return runs(pod, name) })
	})
}

// describe returns what a set that was collected below root has and lacks.
func describe(set *nodefiles.Set, pods []corev1.Pod, root string) FilesReport {
	r := FilesReport{Files: len(set.Files), ExternalCA: lacksCAKey(set)}
	outside := nodefiles.Outside(pods)
	for i, o := range set.LeftOut {
		if i < mostLeftOut {
			r.LeftOut = append(r.LeftOut, o.String())
		}
		needed := o.Irreplaceable || slices.ContainsFunc(outside, func(n nodefiles.Need) bool { return n.Path == o.Path })
		if !needed || r.Problem != "" {
			continue
		}
		if r.Problem = o.Path + " is " + string(o.Why); o.Why == nodefiles.Missing {
			r.Unmounted = unmounted(root, o.Path)
		}
		if r.Unmounted != nil {
			r.Problem = o.Path + " is in a folder that the agent can't see"
		}
	}
	if more := len(set.LeftOut) - mostLeftOut; more > 0 {
		r.LeftOut = append(r.LeftOut, fmt.Sprint(more, " more"))
	}
	mountinfo, _ := os.ReadFile("/proc/self/mountinfo") // other systems run no agent
	for _, file := range replaced(string(mountinfo), root) {
		if r.Problem == "" && file != nodefiles.KubeletFlags { // a rebuild can do with older flags
			r.Problem = file + " was replaced, and the agent still sees the old one: delete the agent's pod"
		}
	}
	return r
}

// lacksCAKey reports whether one of kubeadm's CAs has no private key next to it.
func lacksCAKey(set *nodefiles.Set) bool {
	return slices.ContainsFunc([]string{"/pki/ca", "/pki/front-proxy-ca", "/pki/etcd/ca"}, func(ca string) bool {
		_, certificate := set.File(nodefiles.Folder + ca + ".crt")
		_, key := set.File(nodefiles.Folder + ca + ".key")
		return certificate && !key
	})
}

// unmounted returns what to mount for a file that is not found, or nil if the node itself lacks it.
func unmounted(root, file string) *FileMount {
	target, err := os.Readlink(filepath.Join(root, file))
	linked := err == nil
	if linked && path.IsAbs(target) {
		file = path.Clean(target)
	} else if linked {
		file = path.Join(path.Dir(file), target)
	}
	mount := mountForFile(file)
	if _, err := os.Stat(filepath.Join(root, mount.Path)); err == nil || strings.HasPrefix(file, nodefiles.Folder+"/") {
		return nil
	}
	if linked { // no static pod names it, so install mounts it only as a folder that the user gives
		return &FileMount{Path: path.Dir(file)}
	}
	return &mount
}

package agent

import (
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	nodefiles "github.com/kubectl-etcd/kubectl-etcd/pkg/node/files"
)

// FilesRoot is the folder of the container below which the node's paths are mounted.
const FilesRoot = "/node"

const volumePrefix = "node-files-"

// FileMount is a folder or a single file of the nodes that the agents may read.
type FileMount struct {
	Path string `json:"path"`
	File bool   `json:"file,omitempty"`
}

// mountForFile returns the mount through which an agent reads a file. That is its folder, because a file that is mounted
// alone keeps its old content when an editor replaces it. But the agent gets no folder that much else shares.
func mountForFile(file string) FileMount {
	dir := path.Dir(file)
	shared := strings.Count(dir, "/") < 2 || slices.Contains([]string{"/var/lib", "/var/run", "/var/lib/kubelet"}, dir) ||
		path.Dir(dir) == "/home" || strings.HasPrefix(dir, "/run/") || strings.HasPrefix(dir, "/var/run/")
	if shared {
		return FileMount{Path: file, File: true}
	}
	return FileMount{Path: dir}
}

// MountsForPod returns the mounts for the files that a static pod needs outside of /etc/kubernetes.
func MountsForPod(pod corev1.Pod) (mounts []FileMount) {
	kinds := map[string]corev1.HostPathType{}
	for _, v := range pod.Spec.Volumes {
		if h := v.HostPath; h != nil && h.Type != nil {
			kinds[path.Clean(h.Path)] = *h.Type
		}
	}
	for _, need := range nodefiles.Outside([]corev1.Pod{pod}) {
		switch kind, m := kinds[need.Path], mountForFile(need.Path); {
		case kind == corev1.HostPathDirectory, kind == corev1.HostPathDirectoryOrCreate:
			mounts = append(mounts, FileMount{Path: need.Path})
		case !m.File, kind != corev1.HostPathUnset, path.Ext(need.Path) != "" && path.Ext(need.Path) != ".d": // with the wrong kind, the pod would not start
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// FileMounts returns kubeadm's paths and more, sorted, and without those that are inside another one.
func FileMounts(more ...FileMount) (mounts []FileMount) {
	all := append([]FileMount{{Path: nodefiles.Folder}, mountForFile(nodefiles.KubeletFlags)}, more...)
	slices.SortStableFunc(all, func(a, b FileMount) int { return strings.Compare(a.Path, b.Path) })
	for _, m := range all {
		if !slices.ContainsFunc(mounts, func(outer FileMount) bool { return strings.HasPrefix(m.Path+"/", outer.Path+"/") }) {
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// addFileFlags mounts the paths into an agent's pod, read-only.
func addFileFlags(pod *corev1.PodSpec, mounts []FileMount) {
	c := &pod.Containers[0]
	for i, m := range mounts {
		name, kind := volumePrefix+strconv.Itoa(i), corev1.HostPathDirectoryOrCreate // a missing path must not stop the backup of etcd
		if m.File {
			kind = corev1.HostPathFileOrCreate
		}
		pod.Volumes = append(pod.Volumes, corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: m.Path, Type: &kind}}})
		c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: name, MountPath: FilesRoot + m.Path, ReadOnly: true})
		// The files may belong to any user. DAC_READ_SEARCH would also open files outside of the mounts, by their handles.
		c.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE"}
	}
}

// FileFolders returns the folders that Add has put into a pod. They can stay when no static pod needs them any more. A single
// file can't: once its folder is gone, the kubelet doesn't start the pod.
func FileFolders(pod corev1.PodSpec) (mounts []FileMount) {
	for _, v := range pod.Volumes {
		if h := v.HostPath; h != nil && strings.HasPrefix(v.Name, volumePrefix) && (h.Type == nil || *h.Type != corev1.HostPathFileOrCreate) {
			mounts = append(mounts, FileMount{Path: h.Path})
		}
	}
	return mounts
}

// replaced returns the files below root that are mounted alone, and that the node has replaced or deleted since.
// mountinfo is the text of /proc/self/mountinfo.
func replaced(mountinfo, root string) (files []string) {
	for line := range strings.Lines(mountinfo) {
		fields := strings.Fields(line)
		if len(fields) > 4 && strings.HasSuffix(fields[3], "//deleted") && strings.HasPrefix(fields[4], root+"/") {
			files = append(files, strings.TrimPrefix(fields[4], root))
		}
	}
	return files
}

package node

import (
	corev1 "k8s.io/api/core/v1"
)

const (
	volume = "program"
	inPod  = "/" + Program
)

// NotPulledError is the kubelet's reason why a node can't get a pod's image. A copy of the program can stand in for it.
type NotPulledError string

func (e NotPulledError) Error() string { return string(e) }

// RunIn makes the first container of a pod run the node's copy at a path, instead of its image's own program.
func RunIn(pod *corev1.PodSpec, file string) {
	pod.Volumes = append(pod.Volumes, corev1.Volume{Name: volume, VolumeSource: corev1.VolumeSource{
		HostPath: &corev1.HostPathVolumeSource{Path: file, Type: new(corev1.HostPathFile)},
	}})
	c := &pod.Containers[0]
	c.Command = []string{inPod}
	c.VolumeMounts = append(c.VolumeMounts, corev1.VolumeMount{Name: volume, MountPath: inPod, ReadOnly: true})
	AllowNodeFiles(pod)
}

// AllowNodeFiles lets a pod use the files that it mounts from a node with SELinux. The kubelet doesn't relabel a
// hostPath, and the usual type container_t may neither read nor run such files. Other nodes ignore the setting.
func AllowNodeFiles(pod *corev1.PodSpec) {
	pod.SecurityContext.SELinuxOptions = &corev1.SELinuxOptions{Type: "spc_t"}
}

// ProgramUsedBy returns the path of the copy that a pod runs, or "" if it runs its image's own program.
func ProgramUsedBy(pod corev1.PodSpec) string {
	for _, v := range pod.Volumes {
		if v.Name == volume && v.HostPath != nil {
			return v.HostPath.Path
		}
	}
	return ""
}

package agent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestMountsOfStaticPods(t *testing.T) {
	for _, test := range []struct {
		volume string
		kind   corev1.HostPathType
		file   string
		want   []FileMount
	}{
		{"/etc/kubernetes/enc", corev1.HostPathDirectory, "/etc/kubernetes/enc/keys.yaml", nil},
		{"/etc/enc", corev1.HostPathDirectory, "/etc/enc/keys.yaml", []FileMount{{Path: "/etc/enc"}}},
		{"/etc/enc/keys", corev1.HostPathFile, "/etc/enc/keys", []FileMount{{Path: "/etc/enc"}}},
		{"/etc", corev1.HostPathDirectory, "/etc/enc/keys.yaml", []FileMount{{Path: "/etc/enc"}}},
		{"/etc/kubernetes-enc", corev1.HostPathUnset, "/etc/kubernetes-enc/keys", []FileMount{{Path: "/etc/kubernetes-enc"}}},
		{"/etc/keys", corev1.HostPathFile, "/etc/keys", []FileMount{{Path: "/etc/keys", File: true}}},
		{"/etc/keys.d", corev1.HostPathUnset, "/etc/keys.d", nil},
		{"/home/me/keys.yaml", corev1.HostPathUnset, "/home/me/keys.yaml", []FileMount{{Path: "/home/me/keys.yaml", File: true}}},
	} {
		static := corev1.Pod{Spec: corev1.PodSpec{
			Volumes: []corev1.Volume{{Name: "v", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: test.volume, Type: &test.kind}}}},
			Containers: []corev1.Container{{
				Command: []string{"kube-apiserver", "--encryption-provider-config=" + test.file}, VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: test.volume}},
			}},
		}}
		if got := MountsForPod(static); !slices.Equal(got, test.want) {
			t.Errorf("%+v: got %v", test, got)
		}
	}
}

func TestMountsAreReadOnlyAndNotNested(t *testing.T) {
	mounts := FileMounts(FileMount{Path: "/etc/enc/a"}, FileMount{Path: "/etc/enc-2"}, FileMount{Path: "/etc/enc"}, FileMount{Path: "/etc/enc"},
		FileMount{Path: "/etc/kubernetes/pki"})
	want := []FileMount{{Path: "/etc/enc"}, {Path: "/etc/enc-2"}, {Path: "/etc/kubernetes"}, {Path: "/var/lib/kubelet/kubeadm-flags.env", File: true}}
	pod := corev1.PodSpec{Containers: []corev1.Container{{SecurityContext: &corev1.SecurityContext{Capabilities: &corev1.Capabilities{}}}}}
	if addFileFlags(&pod, mounts); len(pod.Volumes) != len(want) || !slices.Equal(FileFolders(pod), want[:3]) {
		t.Fatalf("it mounts %v, and keeps %v", pod.Volumes, FileFolders(pod))
	}
	for i, m := range pod.Containers[0].VolumeMounts {
		if !m.ReadOnly || m.MountPath != FilesRoot+want[i].Path {
			t.Errorf("it has %+v", m)
		}
	}
}

func TestALinkNeedsTheFolderOfItsTarget(t *testing.T) {
	needs.Unix(t, "symbolic links")
	root := t.TempDir()
	if err := os.Symlink("/opt/keys.yaml", filepath.Join(root, "link.yaml")); err != nil {
		t.Fatal(err)
	}
	if got := unmounted(root, "/link.yaml"); got == nil || *got != (FileMount{Path: "/opt"}) {
		t.Errorf("it asks for %+v", got)
	}
}

func TestReplacedFile(t *testing.T) {
	const mountinfo = `801 700 8:1 /etc/kubernetes /node/etc/kubernetes ro - ext4 /dev/sda1 rw
802 700 8:1 /etc/keys.yaml//deleted /node/etc/keys.yaml ro - ext4 /dev/sda1 rw
803 700 8:1 /etc/kubernetes/pki/etcd/ca.crt//deleted /etcd-certs/ca.crt ro - ext4 /dev/sda1 rw
`
	if got := replaced(mountinfo, FilesRoot); !slices.Equal(got, []string{"/etc/keys.yaml"}) {
		t.Errorf("got %v", got)
	}
}

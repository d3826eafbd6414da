package agent

import (
	"path"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Without Options.NodeFiles, the pod gets three files of the node, and the folders of the archive and of waiting changes.
// It gets no token.
func TestDaemonSetGetsLittle(t *testing.T) {
	pod := DaemonSet(Options{
		Namespace: "kube-system", Name: "agent", Image: "image@sha256:0", Args: []string{"--archive", "/mnt/x"},
		CA: "/etc/kubernetes/pki/etcd/ca.crt", Cert: "/etc/kubernetes/pki/etcd/client.crt", Key: "/etc/kubernetes/pki/etcd/client.key",
		Folder: "/mnt/x", EnvFrom: "credentials",
	}).Spec.Template.Spec
	if *pod.AutomountServiceAccountToken {
		t.Error("it has a token")
	}
	nodes := pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	if len(nodes) != 3 || len(nodes[0].MatchExpressions) != 1 || nodes[0].MatchExpressions[0].Operator != corev1.NodeSelectorOpExists {
		t.Errorf("it runs on %+v, want control plane nodes, whatever their label's value", nodes)
	}
	for _, v := range pod.Volumes {
		h := v.HostPath
		if h == nil || *h.Type == corev1.HostPathFile || h.Path == waitingOnNode {
			continue
		}
		if h.Path != "/mnt/x" || *h.Type != corev1.HostPathDirectory {
			t.Errorf("it gets the folder %s", h.Path)
		}
	}
	c := pod.Containers[0]
	if s := c.SecurityContext; *s.AllowPrivilegeEscalation || !*s.ReadOnlyRootFilesystem || s.Capabilities.Drop[0] != "ALL" || !slices.Equal(s.Capabilities.Add, []corev1.Capability{"DAC_OVERRIDE"}) {
		t.Errorf("it may do %+v", s)
	}
	mounted := map[string]bool{}
	for _, m := range c.VolumeMounts {
		mounted[m.MountPath] = m.ReadOnly
		if m.MountPropagation != nil {
			t.Errorf("%s can't be mounted on a node whose mounts are private", m.MountPath)
		}
	}
	args := strings.Join(c.Args, " ")
	for _, name := range []string{"ca.crt", "client.crt", "client.key"} {
		if file := path.Join(certDir, name); !mounted[file] || !strings.Contains(args, file) {
			t.Errorf("%s is not mounted to be read, or not used: %s", file, args)
		}
	}
	if !strings.HasPrefix(args, "agent run ") || !strings.HasSuffix(args, "--archive /mnt/x") {
		t.Errorf("it runs %s", args)
	}
	if c.EnvFrom[0].SecretRef.Name != "credentials" {
		t.Errorf("its environment is of %+v", c.EnvFrom)
	}
}

// If the archive is not on the node, the pod can write only its waiting changes there.
func TestDaemonSetWithoutAFolder(t *testing.T) {
	pod := DaemonSet(Options{CA: "/a", Cert: "/b", Key: "/c"}).Spec.Template.Spec
	for _, m := range pod.Containers[0].VolumeMounts {
		if !m.ReadOnly && !strings.HasPrefix(m.MountPath, scratch) {
			t.Errorf("%s can be written to", m.MountPath)
		}
	}
	if added := pod.Containers[0].SecurityContext.Capabilities.Add; len(added) > 0 {
		t.Errorf("it has the capabilities %v", added)
	}
}

// The signing key comes from a Secret, and only if one is named.
func TestDaemonSetSigning(t *testing.T) {
	pod := DaemonSet(Options{SignKey: "writer"}).Spec.Template.Spec
	volume, mount := pod.Volumes[4], pod.Containers[0].VolumeMounts[4]
	mounted := mount.Name == volume.Name && mount.MountPath == keyDir && mount.ReadOnly
	if volume.Secret == nil || volume.Secret.SecretName != "writer" || !mounted {
		t.Errorf("the key is %+v, mounted as %+v", volume, mount)
	}
	if args := strings.Join(pod.Containers[0].Args, " "); !strings.HasSuffix(args, "--sign-key /writer-key/sign-key") {
		t.Errorf("it runs %s", args)
	}
	pod = DaemonSet(Options{}).Spec.Template.Spec
	if len(pod.Volumes) != 5 || slices.Contains(pod.Containers[0].Args, "--sign-key") {
		t.Errorf("unasked it signs: %+v", pod)
	}
}

// The folder also has the CA's private key, so only the node's own files may get into the container.
func TestFilesWithTheNodesNameAreSelectedFromTheirFolder(t *testing.T) {
	o := Options{CA: "/ssl/ca.pem", Cert: "/ssl/node-{node}.pem", Key: "/ssl/node-{node}-key.pem"}
	o.Nodes.OtherOwner = true
	for _, pod := range []corev1.PodSpec{DaemonSet(o).Spec.Template.Spec, podSpec(o, container(o, "defrag"), 0)} {
		var got []string
		c := pod.Containers[0]
		for i, v := range pod.Volumes[:3] {
			got = append(got, v.HostPath.Path+" "+string(*v.HostPath.Type)+" "+c.VolumeMounts[i].SubPathExpr)
		}
		want := []string{"/ssl/ca.pem File ", "/ssl Directory node-$(" + NodeEnv + ").pem", "/ssl Directory node-$(" + NodeEnv + ")-key.pem"}
		if !slices.Equal(got, want) || c.Env[0].Name != NodeEnv || !slices.Contains(c.SecurityContext.Capabilities.Add, "DAC_OVERRIDE") {
			t.Errorf("%s: %q, %v, %v", c.Name, got, c.Env, c.SecurityContext.Capabilities)
		}
	}
}

package relay

import (
	"errors"
	"fmt"
	"net"
	"path"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// Place says where a relay runs, which files it uses, and which addresses it may connect to.
type Place struct {
	Namespace, Node string
	// CA, Cert and Key are files on the node: the CA of the members' certificates, and a
	// client certificate with its private key.
	CA, Cert, Key string
	// Members are the addresses to which streams may be opened: those of the member on this
	// node, for example "10.0.0.1:2379". Peers are the addresses that Connects may measure.
	Members, Peers []string
	// HostNetwork is for an etcd without pods, whose addresses only etcd itself knows for sure. The relay then uses its
	// node's network, and may connect to any address. Without the three files, it opens only Plain streams.
	HostNetwork bool
}

// The labels of all our pods. A later run finds forgotten pods by them.
const (
	nameLabel    = "app.kubernetes.io/name"
	managedLabel = "app.kubernetes.io/managed-by"
	podName      = "kubectl-etcd-relay"
	helperName   = "kubectl-etcd-helper"
	managedBy    = "kubectl-etcd"
	selector     = nameLabel + " in (" + podName + "," + helperName + "," + ShellName + ")," + managedLabel + "=" + managedBy
)

const (
	container = "relay"
	// mountDir is the folder in the pod where the three files are mounted.
	mountDir = "/etcd"
	// overtime is how long after a relay's lifetime the kubelet stops it, in case it has not
	// ended by itself.
	overtime = 30 * time.Second
)

// validate checks everything that a relay needs.
func (p Place) validate() error {
	if len(p.Members) == 0 && !p.HostNetwork {
		return errors.New("the member's address is not known")
	}
	for _, address := range append(append([]string{}, p.Members...), p.Peers...) {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return fmt.Errorf("%q is no address: %w", address, err)
		}
	}
	return p.validateFiles()
}

// validateFiles makes sure that the paths are files, so that a pod gets no whole folder.
func (p Place) validateFiles() error {
	if p.Node == "" || p.Namespace == "" {
		return errors.New("the member's node or namespace is not known")
	}
	if p.withoutFiles() {
		return nil
	}
	for _, file := range []string{p.CA, p.Cert, p.Key} {
		if !path.IsAbs(file) || path.Clean(file) != file || strings.HasSuffix(file, "/") {
			return fmt.Errorf("%q is not the path of a file on the node", file)
		}
	}
	return nil
}

func (p Place) withoutFiles() bool { return p.HostNetwork && p.CA+p.Cert+p.Key == "" }

// newPod returns the pod of a relay.
func newPod(name string, place Place, image string, caller Pin, lifetime time.Duration) *corev1.Pod {
	pod := filesPod(name, podName, place, lifetime+overtime)
	relay := &pod.Spec.Containers[0]
	relay.Name, relay.Image, relay.ImagePullPolicy = container, image, corev1.PullIfNotPresent
	relay.Args = args(place, caller, lifetime)
	pod.Spec.HostNetwork = place.HostNetwork
	if place.withoutFiles() {
		pod.Spec.Volumes, relay.VolumeMounts = nil, nil
	} else if place.HostNetwork { // the key may belong to etcd's user alone, and the API server has this capability too
		relay.SecurityContext.Capabilities.Add = []corev1.Capability{"DAC_OVERRIDE"}
	}
	return pod
}

// filesPod returns a pod that mounts three files of its node. The caller adds the image and the
// command. The pod runs as root, because only root can read the private key, but without any
// capability. The node is set here, because the scheduler may be down.
func filesPod(name, kind string, place Place, deadline time.Duration) *corev1.Pod {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: name, Namespace: place.Namespace,
			Labels: map[string]string{nameLabel: kind, managedLabel: managedBy},
		},
		Spec: corev1.PodSpec{
			NodeName:                      place.Node,
			RestartPolicy:                 corev1.RestartPolicyNever,
			ActiveDeadlineSeconds:         new(int64(deadline / time.Second)),
			TerminationGracePeriodSeconds: new(int64(1)),
			AutomountServiceAccountToken:  new(bool),
			EnableServiceLinks:            new(bool),
			DNSPolicy:                     corev1.DNSDefault,
			Tolerations:                   []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			SecurityContext: &corev1.PodSecurityContext{
				SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			Containers: []corev1.Container{{
				SecurityContext: &corev1.SecurityContext{
					RunAsUser: new(int64), RunAsGroup: new(int64),
					AllowPrivilegeEscalation: new(bool), ReadOnlyRootFilesystem: new(true),
					Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
				Resources: corev1.ResourceRequirements{
					Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m"), corev1.ResourceMemory: resource.MustParse("32Mi")},
					Limits:   corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("512Mi")},
				},
				TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			}},
		},
	}
	for _, file := range []struct{ name, path string }{{"ca", place.CA}, {"cert", place.Cert}, {"key", place.Key}} {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: file.name, VolumeSource: corev1.VolumeSource{
			HostPath: &corev1.HostPathVolumeSource{Path: file.path, Type: new(corev1.HostPathFile)},
		}})
		pod.Spec.Containers[0].VolumeMounts = append(pod.Spec.Containers[0].VolumeMounts, corev1.VolumeMount{
			Name: file.name, MountPath: path.Join(mountDir, file.name), ReadOnly: true,
		})
	}
	if place.Key != "" {
		node.AllowNodeFiles(&pod.Spec)
	}
	return pod
}

// args returns the arguments of "kubectl-etcd relay".
func args(place Place, caller Pin, lifetime time.Duration) []string {
	args := []string{
		"relay",
		"--caller=" + caller.String(),
		"--lifetime=" + lifetime.String(),
	}
	if !place.withoutFiles() {
		args = append(args, "--cacert="+path.Join(mountDir, "ca"), "--cert="+path.Join(mountDir, "cert"), "--key="+path.Join(mountDir, "key"))
	}
	if place.HostNetwork { // other commands may have a relay on this node too
		args = append(args, "--anywhere", "--listen=127.0.0.1:0")
	}
	for _, member := range place.Members {
		args = append(args, "--member="+member)
	}
	for _, peer := range place.Peers {
		args = append(args, "--peer="+peer)
	}
	return args
}

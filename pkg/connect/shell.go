package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Shell returns a root shell on the node of an etcd pod. It creates nothing until the shell is used. If image is empty,
// it takes one that the node already has.
func (k *Kubernetes) Shell(ctx context.Context, pod discover.Pod, image string) (*relay.Shell, error) {
	trusted := func(c discover.Cluster) bool {
		return slices.ContainsFunc(c.ClientNodes, func(node discover.Pod) bool { return node.Node == pod.Node })
	}
	if pod.NodeFiles == nil && !slices.ContainsFunc(k.Clusters, trusted) { // the node may be a worker
		return nil, fmt.Errorf("%s: %w", pod.Node, ErrNodeFiles)
	}
	s := &relay.Shell{Namespace: pod.Namespace, Node: pod.Node, Image: image, Pull: image != "", Client: k.Client}
	s.Exec = func(ctx context.Context, name string, argv []string, stdin io.Reader, stdout io.Writer) error {
		return k.dialer.Pipe(ctx, tunnel.Pod{Namespace: pod.Namespace, Name: name}, relay.ShellName, argv, stdin, stdout)
	}
	if image != "" {
		return s, nil
	}
	bounded, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	node, err := k.Client.CoreV1().Nodes().Get(bounded, pod.Node, metav1.GetOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, apiError(ctx, k.Host, err)
	}
	if s.Image = imageWithCat(node.Status.Images); s.Image == "" { // all of these images have nsenter too
		s.Image, s.Pull = usualShell(pod, node.Status.Images), true
	}
	return s, nil
}

// usualShell returns the image for a node that shows none with a shell. On k3s and RKE2, that is the busybox of their bundles
// for air-gapped nodes, from their own registry. A node may have it all the same: it lists only its 50 largest.
func usualShell(pod discover.Pod, images []corev1.ContainerImage) string {
	system, registry := distro.ByImage(pod.Image)
	if !system.Known() {
		return shellImage
	}
	return cmp.Or(imageOf(registry+distro.Busybox, images), system.BusyboxIn(registry))
}

// imageForProgram returns the image in which a copy of the program runs on a pod's node. If discovery has seen none, that
// is the one which copies the program, so the node needs no second one.
func (k *Kubernetes) imageForProgram(ctx context.Context, pod discover.Pod, helperImage string) string {
	if distro.IsGuessed(pod.Image) {
		if shell, err := k.Shell(ctx, pod, helperImage); err == nil { // the copy reports an error
			return shell.Image
		}
	}
	return pod.Image
}

// copyProgram makes sure that the node of an etcd pod has a program, through a Shell. The caller goes on while the
// shell's pod is deleted, and calls gone to wait for that. copying is called before a transfer.
func (k *Kubernetes) copyProgram(ctx context.Context, pod discover.Pod, image string, program *node.Binary, copying func()) (gone func() error, err error) {
	shell, err := k.Shell(ctx, pod, image)
	if err != nil {
		return nil, err
	}
	if err := program.Copy(ctx, shell.Run, copying); err != nil {
		return nil, fmt.Errorf("copy this program to %s: %w", pod.Node, errors.Join(err, shell.Close(ctx)))
	}
	closed := make(chan error, 1)
	go func() { closed <- shell.Close(ctx) }()
	return func() error { return <-closed }, nil
}

// shellImage is pulled for a node that has no suitable image. CRI-O 1.34 and later refuses a name without a registry.
const shellImage = "docker.io/library/busybox:1.37"

package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// ShellName is the beginning of the name of a Shell's pod.
const ShellName = "kubectl-etcd-recover"

// shellLife is the time after which the kubelet stops a shell's pod, even if its caller has died.
const shellLife = time.Hour

// shellCPU is what a shell's pod requests: as much as kubeadm's etcd. Without a request, a busy node gives it so little
// time that a transfer stalls.
const shellCPU = "100m"

// ErrNoShell is ErrNotStarted for the pod of a Shell.
var ErrNoShell error = noShellError{}

type noShellError struct{}

func (noShellError) Error() string { return "the temporary pod did not start" }

func (noShellError) Unwrap() error { return ErrNotStarted }

// Hint implements [hint.Error].
func (noShellError) Hint() hint.Hint {
	return hint.Plain.Say("see what failed: kubectl get events -n kube-system --field-selector type=Warning; if it is the image, choose another: %s",
		rerun.Set("--helper-image", rerun.Image))
}

// Shell runs scripts as root on a node, through a privileged pod. It starts a pod when it needs one, and another one if
// that is gone, as it may be after a restore. It is safe for concurrent use.
type Shell struct {
	Namespace, Node string
	// Image must contain cat and nsenter. It is only pulled if Pull is set.
	Image  string
	Pull   bool
	Client Client
	// Exec runs argv in the only container of a pod.
	Exec func(ctx context.Context, pod string, argv []string, stdin io.Reader, stdout io.Writer) error

	mu   sync.Mutex
	pods []*instance // the last one is in use
}

// Run runs a script with the node's own sh.
func (s *Shell) Run(ctx context.Context, script string, stdin io.Reader, stdout io.Writer) error {
	i, err := s.start(ctx)
	if err != nil {
		return fmt.Errorf("%w on %s: %w", ErrNoShell, s.Node, err)
	}
	return s.Exec(ctx, i.name, []string{"nsenter", "-t", "1", "-m", "-u", "-i", "--", "/bin/sh", "-c", script}, stdin, stdout)
}

// start returns a running pod.
func (s *Shell) start(ctx context.Context) (*instance, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, fmt.Errorf("%w in %s", ErrLate, startLimit))
	defer cancel()
	k := newPodClient(s.Client, nil)
	i, err := s.pod(ctx, k, corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(shellCPU)})
	if _, full := errors.AsType[outOfCPUError](err); full || apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		k.log.Info("trying without a request of CPU", "error", err) // a quota or a LimitRange may not allow it either
		return s.pod(ctx, k, nil)
	}
	return i, err
}

// pod waits for the pod in use. If that has ended, it starts a new one with these requests.
func (s *Shell) pod(ctx context.Context, k podClient, requests corev1.ResourceList) (*instance, error) {
	if len(s.pods) > 0 {
		i := s.pods[len(s.pods)-1]
		pod, err := k.get(ctx, i)
		switch {
		case podGone(err):
		case err != nil:
			return nil, err
		case pod.DeletionTimestamp == nil && !describe(pod).final:
			return i, k.awaitRunning(ctx, i)
		}
	}
	place := Place{Namespace: s.Namespace, Node: s.Node}
	i := newInstance(ShellName, place)
	pod := idlePod(i.name, ShellName, place, s.Image, s.Pull, shellLife)
	pod.Spec.HostPID, pod.Spec.HostNetwork, pod.Spec.Volumes = true, true, nil
	c := &pod.Spec.Containers[0]
	c.VolumeMounts, c.Resources = nil, corev1.ResourceRequirements{Requests: requests}
	c.SecurityContext = &corev1.SecurityContext{Privileged: new(true), RunAsUser: new(int64)}
	err := k.create(ctx, i, pod)
	if !isRefusal(err) {
		s.pods = append(s.pods, i)
	}
	if err != nil {
		return nil, err
	}
	if err := sweep(ctx, s.Client, s.Namespace, i.created); err != nil {
		k.log.Warn("earlier pods are left", "error", err) // they have ended
	}
	return i, k.awaitRunning(ctx, i)
}

// Close deletes the pods, even if ctx has ended.
func (s *Shell) Close(ctx context.Context) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, i := range s.pods {
		err = errors.Join(err, newPodClient(s.Client, nil).remove(ctx, i))
	}
	s.pods = nil
	return err
}

package relay

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

const (
	// startLimit is how long a pod may take to start, and a relay to log its key.
	startLimit = 60 * time.Second
	// goneLimit is how long to wait until a deleted pod is gone.
	goneLimit = 15 * time.Second
	// answerLimit is how long to wait for a pod's creation after an interrupt.
	answerLimit = 5 * time.Second
	pollEvery   = 200 * time.Millisecond
)

// podClient creates our pods, waits until they run, and deletes them.
type podClient struct {
	client Client
	log    *slog.Logger
}

func newPodClient(client Client, log *slog.Logger) podClient {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	return podClient{client, log}
}

// instance is one of our pods.
type instance struct {
	namespace, name, node string
	uid                   types.UID
	created               time.Time // on the API server's clock
	expires               time.Time // on our clock; set for relays, as is caller
	caller                Caller
}

func newInstance(prefix string, place Place) *instance {
	return &instance{namespace: place.Namespace, name: prefix + "-" + strings.ToLower(rand.Text()[:10]), node: place.Node}
}

// create creates the pod. It does not stop immediately on an interrupt: to delete the pod
// reliably, its UID must be known and its creation must be finished.
func (k podClient) create(ctx context.Context, i *instance, pod *corev1.Pod) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, cancel := outlive(ctx, deadline.Scale(ctx, answerLimit))
	defer cancel()
	created, err := k.client.CoreV1().Pods(i.namespace).Create(ctx, pod, metav1.CreateOptions{})
	if err != nil {
		return fmt.Errorf("create pod %s/%s: %w", i.namespace, i.name, err)
	}
	i.uid, i.created = created.UID, created.CreationTimestamp.Time
	k.log.Info("pod created", "pod", i.name, "node", i.node)
	return nil
}

// outlive returns a context that ends some time after ctx.
func outlive(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(by, func() { cancel(context.Cause(ctx)) })
	})
	return longer, func() {
		stop()
		cancel(nil)
	}
}

// undo deletes the pod if err is not nil, and returns err as ErrNotStarted.
func (k podClient) undo(ctx context.Context, i *instance, err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w on %s: %w", ErrNotStarted, i.node, err)
	if i.uid != "" || !isRefusal(err) {
		err = errors.Join(err, k.remove(ctx, i))
	}
	return err
}

// ErrLate is the reason if a pod does not start in time.
var ErrLate = errors.New("it does not run")

// get reads the pod. It returns ErrForeign if that is another pod with the same name. If its
// UID is not known, because no answer to its creation arrived, the random name is enough.
func (k podClient) get(ctx context.Context, i *instance) (*corev1.Pod, error) {
	pod, err := k.client.CoreV1().Pods(i.namespace).Get(ctx, i.name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("get pod %s/%s: %w", i.namespace, i.name, err)
	}
	if i.uid != "" && pod.UID != i.uid || pod.Spec.NodeName != i.node {
		return nil, fmt.Errorf("%w: pod %s/%s has UID %s on node %s, and not %s on %s",
			ErrForeign, i.namespace, i.name, pod.UID, pod.Spec.NodeName, i.uid, i.node)
	}
	return pod, nil
}

func (k podClient) awaitRunning(ctx context.Context, i *instance) error {
	reason := "its state is unknown"
	for {
		pod, err := k.get(ctx, i)
		switch {
		case err != nil && ctx.Err() == nil:
			return err
		case err == nil:
			state := describe(pod)
			if state.running || state.final {
				return state.err()
			}
			reason = state.reason
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return fmt.Errorf("%w: %s", context.Cause(ctx), k.lastWarning(ctx, i, reason))
		}
	}
}

// podState summarizes a pod's status.
type podState struct {
	running, final bool   // a final state doesn't change any more
	reason         string // why the pod does not run
	notPulled      bool
	outOfCPU       bool
}

// outOfCPUError means that the kubelet has rejected a pod, because other pods have requested the node's processors.
type outOfCPUError string

func (e outOfCPUError) Error() string { return string(e) }

func (s podState) err() error {
	if s.running {
		return nil
	}
	if s.notPulled {
		return node.NotPulledError(s.reason)
	}
	if s.outOfCPU {
		return outOfCPUError(s.reason)
	}
	return errors.New(s.reason)
}

// fatalReasons lists the kubelet's reasons for containers that are not going to start
// (pkg/kubelet/images/types.go, pkg/kubelet/kuberuntime/kuberuntime_container.go). CreateContainerConfigError and
// CreateContainerError are not among them: the kubelet tries again, and they are usual just after an outage.
var fatalReasons = []string{
	"ErrImageNeverPull", "ImagePullBackOff", "InvalidImageName", "ImageInspectError",
	"RunContainerError", "CrashLoopBackOff",
}

func describe(pod *corev1.Pod) podState {
	s := podState{
		running: pod.Status.Phase == corev1.PodRunning,
		final:   pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded,
		reason:  strings.TrimSpace(pod.Status.Reason + " " + pod.Status.Message),
	}
	s.outOfCPU = pod.Status.Reason == "OutOfcpu" // pkg/kubelet/lifecycle/predicate.go
	for _, status := range pod.Status.ContainerStatuses {
		switch {
		case status.State.Waiting != nil:
			s.running, s.notPulled = false, status.State.Waiting.Reason == "ImagePullBackOff"
			s.final = s.final || slices.Contains(fatalReasons, status.State.Waiting.Reason)
			s.reason = strings.TrimSuffix(status.State.Waiting.Reason+": "+status.State.Waiting.Message, ": ")
		case status.State.Terminated != nil:
			s.running, s.final = false, true
			s.reason = "it ended: " + strings.TrimSpace(status.State.Terminated.Reason+" "+status.State.Terminated.Message)
		}
	}
	s.reason = cmp.Or(s.reason, "it is "+string(pod.Status.Phase))
	return s
}

// lastWarning returns the last warning event of a pod that does not start, for example that a
// file to mount does not exist. Without such an event it returns known.
func (k podClient) lastWarning(ctx context.Context, i *instance, known string) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadline.Scale(ctx, 2*time.Second))
	defer cancel()
	events, err := k.client.CoreV1().Events(i.namespace).List(ctx, metav1.ListOptions{
		FieldSelector: fields.Set{"involvedObject.uid": string(i.uid), "type": corev1.EventTypeWarning}.String(),
	})
	if err != nil || len(events.Items) == 0 {
		return known
	}
	return events.Items[len(events.Items)-1].Message
}

// remove deletes the pod and waits until it is gone. It does so for up to goneLimit even if ctx
// has ended, so that an interrupted run leaves no pod behind.
func (k podClient) remove(ctx context.Context, i *instance) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), goneLimit)
	defer cancel()
	err := deletePod(ctx, k.client, i.namespace, i.name, i.uid)
	for err == nil {
		_, err = k.get(ctx, i)
		if err == nil && deadline.Sleep(ctx, pollEvery) != nil {
			err = ctx.Err()
		}
	}
	if podGone(err) {
		return nil
	}
	return fmt.Errorf("delete pod %s/%s (it ends by itself): %w", i.namespace, i.name, err)
}

// podGone reports whether the pod is gone. Another pod with the same name does not count.
func podGone(err error) bool { return apierrors.IsNotFound(err) || errors.Is(err, ErrForeign) }

// isRefusal reports whether the API server's error means that the pod was not created. After a
// timeout or an internal error that is unknown. If the random name is already taken, an earlier
// attempt created the pod, because client-go retries by itself.
func isRefusal(err error) bool {
	var status apierrors.APIStatus
	unknown := apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || apierrors.IsInternalError(err) || apierrors.IsAlreadyExists(err)
	return errors.As(err, &status) && !unknown
}

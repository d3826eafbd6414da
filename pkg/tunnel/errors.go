package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
)

var (
	// ErrForbidden means that RBAC doesn't allow the port-forward or the exec.
	ErrForbidden = hint.New("forbidden",
		hint.Login.Say("ask your administrator for this permission; check it with: "+
			"kubectl auth can-i create pods --subresource=portforward -n kube-system"))
	// ErrKubelet means that the kubelet refused the API server. The kubelet asks an API server
	// whether to allow the request. An API server that has just started has not loaded its
	// roles yet and says no, and the kubelet caches that for 30 s (cacheUnauthorizedTTL).
	ErrKubelet = hint.New("the node's kubelet does not let the API server in",
		hint.Login.Say("an API server that has just started can't reach the kubelets yet: wait 30 seconds, then run this again: %s", rerun.Same()))
	// ErrRefused means that nothing listens on the pod's port, or that the pod is gone.
	ErrRefused = hint.New("refused by the node", refusedHint)
	// ErrDropped means that an open connection broke.
	ErrDropped = hint.New("tunnel dropped", hint.Tunnel.Say("run this again: %s", rerun.Same()))
	// ErrUnreachable means that no API server could be reached.
	ErrUnreachable = hint.New("API server unreachable", hint.Cluster.Choose(waysWithoutAPIServer))
)

// Causes within an *Error.
var (
	errGoAway     = errors.New("the server is going away")
	errReset      = errors.New("stream reset by the node")
	errSilent     = errors.New("no answer to pings")
	errWriteCut   = errors.New("a write was cut short by its deadline")
	errNoStatus   = errors.New("it ended without the command's status")
	errNodeSilent = errors.New("the node does not open the stream")
)

// goneError is an ErrRefused with a clearer text.
type goneError string

const (
	errNotRunning goneError = "the container is not running"
	errNoPod      goneError = "the pod is gone"
)

func (e goneError) Error() string      { return string(e) }
func (goneError) Is(target error) bool { return target == ErrRefused }

// Error is an error of a connection or an exec. It wraps one of the sentinels above, and the API
// server's *apierrors.StatusError if there is one.
type Error struct {
	Pod    Pod
	Port   int    // 0 for an exec
	Remote string // the kubelet's message from the error stream, if it sent one
	Err    error
}

func (e *Error) Error() string {
	what := "tunnel to " + target{e.Pod, e.Port}.String()
	if e.Port == 0 {
		what = "exec in " + e.Pod.String()
	}
	if e.KubeletCutOff() {
		return what + ": the kubelet can't reach its API server, so it lets no one in"
	}
	if why := e.whyNoKubelet(); why != "" {
		return what + ": the API server can't reach the pod's node: " + why
	}
	if cause := deadline.DialCause(e.Err); cause != "" && errors.Is(e.Err, ErrUnreachable) {
		return fmt.Sprintf("%s: %v: %s", what, ErrUnreachable, cause)
	}
	if e.Remote != "" {
		return fmt.Sprintf("%s: %s: %v", what, e.Remote, e.Err)
	}
	return fmt.Sprintf("%s: %v", what, e.Err)
}

func (e *Error) Unwrap() error { return e.Err }

// KubeletCutOff reports whether the pod's kubelet can't reach its API server. The pod itself may work.
func (e *Error) KubeletCutOff() bool { return kubeletCutOff(fmt.Sprint(e.Remote, e.Err)) }

// whyNoKubelet returns why the API server can't reach the pod's kubelet, or "". Over WebSocket, it has accepted the connection
// by then, and says so on the error stream.
func (e *Error) whyNoKubelet() string {
	status, _ := apiStatus(e.Err)
	message := status.Message
	if strings.HasPrefix(e.Remote, "Internal error occurred: error ") { // dialing backend, or sending request
		message = e.Remote
	}
	if !aboutNode(message) {
		return ""
	}
	return strings.TrimSpace(message[strings.LastIndex(message, ": ")+1:])
}

// PodRefused reports whether the kubelet has answered, and nothing listens on the pod's port.
func PodRefused(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return errors.Is(err, ErrRefused) && (!ok || failed.whyNoKubelet() == "")
}

// NodeRefused reports whether a pod or its node has refused a connection, so that the machine is on.
func NodeRefused(err error) bool {
	failed, ok := errors.AsType[*Error](err)
	return PodRefused(err) || ok && failed.whyNoKubelet() == "connection refused"
}

// exitError means that a command in a pod ended with an exit code other than 0.
type exitError struct {
	Pod    Pod
	Argv   []string
	Code   int
	Stderr string // the last 8 KiB of its standard error
}

func (e *exitError) Error() string {
	return fmt.Sprintf("exec in %s: %s ended with %d: %s", e.Pod, e.Argv[0], e.Code, e.Stderr)
}

// target is a port of a pod. For an exec, the port is 0.
type target struct {
	pod  Pod
	port int
}

func (t target) String() string { return fmt.Sprintf("%s:%d", t.pod, t.port) }

func (t target) error(err error) *Error { return &Error{Pod: t.pod, Port: t.port, Err: err} }

// dropped returns the error for a connection that broke. It doesn't wrap cause, because that may be
// io.EOF, and a caller of Read would take it for a normal end.
func (t target) dropped(cause error) *Error {
	return t.error(fmt.Errorf("%w: %v", ErrDropped, cause)) //nolint:errorlint // see above
}

// refused returns the error for a message that the node sent on the error stream. got is true if
// the pod had sent data before.
func (t target) refused(message string, got bool) *Error {
	return &Error{Pod: t.pod, Port: t.port, Remote: strings.TrimSpace(message), Err: remoteSentinel(message, got)}
}

// absent returns errNotRunning or errNoPod if the node's message says so, else nil. The kubelet answers
// `container not found ("etcd")` with 500 and "pod does not exist" with 404, in plain text
// (its pkg/kubelet/server and kubelet_pods.go). Over WebSocket, the API server returns them as its own
// internal error.
func absent(message string) error {
	switch {
	case strings.Contains(message, "container not found"):
		return errNotRunning
	case strings.Contains(message, "pod does not exist"), strings.Contains(message, "pods \"") && strings.Contains(message, "\" not found"):
		return errNoPod
	}
	return nil
}

// remoteSentinel returns the sentinel for the node's message. The container runtimes' messages are not
// specified. Known ones are "failed to connect to localhost:2379 inside namespace …: connect:
// connection refused" from containerd, "container not found" from the kubelet, and "no such container"
// from dockershim.
func remoteSentinel(message string, got bool) error {
	broke := strings.Contains(message, "reset by peer") || strings.Contains(message, "broken pipe")
	gone := strings.Contains(message, "connection refused") || strings.Contains(message, "not found") ||
		strings.Contains(message, "no such container")
	if what := absent(message); what != nil {
		return what
	}
	if kubeletCutOff(message) {
		return ErrUnreachable
	}
	if gone || !got && !broke {
		return ErrRefused
	}
	return ErrDropped
}

// setupError returns the error for a connection or an exec that could not be started.
func (t target) setupError(err error) *Error {
	var already *Error
	if errors.As(err, &already) {
		return already
	}
	if sentinel := setupSentinel(err); sentinel != nil {
		return t.error(fmt.Errorf("%w: %w", sentinel, err))
	}
	return t.error(err)
}

// setupSentinel returns the sentinel for an error before the connection was open. It returns nil if
// none fits, for example if the caller canceled.
func setupSentinel(err error) error {
	status, ok := apiStatus(err)
	what := absent(status.Message)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, errNodeSilent):
		return nil
	case !ok:
		return ErrUnreachable
	case status.Code == http.StatusUnauthorized:
		return nil // wrong credentials, which no sentinel describes
	case status.Code == http.StatusForbidden && byKubelet(status.Message):
		return ErrKubelet
	case status.Code == http.StatusForbidden:
		return ErrForbidden
	case what != nil:
		return what
	case status.Code == http.StatusTooManyRequests, status.Code >= 500 && !aboutNode(status.Message):
		return ErrUnreachable
	default:
		return ErrRefused
	}
}

// aboutNode reports whether the API server's message is about a kubelet that it can't reach, and not
// about a problem of its own.
func aboutNode(message string) bool {
	return strings.Contains(message, "error dialing backend") || strings.Contains(message, "dial tcp")
}

// byKubelet reports whether the kubelet refused the request, and not the API server. The message is then
// "Forbidden (user=kube-apiserver-kubelet-client, verb=create, resource=nodes, subresource(s)=[proxy])".
func byKubelet(message string) bool {
	return strings.Contains(message, "Forbidden (user=") && strings.Contains(message, "resource=nodes")
}

// kubeletCutOff reports whether the kubelet could not ask an API server if a request is allowed (its pkg/kubelet/server).
// The message reads as if the user lacked a right, or as if the user's own API server had failed.
func kubeletCutOff(message string) bool {
	return strings.Contains(message, "Authorization error (user=") && strings.Contains(message, "resource=nodes")
}

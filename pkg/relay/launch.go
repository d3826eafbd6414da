package relay

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
)

// LogLine returns the only line that a relay logs. It contains the pin of its key.
func LogLine(pin Pin) string { return podName + " key " + pin.String() }

// launch starts a pod and waits until its relay is ready. On an error it deletes the pod.
func (r *Relay) launch(ctx context.Context) (_ *instance, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startLimit, fmt.Errorf("%w in %s", ErrLate, startLimit))
	defer cancel()
	place := r.options.Place
	i := newInstance(podName, place)
	i.expires = time.Now().Add(r.options.Lifetime)
	defer func() { err = r.undo(ctx, i, err) }()
	pod := newPod(i.name, place, r.options.Image, r.key.Pin(), r.options.Lifetime)
	if r.options.Program != "" {
		node.RunIn(&pod.Spec, r.options.Program)
	}
	if err := r.create(ctx, i, pod); err != nil {
		return nil, err
	}
	if err := r.awaitRunning(ctx, i); err != nil {
		return nil, err
	}
	pin, port, err := r.readPin(ctx, i)
	if err != nil {
		return nil, err
	}
	i.caller = Caller{Key: r.key, Relay: pin, OnCertificates: r.options.OnCertificates, Dial: func(ctx context.Context) (net.Conn, error) {
		return r.options.Dial(ctx, i.namespace, i.name, port)
	}}
	r.log.Info("relay ready", "pod", i.name, "node", i.node, "key", pin.String())
	return i, nil
}

// readPin reads the pin of the relay's key, and its port, from its log. Then it checks that the pod is still the
// same, since the log is selected by the pod's name.
func (r *Relay) readPin(ctx context.Context, i *instance) (_ Pin, port int, _ error) {
	for {
		raw, err := r.options.Client.CoreV1().Pods(i.namespace).GetLogs(i.name, &corev1.PodLogOptions{
			Container: container, LimitBytes: new(int64(1 << 10)),
		}).Do(ctx).Raw()
		if err != nil && ctx.Err() == nil {
			return Pin{}, 0, fmt.Errorf("read log of pod %s/%s: %w", i.namespace, i.name, err)
		}
		if line, _, whole := strings.Cut(string(raw), "\n"); err == nil && whole {
			if _, err := r.get(ctx, i); err != nil {
				return Pin{}, 0, err
			}
			return parseLogLine(line)
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return Pin{}, 0, fmt.Errorf("%w: it runs, but does not print its key", context.Cause(ctx))
		}
	}
}

// parseLogLine reads a LogLine, which may be followed by " port N".
func parseLogLine(line string) (pin Pin, port int, err error) {
	text, ok := strings.CutPrefix(line, podName+" key ")
	if !ok {
		return Pin{}, 0, fmt.Errorf("the relay says %q instead of its key", line)
	}
	text, number, _ := strings.Cut(text, " port ")
	if port, err = strconv.Atoi(cmp.Or(number, strconv.Itoa(Port))); err != nil {
		return Pin{}, 0, fmt.Errorf("the relay says %q instead of its port", number)
	}
	pin, err = ParsePin(text)
	return pin, port, err
}

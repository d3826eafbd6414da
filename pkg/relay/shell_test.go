package relay

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestShellRequestsCPUIfThereIsRoom(t *testing.T) {
	for name, test := range map[string]struct {
		refusals  int    // how many pods the API server refuses
		rejection string // why the kubelet rejects a pod with a request
		requests  []string
		err       error
	}{
		"room":                {requests: []string{"100m"}},
		"a full node":         {rejection: "OutOfcpu", requests: []string{"100m", "0"}},
		"a quota":             {refusals: 1, requests: []string{"0"}},
		"no right":            {refusals: 2, err: ErrNoShell},
		"no room for any pod": {rejection: "OutOfpods", requests: []string{"100m"}, err: ErrNoShell},
	} {
		t.Run(name, func(t *testing.T) {
			k, _, options := startWith(t)
			k.refuse = func(r *http.Request) int {
				if r.Method != http.MethodPost || test.refusals == 0 {
					return 0
				}
				test.refusals--
				return http.StatusForbidden
			}
			var requests []string
			var running string
			k.fate = func(pod *corev1.Pod) bool {
				cpu := pod.Spec.Containers[0].Resources.Requests.Cpu()
				requests = append(requests, cpu.String())
				pod.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: test.rejection}
				if test.rejection == "" || cpu.IsZero() {
					pod.Status, running = corev1.PodStatus{Phase: corev1.PodRunning}, pod.Name
				}
				return false
			}
			var used string
			s := &Shell{Namespace: "kube-system", Node: "node0", Image: "busybox", Client: options.Client}
			s.Exec = func(_ context.Context, pod string, _ []string, _ io.Reader, _ io.Writer) error {
				used = pod
				return nil
			}
			if err := s.Run(t.Context(), "true", nil, io.Discard); !errors.Is(err, test.err) || used != running {
				t.Errorf("got %v in pod %q, want %v in %q", err, used, test.err, running)
			}
			if !slices.Equal(requests, test.requests) {
				t.Errorf("the pods request %v, want %v", requests, test.requests)
			}
			if err := s.Close(t.Context()); err != nil || len(k.names()) > 0 {
				t.Errorf("left behind: %v: %v", k.names(), err)
			}
		})
	}
}

package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// Dial connects to a port of a pod.
type Dial func(ctx context.Context, namespace, pod string, port int) (net.Conn, error)

// Agent is the pod of an agent, and what it has answered. Exactly one of Report, Down and Silent is set.
type Agent struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"` // of its DaemonSet
	Pod       string `json:"pod"`
	Node      string `json:"node"`
	// Single means that it is the pod of a Deployment, which has no port to ask. See [ErrDeployment].
	Single bool    `json:"single,omitempty"`
	Report *Report `json:"report,omitempty"`
	Down   string  `json:"down,omitempty"`   // why it doesn't run
	Silent string  `json:"silent,omitempty"` // why it can't be asked
	// LacksProgram means that it is Down, and its node has probably no copy of the program.
	LacksProgram bool `json:"lacksProgram,omitempty"`
	// LacksImage means that it is Down, because its node can't pull the image.
	LacksImage bool `json:"lacksImage,omitempty"`

	port int
}

// nodeOf returns the node on which a pod runs, or for which a DaemonSet has made it.
func nodeOf(pod corev1.Pod) string {
	return cmp.Or(pod.Spec.NodeName, OptionsOf(pod.ObjectMeta, pod.Spec).Node)
}

// onNode returns " on NODE", or "" for a recorder's pod that has none yet.
func onNode(node string) string { return strings.TrimSuffix(" on "+node, " on ") }

// Ask asks the pods for their reports, all at once, and gives each the timeout.
func Ask(ctx context.Context, dial Dial, pods []corev1.Pod, timeout time.Duration) []Agent {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return parallel.Map(pods, func(pod corev1.Pod) Agent { return ask(ctx, dial, pod) })
}

func ask(ctx context.Context, dial Dial, pod corev1.Pod) Agent {
	o := OptionsOf(pod.ObjectMeta, pod.Spec)
	a := Agent{Namespace: pod.Namespace, Name: o.Name, Pod: pod.Name, Node: nodeOf(pod), Single: o.Port == 0, port: o.Port}
	if a.Down = whyDown(pod); a.Down != "" {
		a.LacksImage = lacksImage(&pod)
		if a.LacksProgram = o.Program != "" && waitsFor(&pod, "ContainerCreating"); a.LacksProgram {
			a.Down = "it is starting, or its node lacks the program"
			if o.Folder != "" {
				a.Down += " or the folder " + o.Folder
			}
		} else if o.Folder != "" && waitsFor(&pod, "ContainerCreating") {
			a.Down = "it is starting, or its node lacks the folder " + o.Folder
		}
		return a
	}
	err := errors.New("it is of an older kind, which reports nothing")
	if !a.Single {
		var r Report
		if r, err = call[Report](ctx, dial, a, http.MethodGet, ReportPath); err == nil && r.Pod == pod.Name {
			a.Report = &r
			return a
		}
		err = cmp.Or(err, fmt.Errorf("its port %d belongs to pod %s", a.port, r.Pod))
	}
	refused := strings.Contains(err.Error(), "connection refused") // the kubelet gives only the text
	switch {
	case nodeIsGone(pod):
		a.Down = "its node is not ready"
	case refused && lastEnd(pod) != "":
		a.Down = lastEnd(pod)
	default:
		a.Silent = withoutTunnel(err)
	}
	return a
}

// lastEnd says why the container of a pod that is not ready has ended before, or returns "". Its kubelet may not know yet that it
// has done so again.
func lastEnd(pod corev1.Pod) string {
	for _, status := range pod.Status.ContainerStatuses {
		if ended := status.LastTerminationState.Terminated; ended != nil && !status.Ready {
			return "it has ended: " + cmp.Or(firstError(ended.Message), ended.Reason)
		}
	}
	return ""
}

// withoutTunnel returns the cause of an error. The way to the agent's pod would say nothing new.
func withoutTunnel(err error) string {
	failed, ok := errors.AsType[*tunnel.Error](err)
	if !ok {
		return err.Error()
	}
	_, cause, _ := strings.Cut(failed.Error(), ": ")
	return cause
}

// AskHere asks the agent on this machine, without Kubernetes. It returns false if that port is closed, or another
// program answers. A port that gives no answer in time has an agent that hangs.
func AskHere(ctx context.Context, port int) (Agent, bool) {
	dial := func(ctx context.Context, _, _ string, port int) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", fmt.Sprint(loopback, ":", port))
	}
	r, err := call[Report](ctx, dial, Agent{port: port}, http.MethodGet, ReportPath)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		host, _ := os.Hostname()
		return Agent{Node: cmp.Or(host, "this node"), Silent: "it gave no answer in time", port: port}, true
	}
	return Agent{Pod: r.Pod, Node: r.Node, Report: &r, port: port}, err == nil && r.Name != ""
}

// whyDown returns why a pod's container doesn't run, or "" if its kubelet says that it does.
func whyDown(pod corev1.Pod) string {
	for _, status := range pod.Status.ContainerStatuses {
		ended := cmp.Or(status.State.Terminated, status.LastTerminationState.Terminated)
		switch waiting := status.State.Waiting; {
		case status.State.Running != nil:
			return ""
		case ended != nil:
			return "it has ended: " + cmp.Or(firstError(ended.Message), ended.Reason)
		case waiting != nil:
			return strings.TrimSuffix(waiting.Reason+": "+waiting.Message, ": ")
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return "it can't be scheduled: " + c.Message
		}
	}
	return "its kubelet has not started it"
}

// firstError returns the line with the error from the end of a container's log, or else the last line.
func firstError(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	for _, line := range lines {
		if text, ok := strings.CutPrefix(line, "error: "); ok {
			return text
		}
	}
	return lines[len(lines)-1]
}

// nodeIsGone reports whether the node controller has marked a pod as not ready, against its kubelet's last word.
func nodeIsGone(pod corev1.Pod) bool {
	return !hasCondition(pod, corev1.PodReady) && hasCondition(pod, corev1.ContainersReady)
}

func hasCondition(pod corev1.Pod, kind corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// Prove makes an agent run the proof now, and waits for its result. The agent must be the writer. The wait ends if
// the agent stops answering, or after two hours.
func (a Agent) Prove(ctx context.Context, dial Dial) (Proof, error) {
	return awaitWork[Proof](ctx, dial, a, ProvePath)
}

const (
	// workLimit is how long a full backup or a proof may take. That allows for 8 GiB at 10 Mbit/s.
	workLimit = 2 * time.Hour
	// Meanwhile the agent is asked for its report at each pulse, and may miss some in a row.
	pulse      = 20 * time.Second
	mostMissed = 3
)

// awaitWork makes an agent do something that takes long. The connection is idle meanwhile, so it doesn't show a lost node.
func awaitWork[T Report | Proof](ctx context.Context, dial Dial, a Agent, path string) (T, error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	working, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	watching.Go(func() { giveUp(a.watch(working, dial)) })
	answer, err := call[T](working, dial, a, http.MethodPost, path)
	if err != nil && ctx.Err() == nil {
		err = cmp.Or(context.Cause(working), err)
	}
	return answer, err
}

// watch returns when an agent's work is not worth waiting for any more, and says why.
func (a Agent) watch(ctx context.Context, dial Dial) error {
	for began, missed := time.Now(), 0; time.Since(began) < workLimit; {
		if err := deadline.Sleep(ctx, pulse); err != nil {
			return err
		}
		asking, cancel := context.WithTimeout(ctx, max(pulse, deadline.Timeout(ctx)))
		_, err := call[Report](asking, dial, a, http.MethodGet, ReportPath)
		cancel()
		missed++
		if err == nil {
			missed = 0
		} else if missed == mostMissed {
			return fmt.Errorf("it has stopped answering: %w", err)
		}
	}
	return fmt.Errorf("it has not finished in %.0f hours; the log of pod %s/%s may say why", workLimit.Hours(), a.Namespace, a.Pod)
}

// call requests one of an agent's pages.
func call[T Report | Proof](ctx context.Context, dial Dial, a Agent, method, path string) (answer T, err error) {
	const maxAnswer = 1 << 20
	client := &http.Client{Transport: &http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return dial(ctx, a.Namespace, a.Pod, a.port) },
		DisableKeepAlives: true,
	}}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+loopback+path, nil)
	if err != nil {
		return answer, err
	}
	response, err := client.Do(request)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && err != nil {
		return answer, errors.New("it gave no answer in time")
	}
	if err != nil {
		return answer, cmp.Or(errors.Unwrap(err), err) // without the URL, which is not the real one
	}
	defer response.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	switch {
	case err != nil:
		return answer, err
	case response.StatusCode != http.StatusOK:
		return answer, errors.New(cmp.Or(strings.TrimSpace(string(body[:min(len(body), 1000)])), response.Status))
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return answer, fmt.Errorf("read its answer: %w", err)
	}
	return answer, nil
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

var (
	// ErrNotStarted means that a new agent doesn't get ready. Agents that it has not replaced yet keep running.
	ErrNotStarted = hint.New("the agent doesn't get ready", hint.Plain.Say("see each agent: %s", hint.SeeAgents))

	// ErrNotPulled is one of its causes.
	ErrNotPulled = fmt.Errorf("%w, because its image can't be pulled", ErrNotStarted)
)

const (
	pollEvery = 500 * time.Millisecond
	askLimit  = 5 * time.Second
	// mountLimit is how long a kubelet usually needs to start a pod whose files are all there.
	mountLimit = 5 * time.Second
	// failLimit is how long a new agent may report an error, and startLimit how long it may take to start.
	failLimit, startLimit = 40 * time.Second, 5 * time.Minute
)

// stage is how far the agent of one node is.
type stage int

const (
	outdated stage = iota // the old one still runs
	starting
	failing
	notPulled
	ready
)

// nodeState is the stage of a node's agent, and why it is not ready.
type nodeState struct {
	node, why string
	stage     stage
	pod       *corev1.Pod
}

// stateOf returns the state of a node, given its pod, which may be nil, and the answer of that pod.
func stateOf(node string, pod *corev1.Pod, current bool, a Agent) nodeState {
	s := nodeState{node: node, pod: pod, stage: starting, why: a.Problem()}
	switch {
	case pod == nil:
		s.why = "it has no pod yet"
	case pod.DeletionTimestamp != nil:
		s.why = "the old one is uploading its last changes"
	case !current:
		s.stage, s.why = outdated, "the old one is not replaced yet"
	case a.Report != nil && a.Report.Ready:
		s.stage = ready
	case lacksImage(pod):
		s.stage = notPulled
	case a.Report != nil, a.Silent != "", waitsFor(pod, "CrashLoopBackOff", "CreateContainerConfigError", "CreateContainerError", "RunContainerError"), hasEnded(pod):
		s.stage = failing
	}
	return s
}

func waitsFor(pod *corev1.Pod, reasons ...string) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Waiting != nil && slices.Contains(reasons, s.State.Waiting.Reason)
	})
}

func lacksImage(pod *corev1.Pod) bool {
	return waitsFor(pod, "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ImageInspectError", "RegistryUnavailable", "SignatureValidationFailed")
}

func hasEnded(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.State.Terminated != nil })
}

// podSet selects the pods of a DaemonSet or a Deployment.
type podSet struct {
	namespace string
	selector  *metav1.LabelSelector
	settings  string // the settingsAnnotation of its template
}

func podsOfDaemonSet(set *appsv1.DaemonSet) podSet {
	return podSet{set.Namespace, set.Spec.Selector, set.Spec.Template.Annotations[settingsAnnotation]}
}

func podsOfDeployment(d *appsv1.Deployment) podSet {
	return podSet{d.Namespace, d.Spec.Selector, d.Spec.Template.Annotations[settingsAnnotation]}
}

func (set podSet) isCurrent(pod corev1.Pod) bool {
	return pod.Annotations[settingsAnnotation] == set.settings
}

func (in *Installer) podsOf(ctx context.Context, set podSet) ([]corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	list, err := in.Client.CoreV1().Pods(set.namespace).List(ctx, metav1.ListOptions{LabelSelector: metav1.FormatLabelSelector(set.selector)})
	if err != nil {
		return nil, fmt.Errorf("list the agents' pods: %w", err)
	}
	return list.Items, nil
}

// states returns the state of each planned node.
func (in *Installer) states(ctx context.Context, p *Plan, set podSet) ([]nodeState, error) {
	pods, err := in.podsOf(ctx, set)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, func(pod corev1.Pod) bool { return !slices.Contains(p.Nodes, nodeOf(pod)) })
	agents := Ask(ctx, in.Dial, pods, deadline.Scale(ctx, askLimit))
	states := make([]nodeState, len(p.Nodes))
	for i, node := range p.Nodes {
		states[i] = stateOf(node, nil, false, Agent{})
		if j := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return nodeOf(pod) == node }); j >= 0 {
			states[i] = stateOf(node, &pods[j], set.isCurrent(pods[j]), agents[j])
		}
	}
	return states, nil
}

// rollout follows the states of the nodes over time. It does no I/O.
type rollout struct {
	moved   time.Time            // when the last node got ready
	ready   int                  // the most nodes that were ready
	failing map[string]time.Time // since when, by node
}

// see returns the node that is waited for, or false if all are ready. It returns an error if waiting is of no use.
func (r *rollout) see(states []nodeState, now time.Time) (next nodeState, waits bool, err error) {
	done := 0
	for _, s := range states {
		switch {
		case s.stage == ready:
			done++
			delete(r.failing, s.node)
			continue
		case s.stage == failing && r.failing[s.node].IsZero():
			r.failing[s.node] = now
		}
		if !waits || s.stage > next.stage {
			next, waits = s, true
		}
	}
	if done > r.ready {
		r.ready, r.moved = done, now
	}
	switch {
	case !waits:
	case next.stage == notPulled:
		err = fmt.Errorf("%w%s: %s", ErrNotPulled, onNode(next.node), next.why)
	case next.stage == failing && now.Sub(r.failing[next.node]) > failLimit, now.Sub(r.moved) > startLimit:
		err = fmt.Errorf("%w%s: %s", ErrNotStarted, onNode(next.node), next.why)
	}
	return next, waits, err
}

// awaitAgents waits until each planned node has an agent with the new settings, and it is ready.
func (in *Installer) awaitAgents(ctx context.Context, p *Plan, set podSet) error {
	in.Step("starting the agents on " + strings.Join(p.Nodes, ", "))
	r := rollout{moved: time.Now(), failing: map[string]time.Time{}}
	checkFolder := p.request.Options.Folder != "" && p.request.Options.Node != "" && p.FolderNode == ""
	for first := true; ; first = false {
		states, err := in.states(ctx, p, set)
		if err != nil && (ctx.Err() != nil || time.Since(r.moved) > startLimit) {
			return err
		}
		if err != nil {
			in.Step("waiting for the API server")
		} else {
			if first && p.Updates && in.restartStuck(ctx, states) {
				continue
			}
			next, waits, err := r.see(states, time.Now())
			if !waits || err != nil {
				return err
			}
			in.Step(fmt.Sprintf("waiting for the agent on %s: %s", next.node, next.why))
			// With --node, a folder that exists needs no privileged pod. The image may be what the pod waits for.
			if checkFolder && next.pod != nil && waitsFor(next.pod, "ContainerCreating") && time.Since(r.moved) > mountLimit {
				checkFolder = false
				if err := in.needFolder(ctx, p, next.node); errors.Is(err, errNoFolder) {
					return err
				} else if err != nil {
					in.Notice(warning.Note(warning.Detour, "%s", err.Error()))
				}
			}
			// The DaemonSet's controller replaces no pod while another node's is not ready.
			if next.stage == outdated && len(p.LeftOut) > 0 {
				in.deletePod(ctx, next.pod)
			}
		}
		if deadline.Sleep(ctx, pollEvery) != nil {
			return ctx.Err()
		}
	}
}

// restartStuck deletes the pods that have the right settings and don't run, for example for lack of the program. Their
// kubelets may wait for minutes before they try again.
func (in *Installer) restartStuck(ctx context.Context, states []nodeState) (deleted bool) {
	for _, s := range states {
		if s.pod != nil && s.stage != outdated && whyDown(*s.pod) != "" {
			in.deletePod(ctx, s.pod)
			deleted = true
		}
	}
	return deleted
}

// deletePod makes the DaemonSet replace a pod. If that fails, the caller's wait goes on, and ends by its limit.
func (in *Installer) deletePod(ctx context.Context, pod *corev1.Pod) {
	ctx, cancel := context.WithTimeout(ctx, apiLimit)
	defer cancel()
	_ = in.Client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, *metav1.NewPreconditionDeleteOptions(string(pod.UID)))
}

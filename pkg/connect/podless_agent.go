package connect

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/parallel"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// agentSelector is agent.Selector, which this package may not import.
const agentSelector = "app.kubernetes.io/name=kubectl-etcd-agent"

// isFull reports whether the API server has refused a pod because etcd is full. It says that only in its text.
func isFull(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && strings.Contains(status.ErrStatus.Message, "database space exceeded")
}

// relaysInAgents starts the relays as further processes in the backup agents' pods, which have this program, the node's
// network and its certificate. That is the only way to a full etcd, which can't store a new pod. c closes them.
// They get the agent's values of flags.
func (o *opener) relaysInAgents(ctx context.Context, k *Kubernetes, c *Cluster, places []relay.Place, flags ...string) (relays []nodeRelay) {
	bounded, cancel := context.WithTimeout(ctx, APITimeout)
	defer cancel()
	pods, err := k.Client.CoreV1().Pods(c.Namespace).List(bounded, metav1.ListOptions{LabelSelector: agentSelector, ResourceVersion: "0"})
	if err != nil {
		return nil
	}
	for _, r := range parallel.Map(places, func(place relay.Place) nodeRelay {
		at := slices.IndexFunc(pods.Items, func(pod corev1.Pod) bool { return isAgentOn(&pod, place.Node) })
		if at < 0 {
			return nodeRelay{}
		}
		guest := &guestRelay{dialer: k.dialer, pod: &pods.Items[at], flags: flags}
		if _, err := guest.caller(bounded); err != nil {
			o.Logger.Info("no relay in the agent's pod", "pod", guest.pod.Name, "because", err)
			return nodeRelay{}
		}
		return nodeRelay{place: place, relay: guest}
	}) {
		if r.relay != nil {
			relays, c.closeRelays = append(relays, r), append(c.closeRelays, func() error { return r.relay.Close(ctx) })
		}
	}
	return relays
}

// measureInAgents gives Connects to each member on whose node an agent runs. These relays get no certificate, so the user
// needn't be asked.
func (o *opener) measureInAgents(ctx context.Context, k *Kubernetes, c *Cluster) {
	var places []relay.Place
	for _, pod := range c.Pods {
		if pod.NodeReady && c.ControlPlane {
			places = append(places, relay.Place{Node: pod.Node})
		}
	}
	w := ways{relays: o.relaysInAgents(ctx, k, c, places)}
	for _, m := range c.Members {
		if own := w.on(m.Node); own != nil {
			m.Connects = own.Connects
		}
	}
}

// isAgentOn reports whether an agent runs in the network of a node. A kubelet can make up a mirror pod.
func isAgentOn(pod *corev1.Pod, node string) bool {
	return pod.Spec.NodeName == node && pod.Spec.HostNetwork && pod.Status.Phase == corev1.PodRunning &&
		!metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey)
}

// guestRelay is a relay that exec has started in an agent's pod. It is started again if it has ended for being idle.
type guestRelay struct {
	dialer dialer
	pod    *corev1.Pod
	flags  []string // those of the agent that it gets too

	mu      sync.Mutex
	current *relay.Caller
	running context.Context // ends with the process, or with stop
	stop    context.CancelFunc
}

// caller returns the way to a relay that runs.
func (g *guestRelay) caller(ctx context.Context) (*relay.Caller, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current != nil && g.running.Err() == nil {
		return g.current, nil
	}
	key, err := relay.NewKey()
	if err != nil {
		return nil, err
	}
	container, id := g.pod.Spec.Containers[0], tunnel.Pod{Namespace: g.pod.Namespace, Name: g.pod.Name}
	argv := []string{"/" + node.Program, "relay", "--caller=" + key.Pin().String(), "--anywhere", "--listen=127.0.0.1:0"}
	for _, flag := range g.flags {
		if i := slices.Index(container.Args, flag); i >= 0 && i+1 < len(container.Args) {
			argv = append(argv, flag, container.Args[i+1])
		}
	}
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	output, input := io.Pipe()
	go func() {
		input.CloseWithError(g.dialer.Exec(running, id, container.Name, argv, input))
		stop()
	}()
	keep := context.AfterFunc(ctx, stop)
	pin, port, err := readAnnouncement(output)
	if keep(); err != nil {
		stop()
		return nil, fmt.Errorf("%w in pod %s: %w", relay.ErrNotStarted, id, err)
	}
	g.running, g.stop = running, stop
	g.current = &relay.Caller{Key: key, Relay: pin, Dial: func(ctx context.Context) (net.Conn, error) { return g.dialer.DialContext(ctx, id, port) }}
	return g.current, nil
}

// readAnnouncement reads the only line that a relay prints, which ends with "PIN port N", and closes its output.
func readAnnouncement(output *io.PipeReader) (pin relay.Pin, port int, err error) {
	defer output.Close() //nolint:errcheck // it never fails
	line, err := bufio.NewReader(io.LimitReader(output, 1<<10)).ReadString('\n')
	if err != nil {
		return pin, 0, err
	}
	words := strings.Fields(line)
	if len(words) < 3 {
		return pin, 0, fmt.Errorf("it says %q instead of its key", line)
	}
	if pin, err = relay.ParsePin(words[len(words)-3]); err != nil {
		return pin, 0, err
	}
	port, err = strconv.Atoi(words[len(words)-1])
	return pin, port, err
}

func (g *guestRelay) DialContext(ctx context.Context, stream relay.Stream) (net.Conn, error) {
	c, err := g.caller(ctx)
	if err != nil {
		return nil, err
	}
	return c.DialContext(ctx, stream)
}

func (g *guestRelay) Connects(ctx context.Context, peer string, count int) ([]time.Duration, error) {
	c, err := g.caller(ctx)
	if err != nil {
		return nil, err
	}
	return c.Connects(ctx, peer, count)
}

// Close ends the exec. The process ends by itself, soon after its last connection.
func (g *guestRelay) Close(context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stop()
	return nil
}

package relay

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// kube is an API server that only supports pods, together with its kubelets. They run real
// relays, as a Server in this process.
type kube struct {
	URL string
	tls *tls.Config // the nodes' client certificate

	mu      sync.Mutex
	pods    map[string]*corev1.Pod
	running map[string]*runningRelay
	clock   time.Time // the creation time of new pods; by default now
	deleted []string
	// fate may change a new pod's status. The pod runs if fate is nil or returns true.
	fate func(pod *corev1.Pod) bool
	// created returns the HTTP status of the answer to a creation that has succeeded, or 0 for the
	// normal answer. It may wait until the client has disconnected.
	created func(gone context.Context) int
	linger  time.Duration           // how long a deleted pod still exists
	refuse  func(*http.Request) int // returns an HTTP status to refuse the request with, or 0
	log     func(name, line string) string
}

// runningRelay is a relay that a kubelet runs.
type runningRelay struct {
	address string
	stop    context.CancelFunc
	done    chan struct{}
	log     string
}

func startKube(t *testing.T, nodes *tls.Config) *kube {
	t.Helper()
	k := &kube{tls: nodes, pods: map[string]*corev1.Pod{}, running: map[string]*runningRelay{}}
	t.Cleanup(func() { // after the server has stopped
		for _, name := range k.names() {
			k.end(name, corev1.PodFailed)
		}
	})
	const pods = "/api/v1/namespaces/kube-system/pods"
	api := apiserver.New()
	api.Read, api.Refuse = k.read, k.refusal
	api.Answer("POST "+pods, k.create)
	api.Answer("DELETE "+pods+"/{name}", k.remove)
	api.Answer("GET "+pods+"/{name}/log", k.readLog)
	k.URL = api.Start(t)
	return k
}

func (k *kube) client(t *testing.T) kubernetes.Interface {
	t.Helper()
	client, err := kubernetes.NewForConfig(&rest.Config{Host: k.URL, ContentConfig: rest.ContentConfig{ContentType: "application/json"}})
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func (k *kube) names() []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	var names []string
	for name := range k.pods {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// dial connects to a relay as a port-forward would.
func (k *kube) dial(ctx context.Context, _, pod string, port int) (net.Conn, error) {
	k.mu.Lock()
	r := k.running[pod]
	k.mu.Unlock()
	if r == nil || port != Port {
		return nil, fmt.Errorf("nothing listens on %d of %s", port, pod)
	}
	return (&net.Dialer{}).DialContext(ctx, "tcp", r.address)
}

// end stops a relay, as a crash or a deletion does.
func (k *kube) end(name string, phase corev1.PodPhase) {
	k.mu.Lock()
	r := k.running[name]
	delete(k.running, name)
	if pod := k.pods[name]; pod != nil {
		pod.Status.Phase = phase
	}
	k.mu.Unlock()
	if r != nil {
		r.stop()
		<-r.done
	}
}

// add stores a pod without running anything for it.
func (k *kube) add(pod *corev1.Pod) {
	k.mu.Lock()
	defer k.mu.Unlock()
	pod.UID = types.UID("uid-" + pod.Name)
	if pod.CreationTimestamp.IsZero() {
		pod.CreationTimestamp = metav1.Now()
	}
	k.pods[pod.Name] = pod
}

func (k *kube) refusal(r *http.Request) error {
	if k.refuse == nil {
		return nil
	}
	code := k.refuse(r)
	if code == 0 {
		return nil
	}
	err := apiserver.Error(code, "forbidden by the test")
	err.ErrStatus.Reason = metav1.StatusReasonForbidden
	return err
}

func notFound(name string) error { return apiserver.Error(http.StatusNotFound, name+" not found") }

func (k *kube) create(r *http.Request) (string, error) {
	pod, err := apiserver.Decode[*corev1.Pod](r)
	if err != nil {
		return "", err
	}
	k.mu.Lock()
	pod.CreationTimestamp = metav1.Time{Time: k.clock}
	k.mu.Unlock()
	k.add(pod)
	if k.fate == nil || k.fate(pod) {
		if err := k.run(pod); err != nil {
			return "", apierrors.NewBadRequest(err.Error())
		}
	}
	if k.created != nil {
		if code := k.created(r.Context()); code != 0 {
			return "", apierrors.NewGenericServerResponse(code, r.Method, corev1.Resource("pods"), pod.Name, "", 0, false)
		}
	}
	return k.encode(pod), nil
}

// run does the kubelet's work: it starts the relay that the pod's arguments describe.
func (k *kube) run(pod *corev1.Pod) error {
	server := &Server{TLS: k.tls, Idle: time.Minute, Alone: time.Minute}
	flags := pflag.NewFlagSet("relay", pflag.ContinueOnError)
	caller := flags.String("caller", "", "")
	lifetime := flags.Duration("lifetime", 0, "")
	flags.StringSliceVar(&server.Members, "member", nil, "")
	flags.StringSliceVar(&server.Peers, "peer", nil, "")
	for _, file := range []string{"cacert", "cert", "key"} {
		flags.String(file, "", "")
	}
	err := flags.Parse(pod.Spec.Containers[0].Args[1:])
	if err != nil {
		return err
	}
	if server.Caller, err = ParsePin(*caller); err != nil {
		return err
	}
	if server.Key, err = NewKey(); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(context.Background(), *lifetime)
	r := &runningRelay{address: listener.Addr().String(), stop: stop, done: make(chan struct{}), log: LogLine(server.Key.Pin()) + "\n"}
	go func() {
		_ = server.Serve(ctx, listener)
		close(r.done)
		k.end(pod.Name, corev1.PodSucceeded)
	}()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.running[pod.Name] = r
	pod.Status.Phase = corev1.PodRunning
	return nil
}

func (k *kube) encode(pod *corev1.Pod) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return apiserver.Encode(pod.DeepCopy())
}

func (k *kube) read(_ context.Context, q apiserver.Query) (pods []string, revision int64, err error) {
	if q.Resource != "pods" || q.Namespace != metav1.NamespaceSystem {
		return nil, 0, notFound(q.Resource)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for name, pod := range k.pods {
		if q.Name == "" || q.Name == name {
			pods = append(pods, apiserver.Encode(pod.DeepCopy()))
		}
	}
	return pods, 0, nil
}

func (k *kube) readLog(r *http.Request) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	name := r.PathValue("name")
	running := k.running[name]
	if running == nil {
		return "", notFound(name)
	}
	if k.log != nil {
		return k.log(name, running.log), nil
	}
	return running.log, nil
}

func (k *kube) remove(r *http.Request) (string, error) {
	var options metav1.DeleteOptions
	_ = json.NewDecoder(r.Body).Decode(&options)
	name := r.PathValue("name")
	k.mu.Lock()
	pod := k.pods[name]
	k.mu.Unlock()
	switch {
	case pod == nil:
		return "", notFound(name)
	case options.GracePeriodSeconds == nil || *options.GracePeriodSeconds > 0: // this kubelet never confirms a deletion
		return apiserver.Encode(&metav1.Status{Status: metav1.StatusSuccess}), nil
	case options.Preconditions != nil && *options.Preconditions.UID != pod.UID:
		return "", apiserver.Error(http.StatusConflict, "it has another UID")
	}
	k.end(name, corev1.PodSucceeded)
	forget := func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		delete(k.pods, name)
		k.deleted = append(k.deleted, name)
	}
	if k.linger > 0 {
		time.AfterFunc(k.linger, forget)
	} else {
		forget()
	}
	return k.encode(pod), nil
}

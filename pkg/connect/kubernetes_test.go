package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestChoose(t *testing.T) {
	clusters := []discover.Cluster{
		{Namespace: "kube-system", Name: "main"}, {Namespace: "kube-system", Name: "events"},
		{Namespace: "a", Name: "etcd"}, {Namespace: "b", Name: "etcd"},
	}
	for name, want := range map[string]int{"": 4, "main": 1, "kube-system/events": 1, "etcd": 2, "b/etcd": 1} {
		chosen, err := choose(clusters, name)
		if err != nil || len(chosen) != want {
			t.Errorf("%q: %v %v", name, chosen, err)
		}
	}
	names := []string{"main", "events", "a/etcd", "b/etcd"}
	var unknown *UnknownError
	if _, err := choose(clusters, "nope"); !errors.As(err, &unknown) || !slices.Equal(unknown.Clusters, names) {
		t.Errorf("nope: %v", err)
	}
	if diff := cmp.Diff(names, clusterNames(clusters)); diff != "" {
		t.Errorf("names (-want +got):\n%s", diff)
	}
}

func TestNamespace(t *testing.T) {
	for _, test := range []struct{ name, namespace, want string }{
		{"", "", ""}, {"events", "", ""}, {"tenant/etcd", "", "tenant"}, {"etcd", "tenant", "tenant"},
	} {
		o := Options{Name: test.name, Namespace: test.namespace}
		if got := o.namespace(); got != test.want {
			t.Errorf("%q in %q: %q, want %q", test.name, test.namespace, got, test.want)
		}
	}
}

// OpenOne refuses several clusters before it connects to any, and one that Admit refuses before it
// creates anything.
func TestOpenOneRefuses(t *testing.T) {
	for _, readOnly := range []bool{true, false} {
		o := testOpener(t, execDialer{}, discover.Cluster{Name: "main"}, discover.Cluster{Name: "events"})
		o.ReadOnly = readOnly
		o.Admit = func(discover.Cluster) error { t.Error("one of several was asked about"); return nil }
		var several *SeveralError
		if _, err := o.openOne(t); !errors.As(err, &several) || err.Error() != "there are 2 etcd clusters: main, events" {
			t.Errorf("two clusters: %v", err)
		}
		no := errors.New("not for us")
		o = relayOpener(t, relayCluster(), nil) // starting a relay would panic
		o.ReadOnly, o.Transport, o.Admit = readOnly, Relay, func(discover.Cluster) error { return no }
		if _, err := o.openOne(t); !errors.Is(err, no) {
			t.Errorf("not admitted: %v", err)
		}
	}
}

// The cluster's notes include pods that were not counted, because they may be members.
func TestNotesOfTheSearch(t *testing.T) {
	notes := []string{"etcd-node2 is not counted"}
	plain := discover.Cluster{Name: "main", Pods: []discover.Pod{{Name: "etcd-node0", ClientPort: 2379}}}
	o := testOpener(t, execDialer{})
	o.find = func(context.Context, discover.Client, discover.Options) (*discover.Found, error) {
		return &discover.Found{Clusters: []discover.Cluster{plain}, Notes: notes, Uncounted: notes}, nil
	}
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(c.Notes, notes) || !slices.Equal(c.Kubernetes.Uncounted, notes) {
		t.Errorf("notes %q, uncounted %q", c.Notes, c.Kubernetes.Uncounted)
	}
}

// Each API group has its own path, and the metrics are outside all groups.
func TestClientPaths(t *testing.T) {
	var mu sync.Mutex
	var asked []string
	api := apiserver.New()
	api.Refuse = func(r *http.Request) error {
		mu.Lock()
		defer mu.Unlock()
		asked = append(asked, r.Method+" "+r.URL.Path)
		return apiserver.Error(http.StatusNotFound, "not found")
	}
	client, err := newClient(&rest.Config{Host: api.Start(t)})
	if err != nil {
		t.Fatal(err)
	}
	for _, ask := range []func(context.Context) error{
		func(ctx context.Context) error {
			_, err := client.CoreV1().RESTClient().Get().AbsPath("/metrics").DoRaw(ctx)
			return err
		},
		func(ctx context.Context) error {
			_, err := client.CoreV1().Nodes().Get(ctx, "n", metav1.GetOptions{})
			return err
		},
		func(ctx context.Context) error {
			_, err := client.BatchV1().CronJobs("").List(ctx, metav1.ListOptions{})
			return err
		},
		func(ctx context.Context) error {
			_, err := Right{Verb: "get", Resource: "pods"}.allowed(ctx, client)
			return err
		},
		func(ctx context.Context) error {
			_, err := (&Kubernetes{Client: client}).UID(ctx)
			return err
		},
	} {
		if err := ask(t.Context()); err == nil {
			t.Error("no error of what is not there")
		}
	}
	want := []string{
		"GET /metrics", "GET /api/v1/nodes/n", "GET /apis/batch/v1/cronjobs", "POST /apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
		"GET /api/v1/namespaces/kube-system",
	}
	if !slices.Equal(asked, want) {
		t.Errorf("asked %q, want %q", asked, want)
	}
}

func TestUnreachable(t *testing.T) {
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "pods"}, "", errors.New("no"))
	for _, test := range []struct {
		err  error
		want bool
	}{
		{&url.Error{Op: "Get", URL: "https://x", Err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}}, true},
		{fmt.Errorf("list pods: %w", context.DeadlineExceeded), true},
		{apierrors.NewServiceUnavailable("etcd"), true},
		{apierrors.NewTimeoutError("etcdserver: request timed out", 1), true},
		{&url.Error{Op: "Get", URL: "https://x", Err: context.Canceled}, false},
		{forbidden, false},
		{errors.New("other"), false},
	} {
		if got := unreachable(test.err); got != test.want {
			t.Errorf("%v: got %v", test.err, got)
		}
		if got := errors.Is(apiError(t.Context(), "https://h", test.err), tunnel.ErrUnreachable); got != test.want {
			t.Errorf("%v: an API server that is not reached: %v", test.err, got)
		}
	}
	if err := apiError(t.Context(), "https://h", forbidden); !errors.Is(err, ErrSearch) || !apierrors.IsForbidden(err) {
		t.Errorf("forbidden: %v", err)
	}
	var notFound *discover.NotFoundError
	if err := apiError(t.Context(), "https://h", &discover.NotFoundError{}); !errors.As(err, &notFound) || errors.Is(err, ErrSearch) {
		t.Errorf("no etcd: %v", err)
	}
}

// An API server is reached in its pod, whatever address the kubeconfig has, and must prove
// that it is an API server.
func TestServerConfig(t *testing.T) {
	authority := certs.NewAuthority("kubernetes")
	config := &rest.Config{Host: "https://balancer.example.com", Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.example.com"})}
	config.CAData = authority.CertPEM
	for name, works := range map[string]bool{"kubernetes.default.svc": true, "node0": false} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
		server.TLS = &tls.Config{Certificates: []tls.Certificate{authority.Issue(certs.Leaf{Names: []string{name}}).TLS()}}
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		server.StartTLS()
		defer server.Close()
		k := &Kubernetes{dialer: tcpDialer{server.Listener.Addr().String()}}
		client, err := rest.HTTPClientFor(k.ServerConfig(config, discover.APIServer{Pod: "kube-apiserver-node0", URL: "https://10.0.0.1:6443"}))
		if err != nil {
			t.Fatal(err)
		}
		answer, err := client.Get("https://10.0.0.1:6443/readyz")
		if err == nil {
			_ = answer.Body.Close()
		}
		if (err == nil) != works {
			t.Errorf("%s: %v", name, err)
		}
	}
}

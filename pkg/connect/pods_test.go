package connect

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/client-go/rest"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
	"github.com/kubectl-etcd/kubectl-etcd/test/certs"
)

func TestReadOnlyWithoutCertificateUsesExec(t *testing.T) {
	var got []string
	o := testOpener(t, execDialer{func(pod tunnel.Pod, container string, argv []string) (string, error) {
		got = append([]string{pod.String(), container}, argv...)
		return "answer", nil
	}}, tlsCluster)
	o.ReadOnly = true
	c, err := o.openOne(t)
	if err != nil {
		t.Fatal(err)
	}
	if c.Transport != Exec || c.Members[0].Quota != 8<<30 || c.Members[0].Client != nil {
		t.Errorf("got %+v", c)
	}
	text, err := c.Members[0].Reader.(*etcd.Ctl).Run(t.Context(), "member", "list")
	if err != nil || string(text) != "answer" {
		t.Errorf("got %q %v", text, err)
	}
	if diff := cmp.Diff([]string{"kube-system/etcd-node0", "etcd", "etcdctl", "--cacert=/ca", "member", "list"}, got); diff != "" {
		t.Errorf("ran (-want +got):\n%s", diff)
	}
}

func TestWithoutCertificate(t *testing.T) {
	o := testOpener(t, execDialer{}, tlsCluster)
	if _, err := o.openOne(t); !errors.Is(err, ErrNeedsCertificate) || !strings.Contains(err.Error(), `etcd "main" needs a client certificate`) {
		t.Errorf("got %v", err)
	}
}

// This uses a real member, with and without TLS. Only the tunnel is replaced by a TCP connection.
func TestThroughPods(t *testing.T) {
	for _, plain := range []bool{true, false} {
		t.Run("plain="+strconv.FormatBool(plain), func(t *testing.T) {
			cluster := etcdtest.Start(t, 1, etcdtest.Options{Plain: plain})
			pod := discover.Pod{Namespace: "kube-system", Name: "etcd-node0", Node: "node0", ClientPort: 2379, TLS: !plain, ServerName: "localhost"}
			o := testOpener(t, tcpDialer{cluster.Members[0].Addr()}, discover.Cluster{Name: "main", Namespace: "kube-system", Pods: []discover.Pod{pod}})
			if !plain {
				o.Files = writePair(t, cluster.Authority, certs.Leaf{CommonName: "client"})
			}
			c, err := o.openOne(t)
			if err != nil {
				t.Fatal(err)
			}
			overview, err := c.Observe(t.Context(), o.Timeout)
			if err != nil || !overview.Tally.QuorumWorks() || overview.Tally.Healthy != len(overview.Members) {
				t.Fatalf("%+v, %v", overview, err)
			}
			if m := overview.Members[0]; c.Transport != PortForward || m.Pod != "etcd-node0" || m.Node != "node0" || !m.Leads() {
				t.Errorf("by %s, %+v", c.Transport, m)
			}
		})
	}
}

// A negative quota disables it in etcd. 0 means etcd's default.
func TestPodQuota(t *testing.T) {
	for value, want := range map[string]int64{"": 0, "0": 0, "8589934592": 8 << 30, "-1": -1} {
		pod := discover.Pod{Settings: discover.Settings{"quota-backend-bytes": {Value: value}}}
		if got := newMember(pod).Quota; got != want {
			t.Errorf("%q: got %d, want %d", value, got, want)
		}
	}
}

// The error names the missing right, which is found by asking the API server.
func TestRefusalNamesTheRight(t *testing.T) {
	api := apiserver.New()
	api.ReviewAccess(func(right *authorizationv1.ResourceAttributes) bool { return right.Verb == "create" })
	client, err := newClient(&rest.Config{Host: api.Start(t)})
	if err != nil {
		t.Fatal(err)
	}
	c := &Cluster{Kubernetes: &Kubernetes{Client: client}}
	if err := c.Refused(t.Context()); err != nil {
		t.Errorf("before any refusal: %v", err)
	}
	c.refused.note(errors.New("other"), "pods/exec", "x")
	c.refused.note(&tunnel.Error{Err: tunnel.ErrForbidden}, "pods/portforward", "kube-system")
	err = c.Refused(t.Context())
	var missing *MissingRightsError
	if !errors.As(err, &missing) || !errors.Is(err, tunnel.ErrForbidden) {
		t.Fatalf("got %v", err)
	}
	if diff := cmp.Diff([]Right{{"kube-system", "get", "pods/portforward", ""}}, missing.Rights); diff != "" {
		t.Errorf("rights (-want +got):\n%s", diff)
	}
	if _, err := c.Observe(t.Context(), 0); !errors.Is(err, tunnel.ErrForbidden) {
		t.Errorf("looking at members that nobody may reach: %v", err)
	}
}

// If one cluster's certificate is unusable, only its own members have the error.
func TestOneClusterFails(t *testing.T) {
	other := tlsCluster
	other.Name = "events"
	o := testOpener(t, execDialer{}, tlsCluster, other)
	o.ReadOnly = true
	o.readSecret = func(_ context.Context, _ discover.Client, c discover.Cluster, _ discover.CredentialOptions) (*discover.Secret, error) {
		if c.Name == "events" {
			return nil, errors.New("secret holds no key")
		}
		return nil, discover.ErrNoCredentials
	}
	clusters, err := o.open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(clusters) != 2 || clusters[0].Members[0].Err != nil || clusters[0].Transport != Exec {
		t.Fatalf("the good cluster: %+v", clusters)
	}
	if m := clusters[1].Members[0]; m.Client != nil || m.Err == nil || !strings.Contains(m.Err.Error(), "holds no key") {
		t.Errorf("the member of the other says %v", m.Err)
	}
}

func TestEtcdctlWaitsAsLongAsTheUser(t *testing.T) {
	etcdctl := []string{"etcdctl", "--command-timeout=10s"}
	for timeout, want := range map[time.Duration]string{deadline.Default: "10s", 20 * time.Second: "40s"} {
		got := etcdctlArgv(deadline.With(t.Context(), timeout), etcdctl, []string{"defrag", "--command-timeout=3s"})
		if line := strings.Join(got, " "); line != "etcdctl --command-timeout="+want+" defrag --command-timeout=3s" {
			t.Errorf("with %s: %s", timeout, line)
		}
	}
}

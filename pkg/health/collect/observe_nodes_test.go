package collect

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tunnel"
)

// The roles in docs/rbac may get nodes, but not list them.
func TestControlPlaneWithoutListingNodes(t *testing.T) {
	labels := map[string]string{"node-role.kubernetes.io/control-plane": ""}
	client := fake.NewClientset(
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", Labels: labels}}, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "b", Labels: labels}})
	forbid := func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewForbidden(corev1.Resource("nodes"), "", errors.New("no"))
	}
	c := &connect.Cluster{Cluster: discover.Cluster{Pods: []discover.Pod{{Node: "a"}}}, Kubernetes: &connect.Kubernetes{Client: client}}
	c.Kubernetes.APIServers = []discover.APIServer{{Node: "a"}, {Node: "b"}, {Node: "gone"}}
	client.PrependReactor("list", "nodes", forbid)
	if got := controlPlane(t.Context(), c); !slices.Equal(got.Value, []health.ControlNode{{Name: "a"}, {Name: "b"}}) {
		t.Errorf("got %+v", got)
	}
	client.PrependReactor("get", "nodes", forbid)
	if got := controlPlane(t.Context(), c); got.Known() {
		t.Errorf("without any right, got %+v", got)
	}
}

func TestWhoseLogIsRead(t *testing.T) {
	for _, test := range []struct {
		pod  discover.Pod
		err  error
		want bool
	}{
		{discover.Pod{NodeReady: true}, context.DeadlineExceeded, true},
		{discover.Pod{NodeReady: true, Ready: true}, tunnel.ErrRefused, true},
		{discover.Pod{Ready: true}, tunnel.ErrRefused, true},
		{discover.Pod{Ready: true}, tunnel.ErrUnreachable, false},
		{discover.Pod{NodeReady: true, Ready: true}, tunnel.ErrForbidden, false},
	} {
		c := &connect.Cluster{
			Members: []*connect.Member{{Source: etcd.Source{Name: "a"}, Pod: &test.pod}}, Kubernetes: &connect.Kubernetes{Client: fake.NewClientset()},
		}
		if _, read := exits(t.Context(), c, etcd.Overview{Members: []etcd.MemberView{{Source: "a", Err: test.err}}})["a"]; read != test.want {
			t.Errorf("ready %t, on a node that is ready %t, %v: read is %t", test.pod.Ready, test.pod.NodeReady, test.err, read)
		}
	}
}

func TestAPodThatIsGoneHasNoLog(t *testing.T) {
	pods := corev1.Resource("pods")
	for err, known := range map[error]bool{apierrors.NewNotFound(pods, "a"): true, apierrors.NewForbidden(pods, "a", errors.New("no")): false} {
		client := fake.NewClientset()
		client.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, err })
		c := &connect.Cluster{Members: []*connect.Member{{Source: etcd.Source{Name: "a"}, Pod: &discover.Pod{}}}, Kubernetes: &connect.Kubernetes{Client: client}}
		if got := exits(t.Context(), c, etcd.Overview{Members: []etcd.MemberView{{Source: "a", Err: tunnel.ErrRefused}}})["a"]; got.Known() != known {
			t.Errorf("%v: %+v", err, got)
		}
	}
}

func TestAnotherServerIsFoundOrNotKnown(t *testing.T) {
	for _, other := range []health.ControlNode{{Name: "b"}, {Name: "b", RunsEtcd: true}, {Name: "b", Late: true}} {
		f := &health.Observation{ControlPlane: health.Known([]health.ControlNode{{Name: "a"}, other})}
		f.Members = []etcd.MemberView{{Node: "a", Member: &etcd.Member{}}}
		keepOtherServers(f)
		if slices.Contains(f.Outsiders(), other) != other.RunsEtcd || f.ControlPlane.Known() == other.Late {
			t.Errorf("%+v: %+v", other, f.ControlPlane)
		}
	}
}

func TestAStaleNodeAtAMembersAddressRunsNoOtherEtcd(t *testing.T) {
	source := etcdtest.Start(t, 1, etcdtest.Options{}).Sources()[0]
	f := &health.Observation{Overview: etcd.Observe(t.Context(), []etcd.Source{source}, time.Minute), Node: &nodecheck.State{Live: true}}
	for _, name := range []string{f.Members[0].Name, "stale"} {
		node := &corev1.Node{}
		node.Name, node.Labels = name, map[string]string{"node-role.kubernetes.io/control-plane": ""}
		node.Status.Addresses = []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "127.0.0.1"}}
		etcdtest.Put(t, source.Client.Raw(), "/registry/minions/"+name, string(registrytest.Stored(t, node)))
	}
	open, err := netip.ParseAddrPort(strings.TrimPrefix(f.Members[0].Member.ClientURLs[0], "https://"))
	if err != nil {
		t.Fatal(err)
	}
	c := &connect.Cluster{Cluster: discover.Cluster{Pods: []discover.Pod{{ClientPort: int(open.Port())}}}, Members: []*connect.Member{{Source: source}}}
	for peer, want := range map[string]bool{"http://127.0.0.1:2380": false, "http://127.0.0.2:2380": true} {
		f.Members[0].Member.PeerURLs = []string{peer}
		readStoredNodes(t.Context(), c, f, time.Minute)
		if got := f.Outsiders(); len(got) != 1 || got[0].RunsEtcd != want || (got[0].Version == f.Members[0].Status.Version) != want {
			t.Errorf("with a member at %s: %+v", peer, got)
		}
	}
}

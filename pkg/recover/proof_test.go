package recover

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

func TestCompare(t *testing.T) {
	t.Parallel()
	one, other := etcdtest.Start(t, 3, etcdtest.Options{}), etcdtest.Start(t, 1, etcdtest.Options{})
	etcdtest.Put(t, one.Open(0).Raw(), "/a", "1")
	etcdtest.Put(t, other.Open(0).Raw(), "/a", "2")
	var p Proof
	if err := p.compare(t.Context(), one.Sources(), time.Minute); err != nil || len(p.Members) != 3 {
		t.Errorf("%v: %+v", err, p)
	}
	if err := p.compare(t.Context(), append(one.Sources(), other.Sources()...), 2*time.Second); err == nil || !strings.Contains(err.Error(), "has other data than") {
		t.Errorf("two clusters: %v", err)
	}
	if err := p.compare(t.Context(), []etcd.Source{{Name: "dead", Err: clientv3.ErrNoAvailableEndpoints}}, 0); err == nil {
		t.Error("a dead member has the same data")
	}
}

// TestCompareWhileOneStarts has a member whose node has just been restarted.
func TestCompareWhileOneStarts(t *testing.T) {
	t.Parallel()
	c := etcdtest.Start(t, 3, etcdtest.Options{})
	members, compared := c.Sources(), make(chan error, 1)
	c.Members[1].Stop()
	var p Proof
	go func() { compared <- p.compare(t.Context(), members, time.Minute) }()
	time.Sleep(5 * time.Second)
	c.Members[1].Start()
	if err := <-compared; err != nil || len(p.Members) != 3 {
		t.Errorf("%v: %+v", err, p)
	}
}

func TestSchedule(t *testing.T) {
	left := &corev1.Pod{}
	left.Name, left.Namespace, left.Spec.NodeName = "kubectl-etcd-recover-test", "kube-system", "node9"
	client := fake.NewClientset(left)
	pods := client.CoreV1().Pods("kube-system")
	if node, err := schedule(t.Context(), pods, 0, false); err == nil || !strings.Contains(err.Error(), "no scheduler") {
		t.Errorf("without a scheduler: %q, %v", node, err)
	}
	client.PrependReactor("create", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
		pod := action.(clienttesting.CreateAction).GetObject().(*corev1.Pod)
		pod.Spec.NodeName = "node0"
		return false, nil, nil
	})
	if node, err := schedule(t.Context(), pods, time.Minute, false); err != nil || node != "node0" {
		t.Errorf("%q, %v", node, err)
	}
	if node, err := schedule(t.Context(), pods, time.Minute, false, "node0", "fd00::1"); err == nil {
		t.Errorf("the lost %s counts", node)
	}
	if terms := avoid([]string{"node0", "fd00::1"}).NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms; len(terms[0].MatchFields) != 1 {
		t.Errorf("it avoids %v", terms)
	}
	if _, err := client.Tracker().Get(corev1.SchemeGroupVersion.WithResource("pods"), "kube-system", left.Name); err == nil {
		t.Error("the pod is still there")
	}
}

// A new machine's network plugin may not be able to start yet.
func TestScheduleOnNodeThatIsNotReady(t *testing.T) {
	client := fake.NewClientset()
	client.PrependReactor("create", "pods", func(action clienttesting.Action) (bool, runtime.Object, error) {
		pod := action.(clienttesting.CreateAction).GetObject().(*corev1.Pod)
		if slices.ContainsFunc(pod.Spec.Tolerations, func(t corev1.Toleration) bool { return t.Key == corev1.TaintNodeNotReady }) {
			pod.Spec.NodeName = "new"
		}
		return false, nil, nil
	})
	for _, bare := range []bool{false, true} {
		if _, err := schedule(t.Context(), client.CoreV1().Pods("kube-system"), 0, bare); (err == nil) != bare {
			t.Errorf("bare %v: %v", bare, err)
		}
	}
}

func TestBlank(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]bool{
		"": true, namespaceKeys + "default": true, "/other/namespaces/default": false,
		namespaceKeys + "default " + kubeadmKeys + "get-nodes": false, namespaceKeys + "default " + deploymentKeys + "shop/web": false,
	} {
		client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
		write(t, client, strings.Fields(keys)...)
		if got := blank(t.Context(), takeSnapshot(t, client)); got != want {
			t.Errorf("with %q: %t", keys, got)
		}
	}
}

// TestLateCorrection: a node may be so late that the restored cluster is in use. What was written there stays.
func TestLateCorrection(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	etcdtest.Put(t, client, "/restored", "1")
	restored, err := client.Get(t.Context(), "/restored")
	if err != nil {
		t.Fatal(err)
	}
	c := corrector{client: client, restored: restored.Header.Revision}
	etcdtest.Put(t, client, "/new", "1")
	for _, key := range []string{"/restored", "/new", "/missing"} {
		if err := c.change(t.Context(), clientv3.OpDelete(key)); err != nil {
			t.Error(err)
		}
	}
	left, err := client.Get(t.Context(), "/", clientv3.WithPrefix())
	if err != nil || !slices.EqualFunc(left.Kvs, []string{"/new"}, func(kv *mvccpb.KeyValue, key string) bool { return string(kv.Key) == key }) {
		t.Errorf("left: %v, %v", left, err)
	}
}

// TestMissing checks that objects created after the restored state are reported if they still exist outside the
// cluster.
func TestMissing(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	const object = `{"kind":"Any","apiVersion":"v1",`
	etcdtest.Put(t, client, requestKeys+"pending", object+`"status":{}}`)
	etcdtest.Put(t, client, requestKeys+"approved", object+`"status":{"conditions":[{"type":"Approved"}]}}`)
	etcdtest.Put(t, client, volumeKeys+"known", object+`"spec":{}}`)
	later := map[string]string{nodeKeys + "worker": "", volumeKeys + "disk": "", serviceKeys + "shop/web": "LoadBalancer", serviceKeys + "shop/db": "ClusterIP"}
	for key, kind := range later {
		etcdtest.Put(t, client, key, object+`"spec":{"type":"`+kind+`"}}`)
	}
	j := &Journal{Node: Node{nodecheck.Node{DataDir: t.TempDir()}}}
	old, err := os.ReadFile(takeSnapshot(t, client))
	if err != nil {
		t.Fatal(err)
	}
	put(t, j.Node.old(), map[string]string{"member/snap/db": string(old)})
	for key := range later {
		if _, err := client.Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	var p Proof
	err = j.missing(t.Context(), client, &p)
	if got := fmt.Sprint(p.Unknown, p.Outside, p.Pending); err != nil || got != "[worker] [volume disk load balancer shop/web] [pending]" {
		t.Errorf("%s, %v", got, err)
	}
}

func TestARebuiltNodesFirstRequestIsNotPending(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	for name, spec := range map[string]string{
		"first":   `"username":"system:node:new","signerName":"kubernetes.io/kube-apiserver-client-kubelet"`,
		"serving": `"username":"system:node:new","signerName":"kubernetes.io/kubelet-serving"`,
		"worker":  `"username":"system:node:worker","signerName":"kubernetes.io/kube-apiserver-client-kubelet"`,
	} {
		etcdtest.Put(t, client, requestKeys+name, `{"kind":"Any","apiVersion":"v1","spec":{`+spec+`},"status":{}}`)
	}
	for bare, want := range map[bool][]string{true: {"serving", "worker"}, false: {"first", "serving", "worker"}} {
		j := &Journal{Node: Node{nodecheck.Node{Member: "new", DataDir: t.TempDir()}}, State: State{Bare: bare}}
		var p Proof
		if err := j.missing(t.Context(), client, &p); err != nil || !slices.Equal(p.Pending, want) {
			t.Errorf("rebuilt: %t: %q, %v, want %q", bare, p.Pending, err, want)
		}
	}
}

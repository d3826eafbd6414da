package past

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/undotest"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// The check after the write ends with a result for each answer of the API server.
func TestUndeleteChecksThatObjectsStay(t *testing.T) {
	t.Parallel()
	member := etcdtest.Start(t, 1, etcdtest.Options{Plain: true}).Open(0)
	live := past.Live{Client: member}
	target := planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"})
	etcdtest.Put(t, member.Raw(), target.Key(), string(registrytest.Stored(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "shop"}})))
	const list = `{"apiVersion":"meta.k8s.io/v1","kind":"PartialObjectMetadataList","items":[%s]}`
	for _, test := range []struct {
		status       int
		answer, want string
	}{
		{http.StatusOK, fmt.Sprintf(list, `{"metadata":{"name":"shop"}}`), "that they stay; Ctrl-C ends only this check\nthe objects are still there\n"},
		{http.StatusOK, fmt.Sprintf(list, ""), "error: 1 object deleted again: namespaces shop\nhint: unless they were deleted on purpose"},
		{http.StatusForbidden, "{}", "the check looks into etcd, because the API server can't show the objects: list namespaces"},
	} {
		api := apiserver.New()
		api.Answer("/api/v1/namespaces", func(*http.Request) (string, error) { return test.answer, refusal(test.status) })
		if _, err := member.Raw().Delete(t.Context(), target.Key()); err != nil {
			t.Fatal(err)
		}
		s, out, errOut := clitest.NewSession(nil)
		s.Kube.KubeConfig, s.Kube.APIServer, s.Kube.CacheDir = new(os.DevNull), new(api.Start(t)), new(t.TempDir())
		client := fake.NewClientset() // its garbage collector deletes at once
		client.PrependReactor("create", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) { return true, &corev1.ConfigMap{}, nil })
		s.Format.Wide = true
		o := &undeleteOptions{objectOptions: newObjectOptions(s), wait: time.Millisecond, yes: true}
		options := undotest.Options(live, undo.Selection{Target: target})
		options.Access, options.Check = undo.ByAPIServer, o.wait
		options.Clients.API, options.Clients.Metadata = o.api, o.metadataAPI
		options.Clients.Core = func() (coreclient.CoreV1Interface, error) { return client.CoreV1(), nil }
		options.User.Checking, options.User.Notice = o.announceCheck, func(text command.Text) { s.Noticef("%s", text) }
		options.User.Warn = s.Warn
		options.User.Detail = func(text string) { s.Detailf("%s", text) }
		plan, err := undo.Prepare(t.Context(), options)
		if err != nil {
			t.Fatal(err)
		}
		_, failure := clitest.RunError(t.Context(), o.carryOut(t.Context(), plan))
		if strings.Contains(out.String(), "namespace shop is back") == strings.HasPrefix(test.want, "error") || !strings.Contains(errOut.String()+failure, test.want) {
			t.Errorf("want %q:\n%s%s%s", test.want, out, errOut, failure)
		}
	}
}

// Types in another etcd are named before the question, except those that never come back.
func TestUndeleteNamesOtherEtcds(t *testing.T) {
	server := discover.APIServer{EtcdOverrides: map[string][]string{"/events": nil, "batch/jobs": nil}}
	k := &connect.Kubernetes{Found: discover.Found{APIServers: []discover.APIServer{server}}}
	s := newStage(t)
	s.put("namespaces/shop")
	s.remove("namespaces/shop")
	options := s.one(planner.NewTarget("/registry", "", registry.Object{Resource: "namespaces", Name: "shop"}))
	options.OtherEtcds = inOtherEtcds(&connect.Cluster{Cluster: discover.Cluster{Name: "main"}, Kubernetes: k})
	session, out, _ := clitest.NewSession(nil)
	o := &undeleteOptions{objectOptions: newObjectOptions(session), yes: true}
	err := o.ask(t.Context(), s.prepare(options).Plan)
	if said := out.String(); err != nil || !strings.Contains(said, "jobs") || strings.Contains(said, "events") {
		t.Errorf("%v: %s", err, said)
	}
}

// The kubeconfig's server must not stand for all of k3s's. An empty list means a pause, and nil that none runs.
func TestUndeletePausesForAPIServersWithoutPods(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	s.Kube.KubeConfig, s.Kube.APIServer = new(os.DevNull), new("https://api.invalid")
	o := newObjectOptions(s)
	for pod, want := range map[string]int{"": 0, "kube-apiserver-node0": 1} {
		found := discover.Found{APIServers: []discover.APIServer{{Pod: pod, Node: "node0", URL: "https://node0.invalid:6443"}}}
		if servers, err := o.servers(&connect.Kubernetes{Found: found}); err != nil || servers == nil || len(servers) != want {
			t.Errorf("pod %q: %v, %v", pod, servers, err)
		}
	}
}

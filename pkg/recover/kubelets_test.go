package recover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/etcdtest"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry/registrytest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

func TestCaughtUp(t *testing.T) {
	t.Parallel()
	pod := func(name, uid string) string {
		return fmt.Sprintf(`{"metadata":{"namespace":"kube-system","name":%q,"uid":%q}}`, name, uid)
	}
	pages := map[string][]string{
		"/api/v1/nodes/clean/proxy/runningpods/": {pod("web", "1"), pod("etcd-clean", "2"), pod("kubectl-etcd-recover-x", "3")},
		"/api/v1/podsspec.nodeName=clean":        {pod("web", "1")},
		"/api/v1/nodes/stale/proxy/runningpods/": {pod("db-stale", "new-uid")},
		"/api/v1/podsspec.nodeName=stale":        {pod("db-stale", "old-uid")},
	}
	api := apiserver.New()
	api.Answer("GET /", func(r *http.Request) (string, error) {
		pods, ok := pages[r.URL.Path+r.FormValue("fieldSelector")]
		if !ok {
			return "", apiserver.Error(http.StatusBadGateway, "the kubelet doesn't answer")
		}
		return `{"items":[` + strings.Join(pods, ",") + `]}`, nil
	})
	server := httptest.NewTLSServer(api)
	defer server.Close()
	n := &Node{nodecheck.Node{Kubernetes: t.TempDir(), APIServer: server.Listener.Addr().String()}}
	put(t, n.Kubernetes, map[string]string{"admin.conf": adminConfig})
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	slow := podWith("StatefulSet", "stale", claim)
	slow.Namespace, slow.Spec.TerminationGracePeriodSeconds = "kube-system", new(int64(1<<62))
	etcdtest.Put(t, client, podKeys+"slow", string(registrytest.Stored(t, slow)))

	for _, c := range []struct {
		adds   string
		waited time.Duration
		want   string
	}{
		{"clean", 0, "true map[]"},
		{"lost", 0, "true map[]"},
		{"lost-meanwhile", 0, "true map[]"},
		{"dead", 0, "false map[dead:[]]"},
		{"dead", silenceLimit, "true map[dead:[]]"},
		{"firewalled", silenceLimit, "false map[dead:[] firewalled:[]]"},
		{"firewalled", relistLimit + minGrace, "true map[dead:[] firewalled:[]]"},
		{"stale", maxGrace, "false map[dead:[] firewalled:[] stale:[kube-system/db-stale]]"},
		{"stale", relistLimit + maxGrace, "true map[dead:[] firewalled:[] stale:[kube-system/db-stale]]"},
	} {
		write(t, client, nodeKeys+c.adds)
		if c.adds == "dead" || strings.HasPrefix(c.adds, "lost") {
			write(t, client, leaseKeys+c.adds) // before NewRevision
		}
		r := &run{Node: n, journal: &Journal{NewRevision: 1000, State: State{Plan: &Plan{Lost: []string{"lost"}}}}}
		r.Notice, r.Lost = func(command.Text) {}, []string{"lost-meanwhile"}
		done, err := r.caughtUp(t.Context(), client, c.waited)
		if got := fmt.Sprint(done, r.kubelets); err != nil || got != c.want {
			t.Errorf("with %s after %s: %s, want %s (%v)", c.adds, c.waited, got, c.want, err)
		}
	}
}

// A node whose API server has failed waits for the kubelets only if another one may serve them, and doesn't claim to.
func TestCaughtUpWithoutAPIServer(t *testing.T) {
	t.Parallel()
	client := etcdtest.Start(t, 1, etcdtest.Options{}).Open(0).Raw()
	write(t, client, nodeKeys+"worker")
	write(t, client, leaseKeys+"worker")
	own := State{Broken: "no API server", Plan: &Plan{Members: []restore.Target{{Name: "a"}, {Name: "b"}}}}
	for _, other := range []State{{}, own} {
		r := &run{Node: &Node{nodecheck.Node{Member: "a", Kubernetes: t.TempDir()}}, journal: &Journal{NewRevision: 1000, State: own},
			seen: map[string]State{"b": other}}
		r.Notice = func(text command.Text) { t.Errorf("it says: %s", text) }
		if done, err := r.caughtUp(t.Context(), client, 0); err != nil || done != (other.Broken != "") {
			t.Errorf("beside a node with the problem %q: %t, %v", other.Broken, done, err)
		}
	}
}

// TestStraysOfAnotherNode: a node that can't ask a kubelet waits as long as one that can.
func TestStraysOfAnotherNode(t *testing.T) {
	r := &run{
		journal: &Journal{}, kubelets: kubelets{"worker": nil}, limits: limitsOf(Options{}),
		seen:  map[string]State{"node1": {Member: "node1", Phase: Answering, SeesStrays: true}},
		heard: map[string]time.Time{"node1": time.Now()},
	}
	if !r.awaitsStrays(5 * time.Minute) {
		t.Error("it does not wait")
	}
	if clear(r.heard); r.awaitsStrays(5 * time.Minute) {
		t.Error("it waits for a node that is gone")
	}
}

// TestFinishWithoutEtcd: if etcd fails in the last step, the controllers are held back only for a limited time.
func TestFinishWithoutEtcd(t *testing.T) {
	r := &run{Node: &Node{nodecheck.Node{Kubernetes: t.TempDir()}}, journal: &Journal{}}
	r.Etcd = func(context.Context) (*clientv3.Client, func() error, error) { return nil, nil, io.ErrClosedPipe }
	for _, pod := range controllerPods {
		put(t, r.Kubernetes, map[string]string{"recover/" + pod + ".yaml": "", "manifests/other.yaml": ""})
	}
	var own State
	if done, err := r.finish(t.Context(), &own); done || !errors.Is(err, io.ErrClosedPipe) || exists(r.manifest(controllerPods[0])) {
		t.Fatalf("at first: %t, %v", done, err)
	}
	r.since.answered = time.Now().Add(-relistLimit - maxGrace - time.Second)
	if done, err := r.finish(t.Context(), &own); !done || err != nil || !strings.Contains(own.Broken, io.ErrClosedPipe.Error()) || !exists(r.manifest(controllerPods[0])) {
		t.Errorf("later: %t, %v, and it ends with %v", done, err, own.Broken)
	}
}

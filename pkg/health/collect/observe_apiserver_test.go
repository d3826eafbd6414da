package collect

import (
	"context"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/test/apiserver"
)

// lagging is a member that catches up with a linearizable read.
type lagging struct {
	etcd.Reader
	applied, committed int64
}

func (l *lagging) Status(context.Context) (etcd.Status, error) {
	return etcd.Status{Revision: l.applied}, nil
}
func (l *lagging) Health(context.Context) error { l.applied = l.committed; return nil }

func TestCacheOfTheNodesAPIServer(t *testing.T) {
	cached := apiserver.New()
	cached.Answer("/", func(r *http.Request) (string, error) {
		revision, allowed := map[string]int64{"leases": 900, "pods": 70}[path.Base(r.URL.Path)]
		if !allowed || r.FormValue("resourceVersion") != "0" {
			return "", apiserver.Error(http.StatusForbidden, "forbidden")
		}
		return apiserver.Type{}.List(revision), nil
	})
	url := cached.Start(t)
	kubeconfig := filepath.Join(t.TempDir(), "admin.conf")
	const text = `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c}}],
 clusters: [{name: c, cluster: {server: "http://127.0.0.1:1"}}]}`
	if err := os.WriteFile(kubeconfig, []byte("---\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	for overrides, want := range map[string]health.Cache{
		"":                                     {Revision: 900, Stored: 80},
		"coordination.k8s.io/leases#a":         {Revision: 70, Stored: 80},
		"coordination.k8s.io/leases#a,/pods#a": {},
	} {
		api := &discover.APIServer{URL: url, Flags: map[string]string{"etcd-servers-overrides": overrides}}
		c := &connect.Cluster{
			Cluster: discover.Cluster{Name: "main"}, Node: &discover.LocalCluster{Kubeconfig: kubeconfig, APIServer: api},
			Members: []*connect.Member{{Source: etcd.Source{Name: "a", Reader: &lagging{applied: 60, committed: 80}}}},
		}
		got := Observer{Cluster: c, NodeRoot: "/", Timeout: time.Minute}.cache(t.Context(), []etcd.MemberView{{Source: "a", Status: &etcd.Status{Revision: 50}}})
		if got.Value != want || got.Known() != (want.Revision > 0) {
			t.Errorf("with the overrides %q: got %+v, want %+v", overrides, got, want)
		}
	}
}

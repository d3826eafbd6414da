package collect

import (
	"testing"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
)

func TestTokenIsBesideRKE2sCertificates(t *testing.T) {
	c := discover.Cluster{Distro: "rke2", Pods: []discover.Pod{{NodeFiles: &discover.NodeFiles{CA: "/data/server/tls/etcd/server-ca.crt"}}}}
	if got := SystemOf(c).Token(); got != "/data/server/token" {
		t.Errorf("got %s", got)
	}
}

func TestOwnSnapshotCountsIfItIsTheNewest(t *testing.T) {
	taken := time.Unix(1767096000, 0)
	own := health.Known(source.NativeSet{Snapshots: []source.NativeSnapshot{{Location: "own", Time: taken}}})
	for _, test := range []struct {
		backup health.Fact[health.Archive]
		want   string
	}{
		{health.Unknown[health.Archive]("none was given"), "own"},
		{health.Known(health.Archive{Location: "archive", LastCapture: taken.Add(-time.Hour)}), "own"},
		{health.Known(health.Archive{Location: "archive", LastCapture: taken.Add(time.Hour)}), "archive"},
	} {
		if got := orSnapshots(test.backup, own); !got.Known() || got.Value.Location != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

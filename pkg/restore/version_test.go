package restore

import (
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

func TestVersionOfANewCluster(t *testing.T) {
	for cluster, want := range map[string]string{"3.0.0": "", "3.5.0": "3.5"} {
		p := &Plan{Snapshot: snapshot.File{Version: cluster}}
		if err := p.setVersion(Options{}); err != nil || p.TargetVersion != want {
			t.Errorf("cluster version %s: target %q, %v, want %q", cluster, p.TargetVersion, err, want)
		}
	}
}

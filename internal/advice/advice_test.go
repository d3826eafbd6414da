package advice

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
)

func TestRKE2RunsEtcdInAPod(t *testing.T) {
	rke2 := distro.System{ID: distro.RKE2, DataDir: "/data/server/db/etcd"}
	if got := RestartMember(rke2, "a").String(); !strings.HasSuffix(got, "pkill -f '^etcd --config-file=/data/server/db/etcd/config'") {
		t.Errorf("this leaves the pod running: %s", got)
	}
	if got := StopMember(rke2, "a").String(); !strings.Contains(got, "kills all pods") {
		t.Errorf("this doesn't say what else it stops: %s", got)
	}
}

package restore

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

func TestLossShowsNoZeros(t *testing.T) {
	var out strings.Builder
	s := render.NewScreen(&out, render.Terminal{})
	viewLostResources(s, &restore.LossReport{Resources: []restore.LossCount{
		{Resource: "kubectl-etcd-lock", Transient: 2}, {Resource: "leases", Changed: 8}, {Resource: "pods", Created: 1, Deleted: 3},
	}})
	if err := s.Flush(); err != nil || strings.Join(strings.Fields(out.String()), " ") != "leases 8 changed back pods 1 removed, 3 brought back" {
		t.Errorf("%v:\n%s", err, &out)
	}
}

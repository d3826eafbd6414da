package agent

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

func TestPlanSaysIfThereIsNoBuild(t *testing.T) {
	needs.Time(t, "it reads the whole test program")
	for want, pods := range map[string][]discover.Pod{
		"copy this program":               nil,
		"no build to fall back on (node0": {{Node: "node0", NodeReady: true, Architecture: "mips"}},
	} {
		if got := fallback(t.Context(), node.ProgramFinder{Image: "image"}, "", pods); !strings.Contains(got, want) {
			t.Errorf("%s; want %q", got, want)
		}
	}
}

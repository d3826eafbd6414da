package agentcmd

import (
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/node/nodeprogram"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
)

func TestPlanSaysIfThereIsNoBuild(t *testing.T) {
	for want, pods := range map[string][]discover.Pod{
		"copy this program":               nil,
		"no build to fall back on (node0": {{Node: "node0", NodeReady: true, Architecture: "mips"}},
	} {
		if got := fallback(t.Context(), nodeprogram.Finder{Image: "image"}, "", pods); !strings.Contains(got, want) {
			t.Errorf("%s; want %q", got, want)
		}
	}
}

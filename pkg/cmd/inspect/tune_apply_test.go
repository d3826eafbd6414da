package inspect

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune/rollout"
)

func TestSuggestionThatCannotBeAppliedIsAShortfall(t *testing.T) {
	heartbeat, forced := tune.Change{Flag: "heartbeat-interval", Value: "160"}, tune.Change{Flag: "force-new-cluster", Value: "false"}
	for shortfalls, changes := range [][]tune.Change{{heartbeat}, {heartbeat, forced}} {
		s, out, _ := clitest.NewSession(nil)
		o, screen := &tuneOptions{Target: cli.NewTarget(s)}, s.ScreenOn(out)
		flags := o.sharedFlags(screen, changes)
		if err := screen.Flush(); err != nil {
			t.Fatal(err)
		}
		if !maps.Equal(flags, rollout.Flags{"heartbeat-interval": "160"}) {
			t.Errorf("%v: it sets %v", changes, flags)
		}
		if len(s.Shortfalls()) != shortfalls || strings.Count(out.String(), "--force-new-cluster=false") != shortfalls {
			t.Errorf("%v: the shortfalls are %v, and the plan says %q", changes, s.Shortfalls(), out)
		}
	}
}

package health

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/internal/cluster"
	"github.com/kubectl-etcd/kubectl-etcd/internal/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

func TestFixIsNotHealthAgain(t *testing.T) {
	again := command.Textf("find the cause: %s", command.New(command.Cluster, "health"))
	for want, results := range map[string][]Result{
		"etcd's log": {{Level: Info, Remedy: command.Textf("this can wait")}},
		"do this":    {{Level: Critical, Remedy: again}, {Level: Warning, Remedy: command.Textf("do this")}},
	} {
		report := Report{Fix: again, Results: results}
		if report.leadOn(false, distro.System{}); !strings.Contains(report.Fix.String(), want) {
			t.Errorf("%q, want %q", report.Fix, want)
		}
	}
}

// In every state of the tables, no check advises a change of members while etcd is empty.
func TestNoRemedyIsBlocked(t *testing.T) {
	t.Parallel()
	changes := regexp.MustCompile(`etcd member (add|remove|replace)`)
	empty := &cluster.Observation{Overview: healthy(3).Overview, Empty: cluster.Known(true)}
	for _, c := range allCases() {
		facts := healthy(3)
		c.change(facts)
		facts.Observation = empty
		for _, r := range Judge(facts, []Check{checkOf(t, c.id)}, DefaultLimits()).Results {
			if changes.MatchString(r.Remedy.String()) {
				t.Errorf("%s, %s: %s", c.id, c.name, r.Remedy)
			}
		}
	}
}

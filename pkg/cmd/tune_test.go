package cmd

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

func TestTuneUsage(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"tune", "--for-version", "x"}, "it is not like 3.7"},
		{[]string{"tune", "--sample", "-1s"}, "--sample can't be negative"},
		{[]string{"tune", "--simulate="}, "error: --simulate is empty: give it a value, or leave it out\n"},
		{[]string{"tune", "--simulate", "rtt=fast"}, "error: --simulate rtt=fast: rtt=fast is not a duration such as 8ms or 1.5s\n"},
		{[]string{"tune", "main", "--simulate", "rtt=1ms"}, "--simulate doesn't use a cluster"},
	} {
		s, out, errOut := clitest.NewSession(nil)
		if code := s.Execute(t.Context(), newRootCommand(s), test.args); code != cli.ExitUsage || !strings.Contains(errOut.String(), test.want) || out.Len() > 0 {
			t.Errorf("%q: code %d, %q, want %q", test.args, code, errOut, test.want)
		}
	}
}

func TestTunePrintsTheStructOfTheView(t *testing.T) {
	s, out, errOut := clitest.NewSession(nil)
	args := []string{"tune", "--simulate", "rtt=130ms,members=5", "-o",
		"jsonpath={.kind} {.items[0].kind} {.items[0].metadata.name} {.items[0].timing.electionTimeout} {.items[0].simulated.rtt} {.items[0].simulated.fsyncP99.notMeasured}; {.items[0].writes[0].latency.notMeasured}; {.items[0].steps[4].member}"}
	if code := s.Execute(t.Context(), newRootCommand(s), args); code != cli.ExitOK {
		t.Fatalf("code %d, %s", code, errOut)
	}
	want := "ClusterAdviceList ClusterAdvice simulated 1.3 0.13 --simulate says no fsync; fsync of m1: --simulate says no fsync; m1"
	if out.String() != want {
		t.Errorf("got  %s\nwant %s", out, want)
	}
}

// TestTunePatchTellsTheOrder: the values of a patch are those of the last pass, and setting
// them all at once would let a member lead whose heartbeats the others do not wait for.
func TestTunePatchTellsTheOrder(t *testing.T) {
	s, out, errOut := clitest.NewSession(nil)
	if code := s.Execute(t.Context(), newRootCommand(s), []string{"tune", "--simulate", "rtt=340ms,fsync=8ms", "-o", "patch"}); code != cli.ExitOK {
		t.Fatalf("code %d, %s", code, errOut)
	}
	for _, want := range []string{
		"# restart one member at a time; wait until it is healthy before the next:\n",
		"# pass 1: m2, m3, m1: heartbeat-interval=100, election-timeout=3740\n",
		"# pass 2: m2, m3, m1: heartbeat-interval=340, election-timeout=3740\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	var patch map[string]any
	if err := yaml.Unmarshal(out.Bytes(), &patch); err != nil || patch["kind"] != "ClusterConfiguration" {
		t.Errorf("it is no kubeadm configuration: %v, %v", patch, err)
	}
}

//go:build !race

package cmd

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
	"github.com/kubectl-etcd/kubectl-etcd/test/sweep"
)

const asksNothing = "it sends no request"

// unswept says why a command has no scenario.
var unswept = map[string]string{
	"completion install": asksNothing, "keygen": asksNothing, "options": asksNothing, "version": asksNothing,
	"emergency": asksNothing, "events-etcd": asksNothing, "recovery": asksNothing, "recovery-by-hand": asksNothing,
	"": asksNothing, "agent": asksNothing, "alarm": asksNothing, "completion": asksNothing, "member": asksNothing, "snapshot": asksNothing,
	"snapshot save": "it is backup", "snapshot restore": "it is restore",
	"agent run":     "it has no result, and tries again until it is stopped; test/archive lets its store and its etcd fail",
	"relay":         "it only passes bytes on",
	"recover serve": "recover --ssh runs it", "rollout": "tune --apply runs it",
}

func TestEveryCommandIsSwept(t *testing.T) {
	t.Parallel()
	s, _, _ := clitest.NewSession(nil)
	root, swept := newRootCommand(s), map[*cobra.Command]bool{}
	var all scenarios
	for _, in := range situations() {
		all = append(all, in.Scenarios...)
	}
	for _, in := range sweep.NodeSituations() {
		all = append(all, in.Scenarios...)
	}
	for _, scenario := range all {
		c, _, _ := root.Find(strings.Fields(scenario.Line))
		swept[c] = true
	}
	eachCommand(root, func(c *cobra.Command) {
		if swept[c] == (unswept[pathOf(c)] != "") {
			t.Errorf("%s needs either a scenario in situations, or a reason in unswept", c.CommandPath())
		}
	})
}

// Each request of each command fails in turn. Package sweep has the rules.
func TestSweep(t *testing.T) { runSweep(t, sweep.Quick, situations()) }

func runSweep(t *testing.T, depth sweep.Depth, in []sweep.Situation) {
	needs.Etcd(t)
	t.Setenv("KUBECONFIG", os.DevNull)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	(&sweep.Sweep{Program: sweptProgram, Depth: depth}).Run(t, in)
}

func sweptProgram(ctx context.Context, args []string, patient bool) (code int, output string) {
	var out lockedOutput
	s := cli.NewSession(genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &out}, func(string) string { return "" })
	root := newRootCommand(s)
	c, _, _ := root.Find(args)
	if patient && c.Flags().Lookup("timeout") != nil && (c.Name() != "restore" || slices.Contains(args, "--live")) {
		args = slices.Insert(args, len(strings.Fields(pathOf(c))), "--timeout=30s")
	}
	code = s.Execute(ctx, root, args)
	return code, out.text.String()
}

type lockedOutput struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *lockedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

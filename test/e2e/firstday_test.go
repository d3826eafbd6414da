//go:build e2e

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestFirstDay runs the commands of docs/first-day.md in their order. It answers their questions with --yes.
func TestFirstDay(t *testing.T) {
	page, err := os.ReadFile("../../docs/first-day.md")
	if err != nil {
		t.Fatal(err)
	}
	o := newOperator(t)
	t.Cleanup(func() { _, _ = tryKubectl("delete", "namespace", "practice", "--ignore-not-found") })
	var printed strings.Builder
	for _, line := range regexp.MustCompile(`(?m)^kubectl (.*)$`).FindAllStringSubmatch(string(page), -1) {
		ours, isOurs := strings.CutPrefix(line[1], "etcd ")
		if !isOurs {
			printed.WriteString(kubectl(t, strings.Fields(line[1])...))
			continue
		}
		if strings.HasPrefix(ours, "agent install") || strings.HasPrefix(ours, "undelete") {
			ours += " --yes"
		}
		got := o.runIn(append(o.store.env(), sshEnv(t)...), ours)
		t.Logf("$ %s\n%s%s", line[0], got.stderr, got.stdout)
		got.wantExit(t, 0)
		printed.WriteString(got.stdout)
	}
	for _, want := range []string{"3 of 3 members", "namespace practice is back", "text: hello", "is complete", "ok: a rebuild is possible"} {
		if !strings.Contains(printed.String(), want) {
			t.Errorf("no command has printed %q", want)
		}
	}
}

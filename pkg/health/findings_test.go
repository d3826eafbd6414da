package health

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// TestFindings compares all findings of the table, as they are shown, with testdata/findings.txt.
func TestFindings(t *testing.T) {
	t.Parallel()
	var findings strings.Builder
	for _, c := range allCases() {
		if !c.level.AtLeast(Info) {
			continue
		}
		facts := healthy(3)
		c.change(facts)
		limits := DefaultLimits()
		for _, setting := range c.limits {
			var err error
			if limits, err = limits.With(setting); err != nil {
				t.Fatal(err)
			}
		}
		r := checkOf(t, c.id).run(facts, limits)
		if c.limits != nil {
			fmt.Fprintf(&findings, "$ kubectl etcd health --set %s\n", strings.Join(c.limits, ","))
		}
		fmt.Fprintf(&findings, "%s  %s %s\n  %s\n", r.Level, r.ID, r.Title, r.Summary)
		for _, evidence := range r.Evidence {
			fmt.Fprintf(&findings, "  • %s\n", evidence)
		}
		archive := cmp.Or(facts.Archive.Value.Location, "LOCATION")
		fix := r.Remedy.With(command.Flags{Archive: []string{"--archive", archive}}).String()
		if r.Remedy.IsZero() {
			fix = "nothing to do now"
		}
		fmt.Fprintf(&findings, "  fix: %s\n", fix)
		findings.WriteString("\n")
	}
	const file = "testdata/findings.txt"
	if *update {
		if err := os.WriteFile(file, []byte(findings.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := gocmp.Diff(string(want), findings.String()); diff != "" {
		t.Errorf("%s (-want +got), -update writes it again:\n%s", file, diff)
	}
}

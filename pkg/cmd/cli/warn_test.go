package cli_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

type warnedPlan struct {
	Warnings []warning.Warning `json:"warnings"`
}

// warnedResult has warnings in each kind of place.
type warnedResult struct {
	warnedPlan
	Plan  *warnedPlan           `json:"plan"`
	Nodes map[string]warnedPlan `json:"nodes"`
}

// runWarned runs a command that warns, prints a result, and ends with err.
func runWarned(t *testing.T, output string, said []warning.Warning, result render.Structured, err error) (code int, stdout, stderr string) {
	t.Helper()
	s, out, errOut := clitest.NewSession(nil)
	c := &cobra.Command{Use: "try", RunE: func(*cobra.Command, []string) error {
		aside := *s // as a command does that prints elsewhere
		for _, w := range said {
			aside.Warn(w)
		}
		return errors.Join(s.Print(result, func(*render.Screen) {}), err)
	}}
	code = s.Execute(t.Context(), cli.NewRoot(s, c), []string{"try", "-o", output})
	return code, out.String(), errOut.String()
}

func TestAShortfallDecidesTheExitCodeAndStandsInJSON(t *testing.T) {
	slow, lost := []warning.Warning{warning.Advisory(warning.State, "it is slow")}, []warning.Warning{warning.Shortfall("%s is left out", "b.yaml")}
	object := func(r warnedResult) render.Object { return render.Object{Kind: "Try", Value: r} }
	for name, test := range map[string]struct {
		said   []warning.Warning
		result render.Structured
		short  bool
	}{
		"advisories":     {slow, object(warnedResult{warnedPlan: warnedPlan{slow}}), false},
		"on stderr":      {lost, object(warnedResult{}), true},
		"before a list":  {lost, render.List{Kind: "TryList", Items: []render.Object{object(warnedResult{})}}, true},
		"embedded":       {nil, object(warnedResult{warnedPlan: warnedPlan{lost}}), true},
		"behind pointer": {nil, object(warnedResult{Plan: &warnedPlan{lost}}), true},
		"in a list":      {nil, render.List{Kind: "TryList", Items: []render.Object{object(warnedResult{Nodes: map[string]warnedPlan{"a": {lost}}})}}, true},
		"twice":          {lost, object(warnedResult{Plan: &warnedPlan{lost}}), true},
	} {
		wantCode, want := cli.ExitOK, []string(nil)
		if test.short {
			wantCode, want = cli.ExitError, []string{"b.yaml is left out"}
		}
		if code, _, stderr := runWarned(t, "text", test.said, test.result, nil); code != wantCode || strings.Contains(stderr, "error: ") != test.short {
			t.Errorf("%s: code %d\n%s", name, code, stderr)
		}
		code, stdout, _ := runWarned(t, "json", test.said, test.result, nil)
		var got struct{ Shortfalls []string }
		if err := json.Unmarshal([]byte(stdout), &got); err != nil || code != wantCode || !slices.Equal(got.Shortfalls, want) {
			t.Errorf("%s, as JSON: code %d, %v\n%s", name, code, err, stdout)
		}
	}
}

func TestAShortfallLeavesAnotherExitCode(t *testing.T) {
	lost := []warning.Warning{warning.Shortfall("a file is left out")}
	code, _, stderr := runWarned(t, "text", lost, render.Object{}, cli.ExitWith(cli.ExitFindings))
	if code != cli.ExitFindings || stderr != "warning: a file is left out\n" {
		t.Errorf("code %d\n%s", code, stderr)
	}
}

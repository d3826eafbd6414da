package cmd

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// everyFlag calls visit for each flag of each command.
func everyFlag(c *cobra.Command, visit func(*cobra.Command, *pflag.Flag)) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) { visit(c, f) })
	for _, child := range c.Commands() {
		everyFlag(child, visit)
	}
}

// The compiler keeps literals out of a rerun.Line. This closes the ways around it: the deprecated command.Again, the
// address of a literal, and a flag that would take the next word as its value.
func TestNoHintInventsAValue(t *testing.T) {
	t.Parallel()
	s, _, _ := clitest.NewSession(nil)
	switches, withValue := map[string]bool{}, map[string]bool{}
	everyFlag(newRootCommand(s), func(_ *cobra.Command, f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			switches["--"+f.Name] = true
		} else {
			withValue["--"+f.Name] = true
		}
	})
	count := 0
	for _, file := range goFiles(t) {
		for node := range ast.Preorder(parseFile(t, file)) {
			if name, ok := node.(*ast.SelectorExpr); ok && types.ExprString(name) == "command.Again" {
				t.Errorf("%s: use package rerun instead of command.Again", file)
			}
			call, ok := node.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 || !strings.HasPrefix(types.ExprString(call.Fun), "rerun.") {
				continue
			}
			count++
			name := types.ExprString(call.Fun)
			flag, constant := literal(call.Args[0])
			switch {
			case strings.HasSuffix(name, ".Add") && !switches[flag]:
				t.Errorf("%s: %q is no switch", file, flag)
			case strings.HasSuffix(name, ".Set") && constant && !withValue[flag]:
				t.Errorf("%s: %q is no flag with a value", file, flag)
			case (name == "rerun.From" || name == "rerun.Each") && hasString(call.Args[0]):
				t.Errorf("%s: %s has a literal: use a placeholder", file, types.ExprString(call))
			}
		}
	}
	if count < 100 {
		t.Errorf("only %d calls were found", count)
	}
}

func hasString(e ast.Expr) bool {
	for node := range ast.Preorder(e) {
		if basic, ok := node.(*ast.BasicLit); ok && basic.Kind == token.STRING {
			return true
		}
	}
	return false
}

// A value that can't be read becomes a placeholder, and the line has no --yes.
func TestNoYesBesideAnotherValue(t *testing.T) {
	t.Setenv("KUBECONFIG", needs.Missing(t))
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"prune --archive a --yes --keep-within 1y":  "prune --archive a --keep-within 366d",
		"prune --archive a -y --keep-within 4moons": "prune --archive a --keep-within HOURS-OR-DAYS",
		"prune --archive a --yes --max-size 2tons":  "prune --archive a --max-size SIZE",
		"recover --archive a -y --at 25.12.2026":    "recover --archive a --at TIME",
		"revert configmap/c --yes --at 25.12.2026":  "revert configmap/c --at TIME",
		"revert configmap/c --yes":                  "revert configmap/c --at TIME",
		"undelete -y deployments -l a=(":            "undelete deployments --selector SELECTOR",
		"compact --yes --keep 1s":                   "compact --keep DURATION",
		"member add a --yes":                        "member add a --peer-urls PEER-URL",
	} {
		said := typeLine(t, strings.Fields(line))
		if !strings.Contains(said, ": kubectl etcd "+want+"\n") || strings.Contains(said, "--yes") {
			t.Errorf("%s\n%swant %s", line, said, want)
		}
	}
}

func TestYesHasAShorthand(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	count := 0
	everyFlag(newRootCommand(s), func(c *cobra.Command, f *pflag.Flag) {
		if f.Name != "yes" {
			return
		}
		if count++; f.Shorthand != "y" {
			t.Errorf("%s has no -y: use addYes", c.CommandPath())
		}
	})
	if count < 10 {
		t.Errorf("only %d commands have --yes", count)
	}
}

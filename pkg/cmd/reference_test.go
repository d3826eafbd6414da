package cmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
)

const referenceFile = "../../docs/commands.md"

// TestReference: docs/commands.md matches the commands' help.
func TestReference(t *testing.T) {
	s, _, _ := clitest.NewSession(nil)
	want := reference(s, newRootCommand(s))
	if *clitest.Update {
		if err := os.WriteFile(referenceFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(got), want); diff != "" {
		t.Errorf("docs/commands.md is stale, go test ./pkg/cmd -run TestReference -update writes it again (-is +should be):\n%s", diff)
	}
}

// reference is every command's help, with the common parts shown once.
func reference(s *cli.Session, root *cobra.Command) string {
	var b strings.Builder
	status, _, _ := root.Find([]string{"status"})
	_, target := cli.FlagsOf(status)
	b.WriteString("# Commands\n\nGenerated from `kubectl etcd help COMMAND`. When something is wrong, see [Emergencies](emergency.md).\n")
	fence(&b, "Exit codes", cli.ExitCodesHelp)
	fence(&b, cli.SharedTitle, root.PersistentFlags().FlagUsagesWrapped(100))
	fence(&b, cli.ConnectTitle, target.FlagUsagesWrapped(100))
	listModes(&b, cli.ConnectModes(target))
	describeAll(&b, s, root)
	return b.String()
}

func describeAll(b *strings.Builder, s *cli.Session, c *cobra.Command) {
	for _, child := range c.Commands() {
		if !child.IsAvailableCommand() {
			continue
		}
		about := child.Long
		if about == "" {
			about = child.Short + "."
		}
		fmt.Fprintf(b, "\n## %s\n\n%s.\n", child.CommandPath(), child.Short)
		if child.HasAvailableSubCommands() && !cli.TakesArguments(child) {
			describeAll(b, s, child)
			continue
		}
		if about != child.Short+"." {
			fmt.Fprintf(b, "\n%s\n", about)
		}
		own, _ := cli.FlagsOf(child)
		text := cli.UsageLine(child) + "\n"
		if flags := own.FlagUsagesWrapped(100); flags != "" {
			text += "\n" + flags
		}
		fence(b, "", text)
		listModes(b, cli.HelpModes(s.Modes(child), own))
		fence(b, "", strings.TrimRight(child.Example, "\n")+"\n")
		describeAll(b, s, child)
	}
}

func listModes(b *strings.Builder, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s:\n\n- %s\n", cli.ModesTitle, strings.Join(lines, "\n- "))
	}
}

func fence(b *strings.Builder, title, text string) {
	if title != "" {
		fmt.Fprintf(b, "\n## %s\n", title)
	}
	fmt.Fprintf(b, "\n```\n%s```\n", text)
}

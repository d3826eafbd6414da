package cmd

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/base/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/clitest"
)

// Every flag that takes a moment is --at, --since or --until.
func TestMomentFlags(t *testing.T) {
	want := map[string]string{
		"compact": "revision=until until", "diff": "at since=at", "revert": "at", "undelete": "at since until",
		"history": "from=since since until", "tail": "from=since since to=until until", "top": "from=since since to=until until",
		"export": "at to-time=at", "recover": "at to-time=at", "restore": "at to-time=at", "snapshot restore": "at to-time=at",
	}
	got, moment := map[string]string{}, regexp.MustCompile("14:03|`TIME` or revision")
	s, _, _ := clitest.NewSession(nil)
	everyFlag(newRootCommand(s), func(c *cobra.Command, f *pflag.Flag) {
		name, shown := f.Name, cli.ShownName(f)
		if !moment.MatchString(c.LocalFlags().Lookup(shown).Usage) {
			return
		}
		if shown != name {
			name += "=" + shown
		}
		path := strings.TrimPrefix(c.CommandPath(), cli.CommandName+" ")
		got[path] = strings.TrimSpace(got[path] + " " + name)
	})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Each other spelling of each command sets its flag, and is never shown.
func TestOtherSpellings(t *testing.T) {
	commands, count := allCommands(), 0
	for _, path := range slices.Sorted(maps.Keys(commands)) {
		commands[path].Flags().VisitAll(func(f *pflag.Flag) {
			if cli.ShownName(f) == f.Name {
				return
			}
			count++
			line := strings.TrimPrefix(path, "etcd ")
			if strings.HasSuffix(commands[path].Use, "TYPE/NAME") {
				line += " ns/shop"
			}
			checkSpelling(t, line, "--"+cli.ShownName(f), "--"+f.Name)
			if _, help, _ := upkeep(t.Context(), "help"+strings.TrimPrefix(path, "etcd"), nil); regexp.MustCompile("--" + f.Name + `[^-\w]`).MatchString(help) {
				t.Errorf("the help of %s shows --%s", path, f.Name)
			}
		})
	}
	if count < 14 {
		t.Errorf("only %d spellings were found", count)
	}
}

// checkSpelling replaces the command's work by an error whose hint is the line as the command has understood it.
func checkSpelling(t *testing.T, line, name, other string) {
	t.Helper()
	with := func(value string) string { return "kubectl etcd " + line + " " + name + " " + value + "\n" }
	for flags, want := range map[string]string{
		name + " 7":                 "error: got 7\nhint: run this: " + with("7"),
		other + " 7":                "error: got 7\nhint: run this: " + with("7"),
		other + " 7 " + name + " 7": "error: got 7\nhint: run this: " + with("7"),
		other + " 8 " + name + " 7": "error: " + other + " is another name of " + name + ", but their values differ: give only one\nhint: run this: " + with("7") + "hint: or this: " + with("8"),
	} {
		s, _, errOut := clitest.NewSession(nil)
		root := newRootCommand(s)
		c, _, _ := root.Find(strings.Fields(line))
		c.RunE = func(c *cobra.Command, _ []string) error {
			return cli.RunThis(cli.Usagef("got %s", c.Flag(name[2:]).Value), rerun.Same())
		}
		if code := s.Execute(t.Context(), root, strings.Fields(line+" "+flags)); code != cli.ExitUsage || errOut.String() != want {
			t.Errorf("%s %s: exit code %d\n%swant\n%s", line, flags, code, errOut, want)
		}
	}
}

func TestHintsNameTheShownSpelling(t *testing.T) {
	t.Setenv("KUBECONFIG", "/nonexistent")
	t.Chdir(t.TempDir())
	for line, want := range map[string]string{
		"recover --archive a -y --to-time noon":     ": kubectl etcd recover --archive a --at TIME\n",
		"restore --archive a --latest --to-time 1h": ": kubectl etcd restore --archive a --at 1h\n",
		"top a.db --from 2h --to 1h":                ": kubectl etcd top a.db\n",
		"compact --revision 5 --keep 5m":            ": kubectl etcd compact --keep DURATION\n",
		"tail --from=":                              "--since is empty",
		"export --to-tim 1h":                        "did you mean --at?",
		"export --until 1h":                         "did you mean --at?",
		"tail --at 1h":                              "did you mean --since?",
	} {
		if said := typeLine(t, strings.Fields(line)); !strings.Contains(said, want) {
			t.Errorf("%s\n%swant %s", line, said, want)
		}
	}
}

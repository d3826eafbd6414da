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

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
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
			if c := commands[path]; strings.HasSuffix(c.Use, "TYPE/NAME") || c.ValidateArgs(nil) != nil {
				line += " ns/shop"
			}
			if f.Value.Type() != "bool" { // TestLinesAsUnderstood has those
				checkSpelling(t, line, "--"+cli.ShownName(f), "--"+f.Name)
			}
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
		code := s.Execute(t.Context(), root, strings.Fields(line+" "+flags))
		if code != cli.ExitUsage || !strings.HasSuffix(errOut.String(), want) { // the flag may get a warning in this mode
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

// Each line is accepted, and is repeated in today's spelling, which sets the same flag.
func TestLinesAsUnderstood(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ typed, shown, flag, value string }{
		{"defrag --force", "defrag --overrule outage", "force", "true"},
		{"defrag --overrule owner", "defrag --overrule owner", "force", ""},
		{"compact --override-owner", "compact --overrule owner", "override-owner", "true"},
		{"tune --apply --force", "tune --apply --overrule outage", "force", "true"},
		{"member replace a --overrule split,running", "member replace a --overrule running --overrule split", "overrule", "split"},
		{"alarm disarm --force", "alarm disarm --overrule nearly-full", "disarm-corrupt", ""},
		{"alarm disarm --disarm-corrupt", "alarm disarm --overrule corrupt", "disarm-corrupt", "true"},
		{"recover s.db --overrule ca,no-checksum,port", "recover s.db --overrule ca,port --overrule no-checksum", "skip-hash-check", "true"},
		{"undelete --force", "undelete --overrule other-cluster", "force", "true"},
		{"agent uninstall --force", "agent uninstall --overrule owner", "force", "true"},
		{"agent install --node-files=false", "agent install --store-node-files=false", "store-node-files", "false"},
		{"agent manifest --node-files", "agent manifest --store-node-files", "store-node-files", "true"},
		{"agent run --node-files=true", "agent run --store-node-files", "store-node-files", "true"},
		{"backups s3://b/p", "backups --archive s3://b/p", "archive", "s3://b/p"},
		{"prune /mnt/b", "prune --archive /mnt/b", "archive", "/mnt/b"},
		{"export s3://b/p", "export --archive s3://b/p", "archive", "s3://b/p"},
		{"export new.db --latest", "export --file new.db --latest", "file", "new.db"},
		{"export s.gz -f new.db", "export --file new.db --from-file s.gz", "from-file", "s.gz"},
	} {
		for _, line := range []string{test.typed, test.shown} {
			s, ran, stderr := admit(t.Context(), strings.Fields(line))
			shown, value := rerun.Same().With(s.HintFlags), s.Line().Value(test.flag)
			if !ran || stderr != "" || shown != cli.CommandName+" "+test.shown || value != test.value {
				t.Errorf("%s: it is %s, and --%s is %q\n%s", line, shown, test.flag, value, stderr)
			}
		}
	}
	for line, want := range map[string]string{
		"restore s.db --overrule all": "use no-checksum",
		"recover --overrule=":         "--overrule is empty",
		"tune --overrule outage":      "--overrule outage can't be used here",
		"backups list":                "is not a file, a folder or a URL",
		"prune /a --archive /b":       "leave out one",
		"undelete -f a.yaml":          "did you mean --from-file or --manifest?",
	} {
		if _, ran, stderr := admit(t.Context(), strings.Fields(line)); ran || !strings.Contains(stderr, want) {
			t.Errorf("%s: %s", line, stderr)
		}
	}
}

// Only --overrule is shown for turning a check off, and an example has a certificate only if nothing else can supply one.
func TestHelpHasOneWay(t *testing.T) {
	t.Parallel()
	old := regexp.MustCompile(`--(force|override-owner|disarm-corrupt|skip-hash-check|archive-etcd)[^-]`)
	for path, c := range allCommands() {
		if found := old.FindString(c.Long + c.Example + c.LocalFlags().FlagUsages()); found != "" {
			t.Errorf("the help of %s shows %s", path, found)
		}
		for line := range strings.Lines(c.Example) {
			if !c.Hidden && strings.Contains(line, "--cert ") && !strings.Contains(line, "--endpoints") {
				t.Errorf("%s: %s", path, line)
			}
		}
	}
}

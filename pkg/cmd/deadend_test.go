package cmd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/relay"
	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// begun returns the session of a command line whose command has done nothing, or nil if the line is refused.
func begun(t *testing.T, line string) (*cli.Session, *cobra.Command) {
	s, _, _ := clitest.NewSession(nil)
	root := newRootCommand(s)
	root.InitDefaultHelpCmd()
	args := shellWords(line)
	c, _, _ := root.Find(args)
	c.Args, c.RunE = cobra.ArbitraryArgs, func(*cobra.Command, []string) error { return nil }
	if s.Execute(t.Context(), root, args) != cli.ExitOK {
		return nil, c
	}
	return s, c
}

var hintedCommand = regexp.MustCompile(`kubectl etcd ([^;\n]*)`)

// Whichever command meets whichever error, cobra accepts what the hints print, and one of them leads on.
func TestNoHintIsADeadEnd(t *testing.T) {
	t.Parallel()
	needs.Time(t, "it tries each error with each command")
	commands, count := allCommands(), 0
	parsed := func(line string) (c *cobra.Command, err error) {
		c, rest, _ := commands["etcd"].Find(shellWords(line))
		c.InitDefaultHelpFlag()
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.AddFlagSet(c.Flags())
		flags.AddFlagSet(c.InheritedFlags())
		return c, flags.ParseAll(rest, func(*pflag.Flag, string) error { return nil })
	}
	for path, c := range commands {
		if c.Hidden || c.HasSubCommands() && c.Name() != "recover" || c.Flags().Lookup("on-node") == nil || c.CommandPath() != "kubectl "+path {
			continue
		}
		for _, access := range []string{"", " --on-node", " --helper"} {
			typed := strings.TrimPrefix(path, "etcd ") + access
			s, _ := begun(t, typed)
			if s == nil {
				continue // it lacks that flag
			}
			for name, sentinel := range sentinels {
				hints := s.Explain(fmt.Errorf("do it: %w", sentinel), c.CommandPath()).Hints
				if len(hints) == 0 && !within[name] {
					t.Errorf("%s, %s: no hint", typed, name)
				}
				for _, hint := range hints {
					for _, match := range hintedCommand.FindAllStringSubmatch(hint, -1) {
						count++
						to, err := parsed(match[1])
						if err != nil || to.Hidden || match[1] == typed && !strings.Contains(hint, "again") && !strings.Contains(hint, "go on") {
							t.Errorf("%s, %s: %s (%v)", typed, name, hint, err)
						}
					}
				}
			}
		}
	}
	if count < 1000 {
		t.Errorf("only %d commands were checked", count)
	}
}

func TestDeadEndsAreLeftOut(t *testing.T) {
	t.Parallel()
	own := func(format string, values ...any) error { return command.WithHint(relay.ErrClosed, format, values...) }
	for _, test := range []struct {
		typed string
		err   error
		want  []string // the beginnings of the first hints
	}{
		{"status -o wide --timeout 1s --on-node", own("look: %s", hint.SeeStatus), []string{"see what this command needs: kubectl etcd status --help"}},
		{"backup --relay", relay.ErrForeign, []string{"nothing was sent to that pod; use --helper instead of --relay: kubectl etcd backup --helper"}},
		{"backup --helper", relay.ErrForeign, []string{"nothing was sent to that pod", "see what is wrong: kubectl etcd status --helper"}},
		{"backup", connect.ErrNeedsCertificate, []string{"use the certificate of", "or allow that, and all else that this command would ask for: kubectl etcd backup --yes"}},
		{"backup -y", connect.ErrNeedsCertificate, []string{"use the certificate of", "or use your own"}},
		{"backup", own("first: %s; then run it: %s", rerun.Add("--latest"), rerun.Add("--yes")), []string{"run it: kubectl etcd backup --yes"}},
		{"verify", own("first: %s; or: %s", rerun.Overrule(rerun.NoChecksum), rerun.Overrule(rerun.Unprotected)),
			[]string{"or: kubectl etcd verify --overrule unprotected"}},
		{"recover undo", own("ask its owner; %s", cli.OverrideHint), []string{"ask its owner", "see what is wrong: kubectl etcd status"}},
		{"backup", own("ask: %s; or wait: %s", command.New(command.Nothing, "rollout"), rerun.Same()), []string{"wait: kubectl etcd backup"}},
		{"backup -f 'a; b --force'", own("replace it: %s", rerun.Add("--overwrite")), []string{"replace it: kubectl etcd backup --file 'a; b --force' --overwrite"}},
		{"tail --archive a --since 5", source.ErrNoChanges, []string{"run this: kubectl etcd tail --archive a"}},
		{"status --on-node", own("on node1: %s", rerun.Elsewhere{Command: hint.SeeStatus}), []string{"on node1: kubectl etcd status --on-node"}},
		{"recover --on-node", own("look: %s", hint.SeeStatus), []string{"look: kubectl etcd status --on-node"}},
	} {
		s, c := begun(t, test.typed)
		hints := s.Explain(test.err, c.CommandPath()).Hints
		if !slices.EqualFunc(hints[:min(len(hints), len(test.want))], test.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", test.typed, hints, test.want)
		}
	}
}

// A command that can be told how to reach etcd or its nodes may ask for that.
func TestWhatMayAskForAccessTakesYes(t *testing.T) {
	t.Parallel()
	for path, c := range allCommands() {
		if c.Flags().Lookup("helper-image") == nil {
			continue
		}
		s, _ := begun(t, strings.TrimPrefix(path, "etcd ")+" --yes")
		if s == nil {
			t.Errorf("%s refuses --yes", path)
			continue
		}
		target := cli.NewTarget(s)
		target.OnNode = true // so that no kubeconfig is read
		options, err := target.ConnectOptions()
		if err != nil || options.Offer == nil {
			t.Fatalf("%s allows no access: %v", path, err)
		}
		if agreed, err := options.Offer(t.Context(), connect.Access{Places: []relay.Place{{}}}); !agreed || err != nil {
			t.Errorf("%s: --yes is not the answer: %v", path, err)
		}
	}
}

package cmd

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/clitest"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover"
)

// allCommands returns each command by what a user types for it, once for each alias.
func allCommands() map[string]*cobra.Command {
	all := map[string]*cobra.Command{}
	var visit func(path string, c *cobra.Command)
	visit = func(path string, c *cobra.Command) {
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		all[path] = c
		for _, child := range c.Commands() {
			for _, name := range append([]string{child.Name()}, child.Aliases...) {
				visit(path+" "+name, child)
			}
		}
	}
	s, _, _ := clitest.NewSession(nil)
	root := newRootCommand(s)
	root.InitDefaultHelpCmd()
	visit("etcd", root)
	return all
}

func TestPromisedCommands(t *testing.T) {
	var lines []string
	for path := range allCommands() {
		lines = append(lines, path)
	}
	clitest.Promised(t, "commands.txt", lines)
}

// Each command is listed with all flags that it accepts, because one of its own can hide an inherited one.
func TestPromisedFlags(t *testing.T) {
	var lines []string
	for path, c := range allCommands() {
		add := func(f *pflag.Flag) {
			lines = append(lines, fmt.Sprintf("%s --%s %s", path, f.Name, f.Value.Type()))
			if f.Shorthand != "" {
				lines = append(lines, fmt.Sprintf("%s --%s -%s", path, f.Name, f.Shorthand))
			}
		}
		c.LocalFlags().VisitAll(add)
		c.InheritedFlags().VisitAll(add)
	}
	clitest.Promised(t, "flags.txt", lines)
}

func TestPromisedExitCodes(t *testing.T) {
	var lines []string
	add := func(ctx context.Context, name string, err error) {
		code, _ := clitest.RunError(ctx, err)
		lines = append(lines, fmt.Sprintf("%d %s", code, name))
	}
	for name, err := range sentinels {
		if !within[name] {
			add(t.Context(), name, fmt.Errorf("do it: %w", err))
		}
	}
	add(t.Context(), "recover.ErrProgram", recover.ErrProgram) // sentinels lacks it, because it is declared in internal
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	add(interrupted, "interrupted", interrupted.Err())
	add(t.Context(), "success", nil)
	add(t.Context(), "any other error", errors.New("boom"))
	add(t.Context(), "wrong usage", cli.RunThis(cli.Usagef("no"), rerun.Same()))
	add(t.Context(), "findings", cli.ExitWith(cli.ExitFindings))
	add(t.Context(), "no etcd found", &discover.NotFoundError{})
	clitest.Promised(t, "exit-codes.txt", lines)
}

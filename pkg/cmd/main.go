// Package cmd implements the commands: it parses flags, asks questions, shows results, and turns errors into
// messages, hints and exit codes.
//
// The other packages do most of the work on etcd and the stores. docs/architecture.md names the decisions that are
// made here.
package cmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// Exit codes, the same for every command.
const (
	exitOK          = 0
	exitError       = 1
	exitUsage       = 2
	exitFindings    = 3
	exitNotFound    = 4
	exitDamaged     = 5
	exitUnreachable = 6
	exitGivenUp     = 7
	exitInterrupted = 130
)

const exitCodesHelp = `  0 ok   1 error   2 usage   3 findings at or above --fail-on   4 no etcd found
  5 archive or snapshot damaged   6 API server unreachable   7 recovery refused or given up
  130 interrupted
`

// Main runs one command line and returns its exit code.
func Main(ctx context.Context, args []string, streams genericiooptions.IOStreams) int {
	s := newSession(streams, os.Getenv)
	s.bridge = bridgeLogs
	return s.execute(ctx, newRootCommand(s), args)
}

func (s *session) execute(ctx context.Context, root *cobra.Command, args []string) int {
	root.SetArgs(timeAfterAt(args))
	root.SetIn(s.In)
	root.SetOut(s.Out)
	root.SetErr(s.ErrOut)
	ran, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	f := s.explain(err, ran.CommandPath())
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		f = fault{message: "interrupted", code: exitInterrupted}
		if s.endless {
			f.message = ""
		}
	}
	s.report(f)
	return f.code
}

// report writes an error and its next steps. If there is no message, the command has already shown it.
func (s *session) report(f fault) {
	if f.message == "" {
		return
	}
	s.colors, _ = render.ParseColor(s.color) // a usage error occurs before the flags are parsed
	screen := s.screenOn(s.ErrOut)
	labelled(screen, "error: ", f.message, render.Bad)
	for _, hint := range f.hints {
		labelled(screen, "hint: ", hint, render.Strong)
	}
	_ = screen.Flush()
}

// labelled adds text with its line breaks unchanged, because it may contain a command to copy.
func labelled(s *render.Screen, label, text string, tone render.Tone) {
	for i, line := range strings.Split(render.Message(text), "\n") {
		if i == 0 {
			s.Line(render.Cell{Text: label, Tone: tone}, render.Cell{Text: line})
			continue
		}
		s.Line(render.Cell{Text: line})
	}
}

// exitWith sets the exit code of a command that has already shown its result.
type exitWith int

func (e exitWith) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

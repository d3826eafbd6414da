package cli

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// ErrorReport is a [Fault] for programs.
type ErrorReport struct {
	Message  string   `json:"message"`
	Hints    []string `json:"hints"`
	ExitCode int      `json:"exitCode"`
}

func (f Fault) forPrograms() ErrorReport {
	report := ErrorReport{Message: input.HideKeys(f.Message), ExitCode: f.Code}
	for _, hint := range f.Hints {
		report.Hints = append(report.Hints, input.HideKeys(hint))
	}
	return report
}

// faultOf is [Session.Explain] for the error with which a command has ended, perhaps because it was interrupted.
func (s *Session) faultOf(ctx context.Context, err error, ran *cobra.Command) Fault {
	switch {
	case ctx.Err() == nil || !errors.Is(err, context.Canceled):
		return s.Explain(err, ran.CommandPath())
	case s.Endless:
		return Fault{Code: ExitInterrupted}
	}
	return Fault{Message: "interrupted", Code: ExitInterrupted}
}

// ReportOf returns what programs are told if the running command ends with err.
func (s *Session) ReportOf(ctx context.Context, err error) ErrorReport {
	return s.faultOf(ctx, err, s.running).forPrograms()
}

// report writes an error and its next steps. If there is no message, the command has already shown it.
func (s *Session) report(f Fault, ran *cobra.Command, args []string) {
	s.EndStep()
	if f.Message == "" {
		return
	}
	s.readOutputFlags(args)
	screen := s.ScreenOn(s.ErrOut)
	if f.Code != ExitUsage && s.Context() != "" { // the user has typed any other name
		screen = s.headed(screen)
	}
	screen.Error(f.Message)
	s.addHints(screen, f.Hints)
	_ = screen.Flush() // there is no other way to say it
	if !stdoutIsFile(ran, args) {
		_ = s.reportAsData(f, strings.TrimPrefix(ran.CommandPath(), CommandName+" "))
	}
}

// DashIsStdout is the annotation of a command that writes a file to stdout if -f or its argument is "-".
const DashIsStdout = "kubectl-etcd/dash-is-stdout"

// dash matches "-" as a word of its own, or joined to -f.
var dash = regexp.MustCompile(`^(--file=|-[a-z]*f=?)?-$`)

// stdoutIsFile reports whether the user expects a file on stdout, where an error would pass for that file. It reads args,
// because a usage error may have ended the parsing.
func stdoutIsFile(ran *cobra.Command, args []string) bool {
	return ran.Annotations[DashIsStdout] != "" && slices.ContainsFunc(args, dash.MatchString)
}

// mostWays is how many ways out a terminal shows without -v.
const mostWays = 2

// Hint prints next steps on stderr. A step that begins with "or" is another way to the same end.
func (s *Session) Hint(steps ...string) {
	screen := s.ScreenOn(s.ErrOut)
	s.addHints(screen, steps)
	_ = screen.Flush() // like Noticef
}

func (s *Session) addHints(screen *render.Screen, steps []string) {
	if all := len(steps); screen.TTY && all > mostWays && s.Verbosity == 0 {
		others := slices.DeleteFunc(slices.Clone(steps[mostWays:]), func(step string) bool { return strings.HasPrefix(step, "or ") })
		steps = slices.Concat(steps[:mostWays], others)
		if len(steps) < all {
			screen.Note("-v shows "+screen.Count(int64(all-len(steps)), "more way"), render.Dim)
		}
	}
	for _, step := range steps {
		screen.Next("hint", step)
	}
}

// reportAsData keeps stdout what -o json or -o yaml has asked for: one document, or an object on each line.
func (s *Session) reportAsData(f Fault, command string) error {
	result := render.Object{Kind: "Error", Name: command, Value: f.forPrograms()}
	switch {
	case s.Output == "json" && s.lines:
		return render.PrintLine(s.Out, render.Report{Result: result, Context: s.Context()})
	case s.printed.Load(), s.Output != "json" && s.Output != "yaml":
		return nil
	}
	s.Format, _ = render.ParseFormat(s.Output) // it is one of the two
	return s.PrintData(result)
}

// readOutputFlags reads -o and --color again, because a usage error may have ended the parsing before them.
func (s *Session) readOutputFlags(args []string) {
	if s.flags == nil {
		flags := pflag.NewFlagSet("output", pflag.ContinueOnError)
		flags.ParseErrorsAllowlist.UnknownFlags = true
		flags.SetOutput(io.Discard)
		flags.StringVarP(&s.Output, "output", "o", s.Output, "")
		flags.StringVar(&s.Color, "color", s.Color, "")
		_ = flags.Parse(args) // what it has read counts
	}
	s.Colors, _ = render.ParseColor(s.Color)
}

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// ErrCancelled means that the user has answered no.
var ErrCancelled = errors.New("cancelled; nothing was changed")

// AddYes adds --yes and -y to a command that asks before it acts.
func AddYes(flags *pflag.FlagSet, yes *bool) {
	flags.BoolVarP(yes, "yes", "y", false, "agree to every question, also on pods and a node's key")
}

// AddYesToAccess adds --yes and -y to a command whose only question is how it may reach etcd.
func AddYesToAccess(flags *pflag.FlagSet) {
	flags.BoolP("yes", "y", false, "use a node's certificate through temporary pods if none is given, without asking")
}

// acceptYes lets each command that looks for etcd take --yes, so that a script needn't know which of them may ask.
func acceptYes(c *cobra.Command) {
	if flags := c.Flags(); flags.Lookup("all-etcd") != nil && flags.Lookup("yes") == nil {
		AddYesToAccess(flags)
		flags.Lookup("yes").Hidden = true
	}
	for _, child := range c.Commands() {
		acceptYes(child)
	}
}

// yes reports whether --yes answers the questions of the command that runs.
func (s *Session) yes() bool { return s.Has("yes") && s.flags.Lookup("yes").Value.String() == "true" }

// AtTerminal reports whether the user can be asked: questions go to stderr, answers come from stdin.
func (s *Session) AtTerminal() bool {
	in, ok := s.In.(*os.File)
	return ok && term.IsTerminal(int(in.Fd())) && render.Detect(s.ErrOut, s.Getenv, s.Colors).TTY
}

// Confirm asks a question, and reports whether the answer is yes.
func (s *Session) Confirm(ctx context.Context, question string) (bool, error) {
	s.EndStep()
	screen := s.ScreenOn(s.ErrOut)
	screen.Ask(question + " [y/N]")
	if err := screen.Flush(); err != nil {
		return false, err
	}
	answers := make(chan string, 1)
	go func() { // reading from a terminal can't be interrupted; it ends with the process
		line, _ := bufio.NewReader(s.In).ReadString('\n')
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		return answer == "y" || answer == "yes", nil
	case <-ctx.Done():
		_, _ = fmt.Fprintln(s.ErrOut) // the question's line has not ended
		return false, ctx.Err()
	}
}

// Agreed asks for confirmation of an action that can't be undone, unless yes is set. Without a terminal it
// returns an error.
func (s *Session) Agreed(ctx context.Context, question string, yes bool) error {
	if yes {
		return nil
	}
	if !s.AtTerminal() {
		return Usagef("this needs confirmation, and there is no terminal to ask").Hint("preview it: %s; then run it: %s", rerun.Add("--dry-run"), rerun.Add("--yes"))
	}
	ok, err := s.Confirm(ctx, question)
	if err == nil && !ok {
		err = ErrCancelled
	}
	return err
}

package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// Mistake says what is wrong with flags or arguments. It is not an error, so a command can't return it before it has
// a next step: from its methods, from RunThis or from AgainWithout.
type Mistake struct{ cause error }

// Usage makes an error of a parser a mistake.
func Usage(cause error) Mistake { return Mistake{cause} }

// Usagef returns a mistake with a message like that of [fmt.Errorf].
func Usagef(format string, args ...any) Mistake { return Usage(fmt.Errorf(format, args...)) }

// Hint returns the usage error with its next step. explain adds the target's flags to commands in values.
func (m Mistake) Hint(format string, values ...any) error {
	return m.Hints(command.Textf(format, values...))
}

// Hints is hint for several steps.
func (m Mistake) Hints(first command.Text, more ...command.Text) error {
	return &UsageError{&command.HintedError{Err: m.cause, Hints: append([]command.Text{first}, more...)}}
}

// seeHelp is hint for a command line that could not be parsed, and so can't be corrected.
func (m Mistake) seeHelp(c *cobra.Command) error {
	return m.Hint("for help: %s --help", c.CommandPath())
}

// RunThis returns the usage error with the corrected command line.
func RunThis(m Mistake, line rerun.Line) error { return m.Hint("run this: %s", line) }

// AgainWithout is RunThis for flags that must be left out.
func AgainWithout(m Mistake, flags ...string) error {
	return RunThis(m, rerun.Without(flags...))
}

// UsageError reports invalid flags or arguments, and the next step.
type UsageError struct{ hinted *command.HintedError }

func (e *UsageError) Error() string { return e.hinted.Error() }
func (e *UsageError) Unwrap() error { return e.hinted }

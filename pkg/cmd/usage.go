package cmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// mistake says what is wrong with flags or arguments. It is not an error, so a command can't return it before it has
// a next step: from its methods, from runThis or from againWithout.
type mistake struct{ cause error }

// usage makes an error of a parser a mistake.
func usage(cause error) mistake { return mistake{cause} }

// usagef returns a mistake with a message like that of [fmt.Errorf].
func usagef(format string, args ...any) mistake { return usage(fmt.Errorf(format, args...)) }

// hint returns the usage error with its next step. explain adds the target's flags to commands in values.
func (m mistake) hint(format string, values ...any) error {
	return m.hints(command.Textf(format, values...))
}

// hints is hint for several steps.
func (m mistake) hints(first command.Text, more ...command.Text) error {
	return &usageError{&hintedError{m.cause, append([]command.Text{first}, more...)}}
}

// seeHelp is hint for a command line that could not be parsed, and so can't be corrected.
func (m mistake) seeHelp(c *cobra.Command) error {
	return m.hint("for help: %s --help", c.CommandPath())
}

// runThis returns the usage error with the corrected command line.
func runThis(m mistake, line rerun.Line) error { return m.hint("run this: %s", line) }

// againWithout is runThis for flags that must be left out.
func againWithout(m mistake, flags ...string) error {
	return runThis(m, rerun.Without(flags...))
}

// usageError reports invalid flags or arguments, and the next step.
type usageError struct{ hinted *hintedError }

func (e *usageError) Error() string { return e.hinted.Error() }
func (e *usageError) Unwrap() error { return e.hinted }

package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// widenDurations lets every duration flag of a command and those below it take days, weeks and words.
func widenDurations(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = wideDuration{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // or the help would show it
		}
	})
	for _, child := range c.Commands() {
		widenDurations(child)
	}
}

type wideDuration struct{ pflag.Value }

func (w wideDuration) Set(text string) error {
	d, err := input.ParseDuration(text)
	if err != nil {
		return err
	}
	return w.Value.Set(d.String())
}

package cmd

import (
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/docs"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli"
	"github.com/kubectl-etcd/kubectl-etcd/internal/cli/help"
)

// topics are the pages that the program contains, because in an emergency there may be no network. Each has its file's name.
var topics = map[string]string{
	"emergency":        docs.Emergency,
	"recovery":         docs.Recovery,
	"recovery-by-hand": docs.RecoveryByHand,
	"events-etcd":      docs.EventsEtcd,
}

// newTopic builds "kubectl etcd help NAME", which shows one of topics.
func newTopic(s *cli.Session, name, short string) *cobra.Command {
	c := &cobra.Command{
		Use:    name,
		Short:  short,
		Hidden: true, // it does nothing; other texts point to it
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.SetHelpFunc(func(c *cobra.Command, _ []string) {
		screen := help.Screen(s, c.OutOrStdout())
		help.WritePage(screen, topics[name], slices.Collect(maps.Keys(topics)))
		_ = screen.Flush()
	})
	return c
}

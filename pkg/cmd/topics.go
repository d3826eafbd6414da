package cmd

import (
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/docs"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// topics are the pages that the program contains, because in an emergency there may be no network. Each has its file's name.
var topics = map[string]string{
	"emergency":        docs.Emergency,
	"recovery":         docs.Recovery,
	"recovery-by-hand": docs.RecoveryByHand,
	"events-etcd":      docs.EventsEtcd,
}

// newTopic builds "kubectl etcd help NAME", which shows one of topics. On a terminal, a long one has parts:
// "help NAME 2", "help NAME all".
func newTopic(s *cli.Session, name, short string) *cobra.Command {
	c := &cobra.Command{
		Use:    name,
		Short:  short,
		Hidden: true, // it does nothing; other texts point to it
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.SetHelpFunc(func(c *cobra.Command, _ []string) {
		screen := cli.HelpScreen(s, c.OutOrStdout())
		names, page := slices.Collect(maps.Keys(topics)), topics[name]
		parts := cli.PageParts(page, cli.CommandName+" help "+name, names)
		part := "1"
		if !screen.TTY { // a pager, or a search for an error's text
			part = "all"
		}
		if asked := cli.HelpAsked(c.Root()); len(asked) > 1 {
			part = asked[1]
		}
		if n, err := strconv.Atoi(part); err == nil && n >= 1 && n <= len(parts) {
			page = parts[n-1]
		} else if part != "all" {
			defer s.Warn(warning.Note(warning.Detour, "there is no part %q, so this is the whole page", part))
		}
		cli.WritePage(screen, page, names)
		_ = screen.Flush()
	})
	return c
}

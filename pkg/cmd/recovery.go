package cmd

import (
	"io"
	"regexp"

	"github.com/spf13/cobra"
)

// htmlComment matches the comments in a document, which are for the test that runs it.
var htmlComment = regexp.MustCompile(`(?m)^<!--.*-->\n\n?`)

// newTopic builds "kubectl etcd help NAME", which shows a document. The text is in the program, because in an emergency
// there may be no network.
func newTopic(name, short, document string) *cobra.Command {
	c := &cobra.Command{
		Use:    name,
		Short:  short,
		Hidden: true, // it does nothing; other texts point to it
		Args:   cobra.NoArgs,
		RunE:   func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.SetHelpFunc(func(c *cobra.Command, _ []string) {
		_, _ = io.WriteString(c.OutOrStdout(), htmlComment.ReplaceAllString(document, ""))
	})
	return c
}

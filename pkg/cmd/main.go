// Package cmd puts the program together from the commands below pkg/cmd/cli, and has those about the program itself:
// version, options and completion.
package cmd

import (
	"context"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// Main runs one command line and returns its exit code.
func Main(ctx context.Context, args []string, streams genericiooptions.IOStreams) int {
	s := cli.NewSession(streams, os.Getenv)
	s.Bridge = cli.BridgeLogs
	root := newRootCommand(s)
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		addFlagCompletions(s, root)
	}
	return s.Execute(ctx, root, args)
}

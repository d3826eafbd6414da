package cmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
)

// The groups of the root's help.
const (
	groupLook     = "look"
	groupBackup   = "backup"
	groupMaintain = "maintain"
	commandName   = "kubectl etcd"
	binaryName    = "kubectl-etcd"
	specialFormat = "kubectl-etcd/format" // annotation: the form of -o that only this command has
	targetGroup   = "kubectl-etcd/target" // annotation of flags that say where etcd is
	rootExamples  = `  # Is etcd healthy?
  kubectl etcd status

  # Write a snapshot to a file
  kubectl etcd backup -f snapshot.db

  # Bring back a namespace that was deleted in the last minutes
  kubectl etcd undelete namespace/shop`
)

// newRoot builds the command "kubectl etcd", with the flags, the checks and the help that all commands share.
func newRoot(s *session, commands ...*cobra.Command) *cobra.Command {
	root := &cobra.Command{
		Use:               binaryName,
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: commandName},
		Short:             "Check, back up, restore and maintain etcd",
		Long:              "Check, back up, restore and maintain the etcd behind Kubernetes. All you need is a kubeconfig.",
		Example:           rootExamples,
		Version:           s.version,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		Args:              onlyCommands,
		RunE:              func(c *cobra.Command, _ []string) error { return c.Help() },
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			s.hintFlags = s.hintFlagsOf(c.Flags())
			s.hintFlags.Typed = typed(c)
			if err := refuseEmpty(c); err != nil {
				return err
			}
			if err := refusePlaceholders(c); err != nil {
				return err
			}
			if err := s.complete(); err != nil {
				return err
			}
			return s.refuseSpecial(c)
		},
	}
	root.AddGroup(&cobra.Group{ID: groupLook, Title: "Look"}, &cobra.Group{ID: groupBackup, Title: "Back up and restore"},
		&cobra.Group{ID: groupMaintain, Title: "Maintain"})
	root.AddCommand(commands...)
	s.addFlags(root.PersistentFlags())
	addHiddenKubeFlags(s, root.PersistentFlags())
	root.SetVersionTemplate(binaryName + " {{.Version}}\n")
	help := func(c *cobra.Command, all bool) error {
		screen := s.helpScreen(c.OutOrStdout())
		writeHelp(screen, c, all)
		return screen.Flush()
	}
	// "COMMAND --help" comes with its arguments, "help COMMAND" without any.
	root.SetHelpFunc(func(c *cobra.Command, args []string) { _ = help(c, len(args) == 0) })
	root.SetUsageFunc(func(c *cobra.Command) error { return help(c, false) })
	root.SetFlagErrorFunc(flagError)
	markArgsErrors(root)
	return root
}

// addHiddenKubeFlags adds kubectl's own flags; "kubectl etcd options" lists them.
func addHiddenKubeFlags(s *session, flags *pflag.FlagSet) {
	kube := pflag.NewFlagSet("kube", pflag.ContinueOnError)
	s.kube.AddFlags(kube)
	kube.VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	flags.AddFlagSet(kube)
}

// markArgsErrors turns cobra's errors about arguments into usage errors.
func markArgsErrors(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			err := check(c, args)
			switch {
			case err == nil:
				return nil
			case !c.HasSubCommands():
				return usage(err).hint("write it like this: %s", strings.TrimSuffix(c.UseLine(), " [flags]"))
			}
			return usage(err).seeHelp(c)
		}
	}
	for _, child := range c.Commands() {
		markArgsErrors(child)
	}
}

// refuseEmpty refuses an empty flag, such as --endpoints "$UNSET". Ignoring it would send the command to another
// etcd or another file.
func refuseEmpty(c *cobra.Command) error {
	var err error
	own := c.LocalNonPersistentFlags() // a copy, which does not record which flags were given
	c.Flags().Visit(func(f *pflag.Flag) {
		empty := f.Value.Type() == "string" && f.Value.String() == ""
		if list, ok := f.Value.(pflag.SliceValue); ok {
			empty = len(list.GetSlice()) == 0
		}
		if empty && err == nil && own.Lookup(f.Name) != nil {
			err = runThis(usagef("--%s is empty: give it a value, or leave it out", f.Name), rerun.Set("--"+f.Name, rerun.Any))
		}
	})
	return err
}

// onlyCommands refuses arguments where a command is expected.
func onlyCommands(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	c.SuggestionsMinimumDistance = 2
	text := fmt.Sprintf("unknown command %q", args[0])
	if near := c.SuggestionsFor(args[0]); len(near) > 0 {
		text += fmt.Sprintf("; did you mean %s?", strings.Join(near, " or "))
	}
	return fmt.Errorf("%s", text)
}

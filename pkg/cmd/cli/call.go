package cli

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// A syntax is a command with all the flags that it accepts. Unlike cobra's own lists, any goroutine may read it.
type syntax struct {
	command *cobra.Command
	flags   []*pflag.Flag
}

// syntaxBelow returns the syntax of each command below parent, the deepest first.
func syntaxBelow(parent *cobra.Command) (all []syntax) {
	for _, c := range parent.Commands() {
		one := syntax{command: c}
		for _, set := range []*pflag.FlagSet{c.Flags(), c.Root().PersistentFlags()} {
			set.VisitAll(func(f *pflag.Flag) { one.flags = append(one.flags, f) })
		}
		all = append(append(all, syntaxBelow(c)...), one)
	}
	return all
}

// flagSet returns copies of the flags, for a parser that changes nothing of the command.
func (x syntax) flagSet() *pflag.FlagSet {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.Usage, set.ParseErrorsAllowlist.UnknownFlags = func() {}, x.command.FParseErrWhitelist.UnknownFlags
	for _, f := range x.flags {
		if set.Lookup(f.Name) == nil && set.ShorthandLookup(f.Shorthand) == nil { // the command's own flag hides a shared one
			set.AddFlag(&pflag.Flag{Name: f.Name, Shorthand: f.Shorthand, Value: f.Value, DefValue: f.DefValue, NoOptDefVal: f.NoOptDefVal, Hidden: f.Hidden})
		}
	}
	return set
}

// A call is what the program would make of a command line that a hint names.
type call struct {
	command  *cobra.Command // nil if the line names none
	accepted bool           // the command has all the flags
	line     Line
	flags    []*pflag.Flag
	dash     int      // how many arguments come before "--", or -1
	work     []string // the flags that decide what is done, with their values, sorted
}

// callOf gives a command line to the flags' own parser, and sets nothing.
func (s *Session) callOf(argv []string) call {
	for _, x := range s.syntax {
		path := strings.Fields(x.command.CommandPath())
		if !slices.Equal(path, argv[:min(len(path), len(argv))]) {
			continue
		}
		c, set := call{command: x.command, line: Line{Getenv: s.Getenv, given: map[string]string{}}}, x.flagSet()
		err := set.ParseAll(argv[len(path):], c.add)
		c.accepted, c.line.Args = err == nil || errors.Is(err, pflag.ErrHelp), set.Args()
		c.dash = set.ArgsLenAtDash()
		if x.command.FParseErrWhitelist.UnknownFlags { // the parser has left those out
			c.work = slices.Clone(argv)
		}
		slices.Sort(c.work)
		return c
	}
	return call{}
}

func (c *call) add(f *pflag.Flag, value string) error {
	c.line.add(f, value)
	c.flags = append(c.flags, f)
	onlyLooks := slices.Contains([]string{"output", "color", "verbose"}, f.Name) && value != "patch" && rerun.PlaceholdersIn(value) == nil
	if given := f.Name + "=" + value; !onlyLooks && !slices.Contains(c.work, given) {
		c.work = append(c.work, given)
	}
	if o, ok := f.Value.(*overrule); ok {
		return o.check(value)
	}
	return nil
}

// repeats reports whether c does the same work as other.
func (c call) repeats(other call) bool {
	sameArgs := c.dash == other.dash && slices.Equal(c.line.Args, other.line.Args)
	return c.command == other.command && sameArgs && slices.Equal(c.work, other.work)
}

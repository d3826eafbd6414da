package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A waiver is a switch that turns one check off. Help and printed commands show it as --overrule NAME.
type waiver struct {
	commands   string // the last words of the commands in which the switch means this; empty for all
	flag, name string
	risk       string
}

var waivers = []waiver{
	{"defrag", "force", "outage", "etcd stops answering meanwhile"},
	{"tune", "force", "outage", "--apply restarts the only member"},
	{"replace", "force", "running", "the member may still run"},
	{"disarm", "force", "nearly-full", "a database uses 90% of its quota or more"},
	{"undelete revert", "force", "other-cluster", "the etcd or backup may not be your kubeconfig's"},
	{"install uninstall", "force", "owner", "Argo CD, Flux or Cluster API would undo it"},
	{"", "disarm-corrupt", "corrupt", "the alarm is CORRUPT; first rebuild the damaged member"},
	{"", "skip-hash-check", "no-checksum", "a copy of member/snap/db has none"},
	{"", unprotectedFlag, "unprotected", "plain or unsigned backups may be forged"},
	{"", "override-owner", "owner", "another tool manages this etcd"},
}

// overrule is the value of --overrule. It sets the switches of waivers, and passes other names on to the command.
type overrule struct {
	flags   *pflag.FlagSet
	waivers []waiver
	own     pflag.Value // nil if the command has no further checks
	passed  []string    // the names that own has got
	named   []waiver    // those that the user has given by name
}

// addOverrule lets --overrule take the place of the switches of c and its commands.
func addOverrule(c *cobra.Command) {
	for _, child := range c.Commands() {
		addOverrule(child)
	}
	o := &overrule{flags: c.Flags()}
	var checks []string
	for _, w := range waivers {
		if f := o.flags.Lookup(w.flag); f != nil && (w.commands == "" || slices.Contains(strings.Fields(w.commands), c.Name())) {
			f.Hidden, o.waivers, checks = true, append(o.waivers, w), append(checks, w.name+" ("+w.risk+")")
		}
	}
	switch f := o.flags.Lookup("overrule"); {
	case checks == nil:
	case f == nil:
		o.flags.Var(o, "overrule", "continue despite these `CHECKS`: "+strings.Join(checks, ", "))
	default:
		o.own, f.Value, f.DefValue = f.Value, o, ""
		f.Usage = strings.Replace(f.Usage, ": ", ": "+strings.Join(checks, ", ")+", ", 1)
	}
}

func (o *overrule) Set(list string) error {
	var names []string
	for _, w := range o.waivers {
		names = append(names, w.name)
	}
	for name := range strings.SplitSeq(list, ",") {
		switch at := slices.Index(names, name); {
		case at >= 0:
			o.named = append(o.named, o.waivers[at])
			if err := o.flags.Set(o.waivers[at].flag, "true"); err != nil {
				return err
			}
		case o.own == nil:
			return fmt.Errorf("use %s", strings.Join(names, " or "))
		default:
			o.passed = append(o.passed, name)
			if err := o.own.Set(name); err != nil {
				return fmt.Errorf("%w or %s", err, strings.Join(names, " or "))
			}
		}
	}
	return nil
}

func (o *overrule) String() string { return strings.Join(o.passed, ",") }

func (o *overrule) Type() string {
	if o.own == nil {
		return "string"
	}
	return o.own.Type()
}

// onlyWaives reports whether f is an --overrule that has done nothing but set switches, which then stand for it.
func onlyWaives(f *pflag.Flag) bool {
	o, ok := f.Value.(*overrule)
	return ok && o.passed == nil
}

// overruleOf returns the value of --overrule, or one without waivers.
func overruleOf(flags *pflag.FlagSet) *overrule {
	var o *overrule
	if flags != nil && flags.Lookup("overrule") != nil {
		o, _ = flags.Lookup("overrule").Value.(*overrule)
	}
	return cmp.Or(o, &overrule{})
}

// shown returns a word of a printed command as it is shown. flag is the flag that it belongs to.
func (o *overrule) shown(word, flag string) []string {
	if at := slices.IndexFunc(o.waivers, func(w waiver) bool { return w.flag == flag && word == "--"+flag }); at >= 0 {
		return []string{"--overrule", o.waivers[at].name}
	}
	return []string{word}
}

// asGiven returns a list of flags in which the switches are spelled as the user has typed them.
func (o *overrule) asGiven(list string) string {
	for _, w := range o.named {
		list = strings.ReplaceAll(list, "--"+w.flag, "--overrule "+w.name)
	}
	return list
}

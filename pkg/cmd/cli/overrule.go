package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// overrule is the value of --overrule. A name in it is a check with a switch of its own, or belongs to the command's list.
type overrule struct {
	checks   []string // in the order of the help
	switches map[string]*bool
	risks    []string // each check with its risk

	list      *[]string // nil if the command has none
	listNames []string
	listUsage string

	given []string
}

// AddCheck lets --overrule turn a check off. A [Mode] names it as overrule=CHECK.
func AddCheck(flags *pflag.FlagSet, off *bool, check rerun.Check, risk string) {
	f, o := addOverrule(flags)
	o.checks, o.risks = append(o.checks, string(check)), append(o.risks, fmt.Sprintf("%s (%s)", check, risk))
	o.switches[string(check)] = off
	f.Usage = o.usage()
}

// AddOverruleList collects the other names of --overrule in list, and refuses those that are not in names.
// usage ends with a colon and the names. A [Mode] names the whole list as overrule.
func AddOverruleList(flags *pflag.FlagSet, list *[]string, names []string, usage string) {
	f, o := addOverrule(flags)
	o.list, o.listNames, o.listUsage = list, names, usage
	f.Usage = o.usage()
}

// addOverrule returns the flag --overrule, which it adds if it is missing.
func addOverrule(flags *pflag.FlagSet) (*pflag.Flag, *overrule) {
	if f := flags.Lookup("overrule"); f != nil {
		return f, f.Value.(*overrule)
	}
	o := &overrule{switches: map[string]*bool{}}
	return flags.VarPF(o, "overrule", "", ""), o
}

// hasCheck reports whether [AddCheck] has added a check.
func hasCheck(flags *pflag.FlagSet, check rerun.Check) bool {
	f := flags.Lookup("overrule")
	return f != nil && slices.Contains(f.Value.(*overrule).checks, string(check))
}

func (o *overrule) usage() string {
	if o.list == nil {
		return "continue despite these `CHECKS`: " + strings.Join(o.risks, ", ")
	}
	purpose, names, _ := strings.Cut(o.listUsage, ": ")
	return purpose + ": " + strings.Join(slices.Concat(o.risks, []string{names}), ", ")
}

// check refuses a value with a name that the command doesn't know.
func (o *overrule) check(names string) error {
	known := slices.Concat(o.listNames, o.checks)
	for name := range strings.SplitSeq(names, ",") {
		if !slices.Contains(known, name) {
			return fmt.Errorf("use %s", strings.Join(known, " or "))
		}
	}
	return nil
}

// Set implements [pflag.Value].
func (o *overrule) Set(names string) error {
	if names == "" { // refuseEmpty has the better message
		return nil
	}
	if err := o.check(names); err != nil {
		return err
	}
	for name := range strings.SplitSeq(names, ",") {
		if slices.Contains(o.checks, name) {
			*o.switches[name] = true
		} else {
			*o.list = append(*o.list, name)
		}
		o.given = append(o.given, name)
	}
	return nil
}

func (o *overrule) String() string { return strings.Join(o.given, ",") }

// Type implements [pflag.Value].
func (o *overrule) Type() string { return "string" }

// split returns the checks in a value of the flag, and the rest of the value.
func (o *overrule) split(value string) (checks []string, rest string) {
	names := strings.Split(value, ",")
	for _, check := range o.checks {
		if slices.Contains(names, check) {
			checks = append(checks, check)
		}
	}
	return checks, strings.Join(slices.DeleteFunc(names, func(name string) bool { return slices.Contains(checks, name) }), ",")
}

// asTyped returns the flag for a corrected command line: once for the list, and once for each check.
func (o *overrule) asTyped() (flags [][]string) {
	checks, rest := o.split(o.String())
	if rest != "" {
		flags = append(flags, []string{"--overrule", rest})
	}
	for _, check := range checks {
		flags = append(flags, []string{"--overrule", check})
	}
	return flags
}

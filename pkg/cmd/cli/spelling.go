package cli

import (
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// spellingOf is the annotation of a flag that is another spelling. Its value is the name that is shown.
const spellingOf = "kubectl-etcd/spelling-of"

// AddSpelling accepts other in place of the flag name. Help, errors and corrected commands show only name.
// A command may define other first, if it has a type other than string or bool.
func AddSpelling(flags *pflag.FlagSet, name, other string) {
	switch {
	case flags.Lookup(other) != nil:
	case flags.Lookup(name).Value.Type() == "bool":
		flags.Bool(other, false, "")
	default:
		flags.String(other, "", "")
	}
	f := flags.Lookup(other)
	f.Usage, f.Hidden, f.Annotations = "the same as --"+name, true, map[string][]string{spellingOf: {name}}
}

// ShownName returns the name under which a flag is shown.
func ShownName(f *pflag.Flag) string {
	if name, ok := f.Annotations[spellingOf]; ok {
		return name[0]
	}
	return f.Name
}

// mergeSpellings gives each flag the value of its other spelling. It refuses two different values.
func mergeSpellings(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(other *pflag.Flag) {
		shown := flags.Lookup(ShownName(other))
		if !other.Changed || shown == other || err != nil {
			return
		}
		name, value, otherValue := "--"+shown.Name, shown.Value.String(), other.Value.String()
		if !shown.Changed || value == otherValue {
			err = flags.Set(shown.Name, otherValue)
			return
		}
		differ := Usagef("--%s is another name of %s, but their values differ: give only one", other.Name, name)
		if shown.Value.Type() == "bool" {
			err = RunThis(differ, rerun.Without("--yes"))
			return
		}
		err = differ.Hints(
			command.Textf("run this: %s", rerun.Set(name, rerun.From(&value))),
			command.Textf("or this: %s", rerun.Set(name, rerun.From(&otherValue))))
	})
	return err
}

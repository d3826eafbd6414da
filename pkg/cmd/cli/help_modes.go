package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// ModesTitle is the title of [HelpModes].
const ModesTitle = "Flags that work only in some modes"

// HelpModes returns a line for each mode, with those of flags that the command doesn't always use.
func HelpModes(modes []Mode, flags *pflag.FlagSet) (lines []string) {
	var always []string
	for _, m := range modes {
		if m.On == nil {
			always = append(always, m.Flags()...)
		}
	}
	var last string // the flags of the last line
	for _, m := range modes {
		var names []string
		flags.VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && f.Name != "overrule" && slices.Contains(m.Flags(), f.Name) && !slices.Contains(always, f.Name) {
				names = append(names, "--"+f.Name)
			}
		})
		if slices.Contains(m.Flags(), "cert") && flags.Lookup("cert") == nil {
			names = append(names, "the flags to connect to etcd")
		}
		switch list := ": " + strings.Join(names, ", "); {
		case m.Name == "" || names == nil:
		case list == last:
			lines[len(lines)-1] = strings.TrimSuffix(lines[len(lines)-1], list) + ", or " + m.Name + list
		default:
			lines, last = append(lines, m.Name+list), list
		}
	}
	return lines
}

// WriteModes adds the lines of [HelpModes] to the help.
func WriteModes(s *render.Screen, lines []string) {
	if len(lines) > 0 {
		title(s, ModesTitle)
	}
	for _, line := range lines {
		hang(s, 4, "  "+line)
	}
}

// ConnectModes returns the lines of [HelpModes] for the flags that connect to etcd.
func ConnectModes(target *pflag.FlagSet) []string {
	lines := HelpModes(Connecting("", nil), target)
	lines[0] += ", and kubectl's own flags"
	return lines
}

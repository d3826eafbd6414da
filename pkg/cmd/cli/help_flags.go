package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// usageColumn is where the descriptions of flags begin. A longer name moves only its own first line.
const usageColumn = 22

// WriteSection adds a list of flags to the help.
func WriteSection(s *render.Screen, heading string, flags *pflag.FlagSet) {
	if flags.HasAvailableFlags() {
		title(s, heading)
	}
	for line := range strings.Lines(flags.FlagUsages()) {
		name, usage, _ := strings.Cut(strings.TrimSpace(line), "   ")
		hang(s, usageColumn, fmt.Sprintf("  %-*s  %s", usageColumn-4, name, strings.TrimSpace(usage)))
	}
}

// WriteNames adds only the names of flags, under a heading that says where they are explained.
func WriteNames(s *render.Screen, heading string, flags *pflag.FlagSet) {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Shorthand != "" {
			names = append(names, "-"+f.Shorthand)
		}
		names = append(names, "--"+f.Name)
	})
	if names != nil {
		hang(s, 2, heading+": "+strings.Join(names, ", "))
	}
}

// hang adds a text whose further lines are indented. It is wrapped for a pager too.
func hang(s *render.Screen, indent int, text string) {
	defer func(was bool) { s.TTY = was }(s.TTY)
	s.TTY = true
	s.Say(indent, render.Cell{Text: text})
}

// A family is a list of flags that mean the same in every command, and the command that always explains them.
type family struct{ home, flags string }

// families are only named in a help that would be too long, beginning with the first.
var families = []family{
	{"defrag", "disk-speed min-fragmentation min-free min-quota-usage settle"},
	{"prune", "drop-rule keep-daily keep-hourly keep-last keep-monthly keep-weekly max-size"},
	{"verify", "archive-name scratch-dir store-ca timeline trusted-writer"},
	{"restore", "from-data-dir from-wal-dir to-revision"},
	{"backup", "every flush keep-all metrics no-encryption rate recipient spool-max"},
	{"agent manifest", "agent-name agent-namespace agent-port node-files-folder node-files-recipient prove-every schedule"},
	{"agent install", "drop-recipient env-from heartbeat-from keep-within leave-out node service-account sign-key-from store-node-files"},
}

// writeOwnFlags explains the flags of a command, except for those of some families. It returns those that it has explained.
func writeOwnFlags(s *render.Screen, c *cobra.Command, own *pflag.FlagSet, named []family) *pflag.FlagSet {
	explained, elsewhere := new(pflag.FlagSet), make([]pflag.FlagSet, len(named))
	own.VisitAll(func(f *pflag.Flag) {
		at := slices.IndexFunc(named, func(k family) bool {
			return !strings.HasSuffix(c.CommandPath(), " "+k.home) && slices.Contains(strings.Fields(k.flags), f.Name)
		})
		if at < 0 || f.Hidden {
			explained.AddFlag(f)
		} else {
			elsewhere[at].AddFlag(f)
		}
	})
	WriteSection(s, "Flags", explained)
	for i, k := range named {
		WriteNames(s, "As in "+CommandName+" help "+k.home, &elsewhere[i])
	}
	return explained
}

package cli

import (
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// A Mode is one way in which a command works, with the flags that it uses then. Several modes may be on at once, such as
// "with an archive" and "with --follow". A given flag that none of them uses is refused, unless it is harmless.
//
// A list of flags has their names without dashes, with spaces between them. "n" is kubectl's --namespace, and
// "overrule=outage" is one check of [AddCheck].
type Mode struct {
	Name string          // completes "it works only …"; without one, no message and no help names the mode
	On   func(Line) bool // nil means always
	Uses string
	// Owns is like Uses, but even the harmless ones among these flags are refused where no mode uses them.
	Owns string
	// Enter returns the user's line in this mode, for the hint of a refusal. If it is nil, the hint leaves the flags out.
	Enter func(Line) rerun.Line
	// Refuses are flags that the command's own code refuses in this mode, with a better reason.
	Refuses string
}

// Flags returns the flags that work in the mode.
func (m Mode) Flags() []string { return strings.Fields(m.Uses + " " + m.Owns) }

// IsOn reports whether a command line is in the mode.
func (m Mode) IsOn(l Line) bool { return m.On == nil || m.On(l) }

// harmless are the only flags that may be ignored, because the result is the same without them. Any other flag asks for
// something, and is refused where no mode uses it.
const harmless = TargetFlags + " " + KubectlFlags + " archive-etcd archive-name identity store-ca" + // the way to something that isn't needed
	" copy-credentials copy-proxy no-encryption overwrite shared-folder" + // consent that isn't needed
	" overrule overrule=member-memory overrule=no-checksum overrule=other-cluster" + // checks that aren't made
	" flush output sample scratch-dir spool-max wait" // the settings of work that isn't done

func isHarmless(flag string) bool { return slices.Contains(strings.Fields(harmless), flag) }

// everywhere are the flags that a command uses unless one of its modes names them. A command that asks nothing obeys --yes.
var everywhere = []string{"color", "help", "output", "verbose", "yes"}

// Declare says which flags a command uses: always, and in its modes.
func (s *Session) Declare(c *cobra.Command, always string, modes ...Mode) {
	if s.modes == nil {
		s.modes = map[*cobra.Command][]Mode{}
	}
	s.modes[c] = append([]Mode{{Uses: always}}, modes...)
	for i, m := range s.modes[c] {
		if slices.Contains(m.Flags(), "trusted-writer") && hasCheck(c.Flags(), rerun.Unprotected) {
			s.modes[c][i].Uses += " overrule=unprotected"
		}
		if slices.Contains(m.Flags(), "etcd-user") && hasCheck(c.Flags(), rerun.MemberMemory) {
			s.modes[c][i].Uses += " overrule=member-memory"
		}
	}
}

// Modes returns what a command has declared. The first mode has the flags that it always uses.
func (s *Session) Modes(c *cobra.Command) []Mode { return s.modes[c] }

// A Line is a command line, as far as it decides the modes.
type Line struct {
	Args   []string
	Getenv func(string) string
	given  map[string]string
}

// Has reports whether any flag of a list is given.
func (l Line) Has(flags string) bool {
	return slices.ContainsFunc(strings.Fields(flags), func(name string) bool { return l.given[name] != "" })
}

// Value returns the value of a flag, or "" if it is not given.
func (l Line) Value(flag string) string { return l.given[flag] }

// add records a flag, unless its value asks for nothing.
func (l Line) add(f *pflag.Flag, value string) {
	if o, ok := f.Value.(*overrule); ok {
		var checks []string
		checks, value = o.split(value)
		for _, check := range checks {
			l.given["overrule="+check] = "true"
		}
	}
	off := f.Value.Type() == "bool" && value == "false" && f.DefValue == "false"
	if value != "" && !off && (f.Name != "kubeconfig" || value != os.DevNull) {
		l.given[NameInModes(f)] = value
	}
}

// NameInModes returns the name that a flag has in the lists of a [Mode].
func NameInModes(f *pflag.Flag) string {
	if f.Name == "namespace" && f.Hidden { // a command's own --namespace is that of objects
		return "n"
	}
	return f.Name
}

// With returns the condition that any flag of a list is given.
func With(flags string) func(Line) bool { return func(l Line) bool { return l.Has(flags) } }

// Without returns the condition that no flag of a list is given.
func Without(flags string) func(Line) bool { return func(l Line) bool { return !l.Has(flags) } }

// Line returns the command line that runs.
func (s *Session) Line() Line {
	l := Line{Getenv: s.Getenv, given: map[string]string{}}
	if s.flags != nil {
		l.Args = s.flags.Args()
		s.flags.Visit(func(f *pflag.Flag) { l.add(f, f.Value.String()) })
	}
	return l
}

// unused are given flags that no mode of a command line uses, for one reason.
type unused struct {
	flags   []string // with dashes
	where   string   // in which modes they work; empty if in none
	refused bool
	enter   func(Line) rerun.Line
}

// findUnused returns the flags of a line that are not used.
func findUnused(modes []Mode, l Line) (found []unused) {
	on := slices.DeleteFunc(slices.Clone(modes), func(m Mode) bool { return !m.IsOn(l) })
	for _, name := range slices.Sorted(maps.Keys(l.given)) {
		uses := func(m Mode) bool { return slices.Contains(m.Flags(), name) }
		refuses := func(m Mode) bool { return slices.Contains(strings.Fields(m.Refuses), name) }
		if slices.ContainsFunc(on, uses) || slices.ContainsFunc(on, refuses) || slices.Contains(everywhere, name) && !slices.ContainsFunc(modes, uses) {
			continue
		}
		u := explainUnused(modes, name)
		if at := slices.IndexFunc(found, func(other unused) bool { return other.where == u.where && other.refused == u.refused }); at >= 0 {
			found[at].flags = append(found[at].flags, u.flags...)
		} else {
			found = append(found, u)
		}
	}
	return found
}

func explainUnused(modes []Mode, name string) unused {
	u := unused{flags: []string{dashed(name)}, refused: !isHarmless(name)}
	var where []string
	for _, m := range modes {
		if !slices.Contains(m.Flags(), name) {
			continue
		}
		u.refused = u.refused || slices.Contains(strings.Fields(m.Owns), name)
		if m.Name != "" {
			where = append(where, m.Name)
		}
		if m.Enter != nil {
			u.enter = m.Enter
		}
	}
	u.where = strings.Join(where, ", or ")
	return u
}

func dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + strings.Replace(name, "=", " ", 1)
}

// checkModes checks the given flags that no mode uses.
func (s *Session) checkModes(modes []Mode) error {
	if modes == nil { // the command only shows a help text
		return nil
	}
	line := s.Line()
	return s.refuseOrWarn(line, findUnused(modes, line))
}

// refuseOrWarn refuses the first flags that must not be ignored, or else warns of all that are.
func (s *Session) refuseOrWarn(line Line, found []unused) error {
	for _, u := range found {
		if !u.refused {
			continue
		}
		m := Usagef("%s can't be used here: %s", u.list(), u.reason())
		if u.enter != nil {
			return RunThis(m, u.enter(line))
		}
		return AgainWithout(m, u.flags...)
	}
	for _, u := range found {
		s.warnOf(u)
	}
	return nil
}

// Leave checks the given flags of modes that turn out to be off only while the command runs.
func (s *Session) Leave(modes ...Mode) error {
	var found []unused
	line := s.Line()
	for _, m := range modes {
		u := unused{where: m.Name}
		for _, name := range m.Flags() {
			if line.Has(name) {
				u.flags, u.refused = append(u.flags, dashed(name)), u.refused || !isHarmless(name)
			}
		}
		if u.flags != nil {
			found = append(found, u)
		}
	}
	return s.refuseOrWarn(line, found)
}

func (s *Session) warnOf(u unused) {
	s.Warn(warning.Advisory(warning.Chosen, "%s %s ignored: %s", u.list(), u.number("is", "are"), u.reason()))
}

func (u unused) list() string {
	last := len(u.flags) - 1
	return u.number("", strings.Join(u.flags[:last], ", ")+" and ") + u.flags[last]
}

func (u unused) reason() string {
	if u.where == "" {
		return "this command doesn't use " + u.number("it", "them")
	}
	return u.number("it works", "they work") + " only " + u.where
}

func (u unused) number(one, several string) string {
	if len(u.flags) == 1 {
		return one
	}
	return several
}

// trim is [command.Flags.Trim]. It leaves out the flags that lead to etcd or Kubernetes, if a printed command would warn of them.
func (s *Session) trim(argv []string) []string {
	c := s.callOf(argv)
	if s.modes[c.command] == nil {
		return argv
	}
	var ignored []string
	for _, u := range findUnused(s.modes[c.command], c.line) {
		if !u.refused {
			ignored = append(ignored, u.flags...)
		}
	}
	own, rest := argv, []string(nil)
	if dash := slices.Index(argv, "--"); dash >= 0 {
		own, rest = argv[:dash], argv[dash:]
	}
	for _, f := range c.flags {
		if name := NameInModes(f); slices.Contains(strings.Fields(TargetFlags+" "+KubectlFlags), name) && slices.Contains(ignored, dashed(name)) {
			command.ReplaceFlags(&own, f.Name)
			command.ReplaceFlags(&own, f.Shorthand)
		}
	}
	return slices.Concat(own, rest)
}

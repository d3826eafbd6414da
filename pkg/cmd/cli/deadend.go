package cli

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

// leadOut returns hints without their dead ends. A rule is written for all commands, so only now is it known what the
// user has tried, and which flags the command has.
func (s *Session) leadOut(hints []command.Text) (kept []command.Text) {
	dropped := false
	for _, hint := range hints {
		rest, changed := s.withoutDeadEnds(hint)
		if dropped = dropped || changed; !rest.IsZero() {
			kept = append(kept, rest)
		}
	}
	if !dropped || slices.ContainsFunc(kept, func(hint command.Text) bool { return strings.Contains(hint.String(), ": ") }) {
		return kept
	}
	if status, changed := s.withoutDeadEnds(command.Textf("see what is wrong: %s", SeeStatus)); !changed && s.Has("on-node") {
		return append(kept, status)
	}
	return append(kept, command.Textf("see what this command needs: %s --help", s.running.CommandPath()))
}

// LeadOut returns the fix of a view without its dead ends. It is empty if nothing else is left.
func (s *Session) LeadOut(fix command.Text) command.Text {
	rest, _ := s.withoutDeadEnds(fix)
	return rest
}

// withoutDeadEnds removes each clause whose command is a dead end. A command ends at a semicolon, and so does a clause.
func (s *Session) withoutDeadEnds(text command.Text) (rest command.Text, changed bool) {
	const deadMark, liveMark = "\x00", "\x01" // a quoted command contains neither
	text = text.With(s.HintFlags)
	var dead []bool
	for value, line := range text.Commands() {
		dead = append(dead, s.deadEnd(value, line))
	}
	if !slices.Contains(dead, true) {
		return text, false
	}
	var live []string
	marked := text.Mark(func(line string) string {
		isDead := dead[0]
		if dead = dead[1:]; isDead {
			return deadMark
		}
		live = append(live, line)
		return liveMark
	})
	for clause := range strings.SplitSeq(marked, "; ") {
		lines := live[:strings.Count(clause, liveMark)]
		if live = live[len(lines):]; strings.Contains(clause, deadMark) {
			continue
		}
		if rest.IsZero() {
			clause = strings.TrimPrefix(clause, "then ")
		} else {
			clause = "; " + clause
		}
		for i, words := range strings.Split(clause, liveMark) {
			if i > 0 {
				rest = command.Textf("%s%s", rest, printed(lines[i-1]))
			}
			rest = command.Textf("%s%s", rest, words)
		}
	}
	return rest, true
}

// printed is a command line that has its flags already.
type printed string

// With makes it a command of a [command.Text].
func (p printed) With(command.Flags) string { return string(p) }
func (p printed) String() string            { return string(p) }

// deadEnd reports whether a printed line is the command that runs, has a flag that its command lacks, or is internal.
// Only rerun.Same and rerun.Elsewhere may repeat the command: their hints name what to do first, or another machine.
func (s *Session) deadEnd(value fmt.Stringer, line string) bool {
	corrected, isRerun := value.(rerun.Line)
	if _, elsewhere := value.(rerun.Elsewhere); s.running == nil || elsewhere || isRerun && corrected.IsSame() {
		return false
	}
	c, words, known := parseLine(s.running.Root(), line)
	_, typed, _ := parseLine(s.running.Root(), SameAgain.With(s.HintFlags))
	if !c.HasParent() { // it is not a command at all, which a test of the source rules out
		return false
	}
	return !known || c.Hidden && !isRerun || c == s.running && slices.Equal(words, typed)
}

// parseLine returns the command of a printed line, and what decides its work: the arguments, and the flags in one order.
// known is false if the command lacks a flag.
func parseLine(root *cobra.Command, line string) (c *cobra.Command, words []string, known bool) {
	c, rest, _ := root.Find(quotedFields(strings.TrimPrefix(line, CommandName))) // the root takes what no command does
	var flags []string
	for i := 0; i < len(rest); i++ {
		if rest[i] == "--" {
			words = append(words, rest[i:]...)
			break
		}
		if !strings.HasPrefix(rest[i], "-") || rest[i] == "-" {
			words = append(words, rest[i])
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(rest[i], "-"), "=")
		f := c.Flag(name)
		if len(name) == 1 {
			f = cmp.Or(c.Flags().ShorthandLookup(name), c.InheritedFlags().ShorthandLookup(name))
		}
		if f == nil {
			return c, []string{line}, name == "help" || c.FParseErrWhitelist.UnknownFlags
		}
		if !hasValue && f.NoOptDefVal == "" && i+1 < len(rest) {
			i++
			value = rest[i]
		}
		if o, ok := f.Value.(*overrule); ok && !o.acceptsAll(value) {
			return c, []string{line}, false
		}
		if !slices.Contains([]string{"output", "color", "verbose"}, f.Name) || value == "patch" || rerun.PlaceholdersIn(value) != nil {
			flags = append(flags, "--"+f.Name+"="+value)
		}
	}
	slices.Sort(flags)
	return c, append(words, slices.Compact(flags)...), true
}

// quotedFields splits what [command.Join] has joined. The words keep their quotes.
func quotedFields(line string) []string { return quotedField.FindAllString(line, -1) }

var quotedField = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|\\.|[^\s'"\\])+`)

// Package rerun builds the command line that the user typed, corrected, for a hint.
//
// People paste such a line without reading it, so it must not contain a value that they didn't choose. A [Line] can
// add a switch, leave words out, and set a [Value]. No string converts to a Value: it is a [Placeholder], which the
// program refuses if it is pasted, or it comes [From] a variable. A line with another value than the user's never has
// --yes.
package rerun

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

const yes = "--yes"

// A Value is the value of a flag, or an argument.
type Value interface{ word() string }

type known string

func (k known) word() string { return string(k) }

// From returns a value that the user typed, that was derived from it, or that the program has observed. It takes a
// pointer because literals and constants have no address.
func From[T ~string | ~int | ~int64](variable *T) Value {
	v := reflect.ValueOf(*variable) // not fmt: a String method may write what no flag reads, such as a revision in hex
	if v.CanInt() {
		return known(strconv.FormatInt(v.Int(), 10))
	}
	return known(v.String())
}

// Each is [From] for each element.
func Each(variables []string) (values []Value) {
	for i := range variables {
		values = append(values, From(&variables[i]))
	}
	return values
}

// List returns one value of several, with commas between them.
func List(values ...Value) Value { return known(strings.Join(words(values), ",")) }

// Dash is the argument that ends this program's own arguments.
var Dash Value = known("--")

func words(values []Value) (all []string) {
	for _, v := range values {
		all = append(all, v.word())
	}
	return all
}

// A Line is the command line that the user typed, with changes. It can be a value of [command.Textf].
type Line struct {
	added     [][]string // each flag with its value
	without   []string
	arguments []Value // nil keeps the user's
	replaced  bool
}

// Same returns the line as it was typed.
func Same() Line { return Line{} }

// IsSame reports whether l is [Same], and so repeats the command on purpose.
func (l Line) IsSame() bool { return l.added == nil && l.without == nil && !l.replaced }

// Elsewhere is a command for another machine. Like [Same], it may repeat the command that ran.
type Elsewhere struct{ command.Command }

// Add is short for Same().Add.
func Add(name string) Line { return Same().Add(name) }

// Set is short for Same().Set.
func Set(flag string, value Value) Line { return Same().Set(flag, value) }

// Without is short for Same().Without.
func Without(words ...string) Line { return Same().Without(words...) }

// For is short for Same().For.
func For(arguments ...Value) Line { return Same().For(arguments...) }

// Add adds a switch: a flag without a value, such as --latest.
func (l Line) Add(name string) Line { return l.add(checked(name)) }

// Set adds a flag, or gives it another value.
func (l Line) Set(flag string, value Value) Line {
	l.replaced = true
	if flag == "--verbose" { // its value is optional, so it can't be the next word
		return l.add(flag + "=" + value.word())
	}
	return l.add(checked(flag), value.word())
}

// Wide asks for the long form of the output.
func (l Line) Wide() Line { return l.add("--output", "wide") }

// Without leaves flags and arguments out.
func (l Line) Without(words ...string) Line {
	l.without = slices.Concat(l.without, words)
	return l
}

// For replaces the arguments. They may contain [Dash].
func (l Line) For(arguments ...Value) Line {
	l.arguments, l.replaced = arguments, true
	return l
}

func (l Line) add(flag ...string) Line {
	l.added = append(slices.Clip(l.added), flag)
	return l
}

var flagName = regexp.MustCompile(`^--[a-z][a-z-]*$`)

// checked panics if name could bring a value along, as in --keep=5m.
func checked(name string) string {
	if !flagName.MatchString(name) {
		panic(fmt.Sprintf("rerun: %q is not the name of a flag", name))
	}
	return name
}

// With returns the line, quoted for a shell. If flags has no typed line, it returns only what to add.
func (l Line) With(flags command.Flags) string { return command.Join(l.Argv(flags)) }

// Argv returns the words of that line.
func (l Line) Argv(flags command.Flags) []string {
	typed := flags.Typed
	if l.arguments != nil {
		typed.Arguments = words(l.arguments)
	}
	arguments := slices.DeleteFunc(slices.Clone(typed.Arguments), func(word string) bool { return slices.Contains(l.without, word) })
	otherValues := l.replaced || len(arguments) < len(typed.Arguments)
	var kept [][]string
	for _, flag := range typed.Flags {
		switch name := nameOf(flag, typed); {
		case slices.Contains(l.without, name):
			otherValues = otherValues || len(flag) > 1 && !isCheck(flag, typed) // its default takes the place of the user's value
		case !slices.ContainsFunc(l.added, func(added []string) bool { return nameOf(added, typed) == name }):
			kept = append(kept, flag)
		}
	}
	kept = slices.DeleteFunc(append(kept, l.added...), func(flag []string) bool { return otherValues && nameOf(flag, typed) == yes })
	if len(typed.Command) == 0 {
		return slices.Concat(kept...)
	}
	var rest []string // our flags must not come after "--"
	if i := slices.Index(arguments, "--"); i >= 0 {
		arguments, rest = arguments[:i], arguments[i:]
	}
	return command.Command{Args: slices.Concat(typed.Command, arguments, slices.Concat(kept...), rest)}.Argv(flags)
}

// String returns the corrections alone, because only With knows what the user typed.
func (l Line) String() string { return l.With(command.Flags{}) }

func isCheck(flag []string, typed command.Line) bool {
	return flag[0] == overrule && slices.Contains(typed.Checks, flag[1])
}

// nameOf returns the name under which a flag is replaced or left out.
func nameOf(flag []string, typed command.Line) string {
	if isCheck(flag, typed) {
		return Check(flag[1]).Flag()
	}
	name, _, _ := strings.Cut(flag[0], "=")
	return name
}

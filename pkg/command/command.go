// Package command represents command lines of this program as values.
//
// Errors and hints often name the command to run next. The package that writes the message knows
// the command, but not the flags with which the user selected the cluster and the archive. So a
// [Text] keeps its commands apart from its words, and pkg/cmd/cli adds the flags before it prints it.
package command

import (
	"fmt"
	"iter"
	"slices"
)

// A Command is a command line of this program.
type Command struct {
	Args  []string // after "kubectl etcd"
	Needs Needs
}

// Needs says what a command has to be able to reach. Cluster|Archive means both.
type Needs int

// What a command may need.
const (
	Nothing Needs = 0
	Cluster Needs = 1 << (iota - 1)
	Archive
	// Kubernetes is Cluster for a command that can't connect to etcd directly, or from a node.
	Kubernetes
	// FoundArchive is Archive for a command that finds the agent's archive by itself, if the user has named none.
	FoundArchive
)

// New returns a command, for example New(Cluster, "member", "remove", name).
func New(needs Needs, args ...string) Command { return Command{Args: args, Needs: needs} }

// A Line is the command line that the user typed.
type Line struct {
	Command   []string   // such as "member", "add"
	Arguments []string   // with "--"
	Flags     [][]string // each with its value
	Checks    []string   // the names in --overrule that are flags of their own, and don't replace each other
}

// Flags select the cluster and the archive that the user works with. Typed is for hints that correct it.
type Flags struct {
	Cluster, Archive []string
	Typed            Line
	// Trim, unless it is nil, removes from a whole command line those of these flags that its command doesn't use.
	Trim func(argv []string) []string
}

// With returns the command line with the flags that c needs, quoted for a shell.
func (c Command) With(flags Flags) string { return Join(c.Argv(flags)) }

// Argv returns the words of that line.
func (c Command) Argv(flags Flags) []string {
	argv := append([]string{"kubectl", "etcd"}, c.Args...)
	if c.Needs&Cluster != 0 {
		argv = append(argv, flags.Cluster...)
	}
	if c.Needs&Kubernetes != 0 {
		argv = append(argv, throughKubernetes(flags.Cluster)...)
	}
	if c.Needs&Archive != 0 {
		argv = append(argv, flags.Archive...)
	}
	if c.Needs&FoundArchive != 0 {
		argv = append(argv, toFindArchive(flags)...)
	}
	if flags.Trim != nil {
		argv = flags.Trim(argv)
	}
	return argv
}

// toFindArchive replaces the placeholder for the archive with the flags that lead to the agent, if the kubeconfig is
// what has led to etcd.
func toFindArchive(flags Flags) []string {
	rest := flags.Archive
	if len(rest) < 2 || rest[0] != "--archive" || rest[1] != "LOCATION" || slices.Contains(flags.Cluster, "--endpoints") || slices.Contains(flags.Cluster, "--on-node") {
		return rest
	}
	return slices.Concat(rest[2:], only(flags.Cluster, "--kubeconfig", "--context", "--cluster", "--server"))
}

// throughKubernetes returns those of a cluster's flags that lead to it through the API server.
func throughKubernetes(flags []string) []string {
	return only(flags, "--kubeconfig", "--context", "--cluster", "--server", "--namespace", "--etcd", "--program", "--helper-image")
}

// only returns the flags with some names and those of the login, and their values.
func only(flags []string, names ...string) (kept []string) {
	for i := 0; i+1 < len(flags); i++ {
		if slices.Contains(names, flags[i]) || slices.Contains(LoginFlags(), flags[i]) {
			kept = append(kept, flags[i], flags[i+1])
			i++
		}
	}
	return kept
}

func (c Command) String() string { return c.With(Flags{}) }

// A Runnable is a Command, or a corrected command line.
type Runnable interface {
	fmt.Stringer
	Argv(Flags) []string
}

// Text is a message, or a part of one, that may contain commands. If it has several steps, "; " separates them.
type Text struct {
	format string
	values []any
	flags  Flags
}

// Textf is like [fmt.Sprintf], but keeps each [Command] among values, so that [Text.With] can add
// flags to it later.
func Textf(format string, values ...any) Text { return Text{format: format, values: values} }

// With returns t with flags for its commands.
func (t Text) With(flags Flags) Text {
	if !t.IsZero() {
		t.flags = flags
	}
	return t
}

// String returns the text as the user reads it.
func (t Text) String() string { return t.Mark(func(line string) string { return line }) }

// Mark is like String, but passes each command line through mark, for example to put it in quotation marks.
func (t Text) Mark(mark func(line string) string) string {
	return t.mark(func(_ fmt.Stringer, line string) string { return mark(line) })
}

func (t Text) mark(mark func(value fmt.Stringer, line string) string) string {
	values := slices.Clone(t.values)
	for i, value := range values {
		switch value := value.(type) {
		case Runnable:
			values[i] = mark(value, Join(value.Argv(t.flags)))
		case Text:
			values[i] = t.nested(value).mark(mark)
		}
	}
	return fmt.Sprintf(t.format, values...)
}

// nested returns a text inside t with the flags of t, unless it has its own.
func (t Text) nested(inner Text) Text {
	if inner.flags.Cluster == nil && inner.flags.Archive == nil {
		return inner.With(t.flags)
	}
	return inner
}

// Commands returns each command in t with its line, in the order in which [Text.Mark] passes them.
func (t Text) Commands() iter.Seq2[fmt.Stringer, string] {
	return func(yield func(fmt.Stringer, string) bool) {
		more := true
		t.mark(func(value fmt.Stringer, line string) string {
			more = more && yield(value, line)
			return line
		})
	}
}

// MarshalText implements [encoding.TextMarshaler], so that a Text is a string in JSON.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText reads what MarshalText wrote. The commands are then plain words, and With no longer
// changes them.
func (t *Text) UnmarshalText(text []byte) error {
	*t = Textf("%s", string(text))
	return nil
}

// IsZero reports whether t is empty. The JSON option omitzero uses it.
func (t Text) IsZero() bool { return t.format == "" }

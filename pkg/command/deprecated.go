package command

import (
	"slices"
	"strings"
)

// Again returns the command line that the user typed, with these flags added, or with a new value.
//
// Deprecated: It accepts values that the user didn't choose. Use [New] with the words of a [Line].
func Again(flags ...string) Command { return Command{Args: flags, again: true} }

// Without leaves flags and arguments out of the line that the user typed.
//
// Deprecated: It accepts values that the user didn't choose. Use [New] with the words of a [Line].
func (c Command) Without(words ...string) Command {
	c.without = words
	return c
}

// For replaces the arguments of the line that the user typed. They may contain "--".
//
// Deprecated: It accepts values that the user didn't choose. Use [New] with the words of a [Line].
func (c Command) For(arguments ...string) Command {
	c.arguments = arguments
	return c
}

// change returns the words of a line with the changes of c. Without a line, these are only the flags to add.
func (c Command) change(line Line) []string {
	if len(line.Command) == 0 {
		return c.Args
	}
	if c.arguments != nil {
		line.Arguments = c.arguments
	}
	arguments := slices.DeleteFunc(slices.Clone(line.Arguments), func(word string) bool { return slices.Contains(c.without, word) })
	var rest []string // our flags must not come after "--"
	if i := slices.Index(arguments, "--"); i >= 0 {
		arguments, rest = arguments[:i], arguments[i:]
	}
	argv := slices.Concat([]string{"kubectl", "etcd"}, line.Command, arguments)
	for _, flag := range line.Flags {
		name, _, _ := strings.Cut(flag[0], "=")
		if !slices.Contains(c.without, name) && !slices.Contains(c.Args, name) {
			argv = append(argv, flag...)
		}
	}
	return slices.Concat(argv, c.Args, rest)
}

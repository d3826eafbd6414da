package command

import (
	"regexp"
	"slices"
	"strings"
)

// This part of the package reads and edits the flags in another program's command line: etcd's, the API server's or that of k3s.
//
// A flag has one or two dashes, and is written as "--name=value", "--name value" or just "--name". Other words are
// ignored, and so is everything after "--", unless a wrapper such as tini names its program there.

// ProgramFlag is one use of a flag. Its name has no dashes. A flag without a value has "true".
type ProgramFlag struct {
	Name, Value string

	from, to int // its words
}

// ProgramFlags are the flags of a command line, in their order.
type ProgramFlags []ProgramFlag

var (
	flagName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]*$`)
	negative = regexp.MustCompile(`^-[0-9]`)
)

// ParseFlags returns the flags among words.
func ParseFlags(words []string) (flags ProgramFlags) {
	for _, f := range SplitArgs(words) {
		if f.Name != "" {
			flags = append(flags, f)
		} else if f.Value == "--" && f.to < len(words) && strings.HasPrefix(words[f.to], "-") {
			break
		}
	}
	return flags
}

// SplitArgs is like [ParseFlags], but ignores nothing. A word that belongs to no flag is a value without a name.
func SplitArgs(words []string) (flags ProgramFlags) {
	for i := 0; i < len(words); i++ {
		name, value, joined := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(words[i], "-"), "-"), "=")
		switch {
		case !strings.HasPrefix(words[i], "-") || !flagName.MatchString(name):
			flags = append(flags, ProgramFlag{"", words[i], i, i + 1})
		case joined:
			flags = append(flags, ProgramFlag{name, value, i, i + 1})
		case i+1 < len(words) && (!strings.HasPrefix(words[i+1], "-") || negative.MatchString(words[i+1])):
			flags = append(flags, ProgramFlag{name, words[i+1], i, i + 2})
			i++
		default:
			flags = append(flags, ProgramFlag{name, "true", i, i + 1})
		}
	}
	return flags
}

// Word returns f as one word.
func (f ProgramFlag) Word() string {
	if f.Name == "" {
		return f.Value
	}
	return "--" + f.Name + "=" + f.Value
}

// Passed returns the flags in the values of a flag such as k3s's --etcd-arg, where the dashes are optional.
func Passed(values []string) ProgramFlags {
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = "-" + strings.TrimLeft(value, "-")
	}
	return ParseFlags(words)
}

// JoinPassed joins each flag such as --etcd-arg with its value, which may begin with dashes. In a node's annotation,
// k3s splits each word that does so at its first "=".
func JoinPassed(words []string) (joined []string) {
	for i := 0; i < len(words); i++ {
		word := words[i]
		if strings.HasPrefix(word, "-") && strings.HasSuffix(word, "-arg") && i+1 < len(words) {
			i++
			word += "=" + words[i]
			if !strings.Contains(words[i], "=") && i+1 < len(words) && !strings.HasPrefix(words[i+1], "--") {
				i++
				word += "=" + words[i]
			}
		}
		joined = append(joined, word)
	}
	return joined
}

// Map returns the last value of each flag.
func (f ProgramFlags) Map() map[string]string {
	values := map[string]string{}
	for _, flag := range f {
		values[flag.Name] = flag.Value
	}
	return values
}

// Value returns the last value of a flag, or "".
func (f ProgramFlags) Value(name string) string { return f.Map()[name] }

// List returns the items of a flag such as --etcd-servers, which takes a list with commas and may be repeated.
func (f ProgramFlags) List(name string) (items []string) {
	for _, flag := range f {
		if flag.Name == name && flag.Value != "" {
			items = append(items, strings.Split(flag.Value, ",")...)
		}
	}
	return items
}

// ReplaceFlags puts with in the place of each use of a flag, and returns the words that it has removed.
func ReplaceFlags(words *[]string, name string, with ...string) (removed []string) {
	for _, flag := range slices.Backward(ParseFlags(*words)) {
		if flag.Name == name {
			removed = slices.Concat((*words)[flag.from:flag.to], removed)
			*words = slices.Replace(slices.Clone(*words), flag.from, flag.to, with...)
		}
	}
	return removed
}

// EditFlags changes each value of a flag, also inside a word that is a script. An empty result removes the flag.
func EditFlags(words []string, name string, edit func(string) string) (edited []string) {
	inWord := regexp.MustCompile(`(^|\s)(--?` + regexp.QuoteMeta(name) + `(?:=|[ \t]+)["']?)([^\s"']+)(["']?)`)
	change := func(found string) string {
		groups := inWord.FindStringSubmatch(found)
		if value := edit(groups[3]); value != "" {
			return groups[1] + groups[2] + value + groups[4]
		}
		return ""
	}
	for _, f := range SplitArgs(words) {
		own := words[f.from:f.to]
		if f.Name == name {
			own = []string{strings.Join(own, "=")}
		}
		for _, word := range own {
			if changed := inWord.ReplaceAllStringFunc(word, change); changed != "" || word == "" {
				edited = append(edited, changed)
			}
		}
	}
	return edited
}

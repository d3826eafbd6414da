package discover

import (
	"regexp"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

// split splits a value at blanks, and removes quotes and backslashes (systemd.syntax(7), "Quoting").
func split(text string) (words []string) {
	var (
		word           strings.Builder
		quote          rune
		begun, escaped bool
	)
	for _, r := range text + " " {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\':
			begun, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			begun, quote = true, r
		case quote != 0 || !strings.ContainsRune(" \t\n", r):
			word.WriteRune(r)
			begun = true
		case begun:
			words, begun = append(words, word.String()), false
			word.Reset()
		}
	}
	return words
}

var (
	wholeWord = regexp.MustCompile(`^\$\w+$`)
	inWord    = regexp.MustCompile(`\$\$|\$\{\w+\}`)
)

// expand replaces $NAME by the words of its value, and ${NAME} by its exact value (systemd.service(5), "Command lines").
func expand(words []string, env map[string]string) (argv []string) {
	for _, word := range words {
		if wholeWord.MatchString(word) {
			argv = append(argv, split(env[word[1:]])...)
			continue
		}
		argv = append(argv, inWord.ReplaceAllStringFunc(word, func(reference string) string {
			if reference == "$$" {
				return "$"
			}
			return env[strings.Trim(reference, "${}")]
		}))
	}
	return argv
}

// systemdAssignment matches a variable of an environment file. A value in quotes may have several lines.
var systemdAssignment = regexp.MustCompile(`(?m)^[ \t]*(\w+)[ \t]*=[ \t]*("(?:[^"\\]|\\(?s:.))*"|'[^']*'|(?:\\\n|.)*)`)

var escapes = strings.NewReplacer("\\\n", "", `\"`, `"`, `\\`, `\`, `\$`, `$`)

// unitVariables returns the variables in the text of an environment file (systemd.exec(5), "EnvironmentFile=").
func unitVariables(text []byte) map[string]string {
	env := map[string]string{}
	for _, match := range systemdAssignment.FindAllStringSubmatch(string(text), -1) {
		value := strings.TrimSpace(match[2])
		switch {
		case strings.HasPrefix(value, "'"):
			value = string(input.Unquote([]byte(value)))
		case strings.HasPrefix(value, `"`):
			value = escapes.Replace(strings.TrimSuffix(value[1:], `"`))
		default:
			value = escapes.Replace(value)
		}
		env[match[1]] = value
	}
	return env
}

// WithVariable returns the text of an environment file in which a variable has a value that needs no quotes.
func WithVariable(text, name, value string) string {
	if _, set := unitVariables([]byte(text))[name]; !set {
		return strings.TrimSuffix(text, "\n") + "\n" + name + "=" + value + "\n"
	}
	return systemdAssignment.ReplaceAllStringFunc(text, func(old string) string {
		if systemdAssignment.FindStringSubmatch(old)[1] != name {
			return old
		}
		return name + "=" + value
	})
}

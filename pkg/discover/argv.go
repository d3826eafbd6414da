package discover

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// invocation is how a container starts a program.
type invocation struct {
	args   []string          // the program's arguments, without its name
	script bool              // a shell script starts the program
	env    map[string]string // variables that the script sets
}

// option is a command-line flag. Its name has no dashes. A flag without a value has "true".
type option struct{ name, value string }

// wrappers are programs that start another program, which follows their own options.
var wrappers = []string{
	"exec", "nice", "ionice", "chrt", "taskset", "numactl", "env", "nohup", "setsid", "time", "timeout",
	"sudo", "tini", "dumb-init", "catatonit", "go-runner", "stdbuf",
}

// shells are programs that run the script after -c.
var shells = []string{"sh", "bash", "ash", "dash"}

var (
	assignment = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*=`)
	number     = regexp.MustCompile(`^[0-9][0-9,.:-]*[smh]?$`)
)

// EtcdFlags returns the flags in the command line of an etcd server, by name without dashes. It returns nil
// if argv starts another program.
func EtcdFlags(argv []string) map[string]string {
	run, ok := findInvocation(argv, "etcd")
	if !ok {
		return nil
	}
	flags := map[string]string{}
	for _, f := range parseFlags(run.args) {
		flags[f.name] = f.value
	}
	return flags
}

// findInvocation reports whether argv starts program: directly, through a wrapper such as nice, or
// with a shell script.
func findInvocation(argv []string, program string) (invocation, bool) {
	at := commandIndex(argv)
	if at < 0 {
		return invocation{}, false
	}
	switch name := path.Base(argv[at]); {
	case name == program:
		return invocation{args: argv[at+1:]}, true
	case slices.Contains(shells, name):
		return findInScript(scriptOf(argv[at+1:]), program)
	}
	return invocation{}, false
}

// commandIndex returns the index of the program that words start, or -1.
func commandIndex(words []string) int {
	for i := 0; i < len(words); i++ {
		switch word := words[i]; {
		case assignment.MatchString(word):
		case slices.Contains(wrappers, path.Base(word)):
			for i+1 < len(words) && isWrapperOption(words[i+1]) {
				i++
			}
		default:
			return i
		}
	}
	return -1
}

func isWrapperOption(word string) bool {
	return strings.HasPrefix(word, "-") || number.MatchString(word)
}

// scriptOf returns the script in the arguments of a shell, for example in "-euo pipefail -c SCRIPT".
func scriptOf(args []string) string {
	for i, arg := range args {
		isOption := strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--")
		if isOption && strings.Contains(arg, "c") && i+1 < len(args) {
			return args[i+1]
		}
	}
	return ""
}

// findInScript looks for program in a shell script. If several commands start it, it returns the last
// one, because the others are usually checks.
func findInScript(script, program string) (invocation, bool) {
	found, ok := invocation{script: true, env: map[string]string{}}, false
	for _, words := range splitScript(script) {
		recordAssignments(words, found.env)
		if at := commandIndex(words); at >= 0 && path.Base(words[at]) == program {
			found.args, ok = words[at+1:], true
		}
	}
	return found, ok
}

// recordAssignments adds "A=b", "export A=b" and "A=b command" to env. It omits values that contain
// the output of a command, because we can't know that.
func recordAssignments(words []string, env map[string]string) {
	for _, word := range words {
		switch {
		case word == "export":
		case !assignment.MatchString(word):
			return
		default:
			name, value, _ := strings.Cut(word, "=")
			if !strings.Contains(value, "$(") && !strings.Contains(value, "`") {
				env[name] = value
			}
		}
	}
}

// parseFlags returns the flags among words.
func parseFlags(words []string) (flags []option) {
	for _, f := range command.ParseFlags(words) {
		flags = append(flags, option{f.Name, f.Value})
	}
	return flags
}

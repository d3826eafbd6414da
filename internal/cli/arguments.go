package cli

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/internal/past/source"
)

// timeAfterAt removes the minus from the time in "at -1h", because it would be parsed as a flag.
func timeAfterAt(args []string) []string {
	i := slices.Index(args, "at") + 1
	if i > 0 && i < len(args) && regexp.MustCompile(`^-\d`).MatchString(args[i]) {
		args = slices.Clone(args)
		args[i] = args[i][1:]
	}
	return args
}

// IsLocation reports whether an argument is an archive's URL, such as s3://bucket/etcd.
func IsLocation(arg string) bool { return source.IsAddress(arg) }

// IsFile reports whether an argument is a file, and not an etcd's name: main, events, NAMESPACE/NAME.
func IsFile(arg string) bool {
	return arg == "-" || strings.HasPrefix(arg, "/") || strings.HasPrefix(arg, ".") || strings.HasPrefix(arg, "~") || filepath.Ext(arg) != ""
}

// TakePlace moves the argument that is a file or an archive's URL into its option.
func TakePlace(args []string, file, location *string) (rest []string, err error) {
	for _, arg := range args {
		option, flag := file, "-f"
		switch {
		case IsLocation(arg):
			option, flag = location, "--archive"
		case !IsFile(arg):
			rest = append(rest, arg)
			continue
		}
		if *option != "" {
			return nil, AgainWithout(Usagef("both %s and %s are given: leave out one (%s)", *option, arg, flag), arg)
		}
		*option = arg
	}
	if len(rest) > 1 {
		return nil, AgainWithout(Usagef("leave out %q: only one etcd cluster can be named", rest[1]), rest[1])
	}
	return rest, nil
}

package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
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

// countError matches cobra's errors about the number of arguments. The number is the limit that was passed.
var countError = regexp.MustCompile(`^(?:accepts|requires) .*?(\d+) arg\(s\)`)

// sayCount puts such an error into plain words, and names the argument. Other errors stay as they are.
func sayCount(err error, args []string) error {
	match := countError.FindStringSubmatch(err.Error())
	if match == nil {
		return err
	}
	if most, _ := strconv.Atoi(match[1]); len(args) > most {
		return fmt.Errorf("too many arguments, from %q on", WithoutPassword(args[most]))
	}
	return errors.New("an argument is missing")
}

// IsLocation reports whether an argument is an archive's URL, such as s3://bucket/etcd.
func IsLocation(arg string) bool { return source.IsAddress(arg) }

// IsFile reports whether an argument is a file, and not an etcd's name: main, events, NAMESPACE/NAME.
func IsFile(arg string) bool {
	return arg == "-" || strings.HasPrefix(arg, "/") || strings.HasPrefix(arg, ".") || strings.HasPrefix(arg, "~") ||
		strings.HasSuffix(arg, "/") || filepath.Ext(arg) != ""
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

// argumentIsFlag is the annotation of a command whose argument stands for a flag. Corrected commands show that flag.
const argumentIsFlag = "kubectl-etcd/argument-is-flag"

// TakeArgumentAs lets a command take a file or an archive as its argument, in place of the flag that flagFor returns.
func TakeArgumentAs(c *cobra.Command, flagFor func(arg string) string) {
	c.Annotations = map[string]string{argumentIsFlag: "true"}
	c.Args = cobra.MatchAll(cobra.MaximumNArgs(1), func(c *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		flag := flagFor(args[0])
		switch {
		case !IsFile(args[0]) && source.KindOf(args[0]) == source.KindUnknown:
			return fmt.Errorf("%q is not a file, a folder or a URL", args[0])
		case c.Flags().Changed(flag):
			return fmt.Errorf("both %s and --%s are given: leave out one", WithoutPassword(args[0]), flag)
		}
		return c.Flags().Set(flag, args[0])
	})
}

// TakeArchive lets a command take the value of --archive as its argument.
func TakeArchive(c *cobra.Command) {
	c.Use += " [LOCATION]"
	TakeArgumentAs(c, func(string) string { return "archive" })
}

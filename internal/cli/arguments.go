package cli

import (
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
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

// ParseShare reads "90%" or "0.9".
func ParseShare(text string) (float64, error) {
	number, percent := strings.CutSuffix(text, "%")
	share, err := strconv.ParseFloat(number, 64)
	if percent {
		share /= 100
	}
	if err != nil || !(share > 0 && share <= 1) {
		return 0, fmt.Errorf("%q is not a share such as 90%%", text)
	}
	return share, nil
}

// ParseBytes reads "1GiB", "500MB", "4096".
func ParseBytes(text string) (int64, error) {
	number := strings.TrimRight(strings.TrimSuffix(strings.TrimSpace(text), "B"), "KMGTikmgt")
	unit := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), number))
	factor, ok := map[string]float64{
		"": 1, "B": 1, "K": 1e3, "KB": 1e3, "M": 1e6, "MB": 1e6, "G": 1e9, "GB": 1e9, "T": 1e12, "TB": 1e12,
		"Ki": 1 << 10, "KiB": 1 << 10, "Mi": 1 << 20, "MiB": 1 << 20, "Gi": 1 << 30, "GiB": 1 << 30, "Ti": 1 << 40, "TiB": 1 << 40,
	}[unit]
	value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if err != nil || !ok || !(value >= 0 && value*factor < math.MaxInt64) {
		return 0, fmt.Errorf("%q is not a size such as 1GiB", text)
	}
	return int64(value * factor), nil
}

// IsLocation reports whether an argument is an archive's URL, such as s3://bucket/etcd.
func IsLocation(arg string) bool { return strings.Contains(arg, "://") }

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

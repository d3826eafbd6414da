// Package wording reads the product's source for messages that could say "1 keys", "0s" or a row of zeros.
package wording

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// counted matches a number before a word that ends in s, and the word before the number.
	counted = regexp.MustCompile(`(\w* ?|3\.)(?:%d|%\.0f|(?:Itoa|Sprint)\([^"]*\) ?\+ ?") ((?:more |other |deleted |raft |%s (?:read )?)?[A-Za-z]+[^\Wsuia]s)\b`)
	// noCounts precede a number that is a name, a limit, or the whole of a fraction.
	noCounts = []string{"revision", "page", "element", "port", "3.", "than", "over", "of"}
	rounded  = regexp.MustCompile(`\.Round\([^)]*time\.`)
	tally    = regexp.MustCompile(`(%d [a-z]+(ed| back)\b[^%"]*){3}`)
)

// neverOne are parts of messages whose number can't be 1, or only with a limit that the user has lowered.
var neverOne = []string{
	"there are %d", "are no safer than", "members are named", "members are called", "members claim", "entries behind or more",
	"raft entries behind", "voters have no quorum", "answers, want one", "members survive", "probes are not between",
	"encrypted with %d keys", "%d voters: ", "belong to %d clusters", "%d raft terms", "has all %d members", "members hold the same",
	"bases of the last hour", "%d timelines", "in about %d minutes", "agents: choose one", "changes ago, and more than",
	"names a cluster", "proposals or more", "events wait to be sent", "times a minute", "revisions a second", "not finished in %.0f hours",
}

// longEnough are parts of lines whose time is known to be longer than the unit that it is rounded to.
var longEnough = []string{
	" d.Round(", "(d.Round(", // the formatters choose the unit by the time
	"no answer after", "the lock ends in", "in the future", "s old", "still taking", "two minor versions", "leader change",
	"errSilent", "float64(m.total) / rate", "no data for", "has done nothing for", "clock differs", "float64(usual)",
}

// formats are the sources whose errors give the numbers of a damaged file, for its format's reference.
var formats = regexp.MustCompile(`^(pkg/segment/|pkg/snapshot/boltfile|pkg/restore/(trim|build)\.go|pkg/segment/index|pkg/discover/staticpod)`)

// fault returns what is wrong with a line of source, or "".
func fault(line string) string {
	has := func(part string) bool { return strings.Contains(line, part) }
	if !slices.ContainsFunc([]string{"%d", "%.0f", "Itoa(", "Sprint(", ".Round("}, has) { // that is much faster than the patterns
		return ""
	}
	for _, m := range counted.FindAllStringSubmatch(line, -1) {
		if before := strings.TrimSpace(m[1]); !slices.Contains(noCounts, before) && !strings.HasSuffix(before, "_") && m[2] != "bytes" &&
			!slices.ContainsFunc(neverOne, has) {
			return `it may say "1 ` + m[2] + `": use etcd.Count, or add it to neverOne`
		}
	}
	switch {
	case rounded.MatchString(line) && !has("max(") && !slices.ContainsFunc(longEnough, has):
		return `it may say "0s": write max(d.Round(unit), unit), or add it to longEnough`
	case tally.MatchString(line):
		return "it may be a row of zeros: leave out the counts that are 0"
	}
	return ""
}

func TestFault(t *testing.T) {
	for line, bad := range map[string]bool{
		`"revision %d, %d keys"`:                         true,
		`"and %d more objects"`:                          true,
		`"%.0f %s read indexes"`:                         true,
		`strconv.Itoa(n) + " members"`:                   true,
		`"took %s", elapsed.Round(time.Second)`:          true,
		`"%d removed, %d changed back, %d brought back"`: true,
		`"revision %d follows, on %d of %d members"`:     false,
		`max(age.Round(time.Second), time.Second)`:       false,
	} {
		if got := fault(line); (got != "") != bad {
			t.Errorf("%s: %q", line, got)
		}
	}
}

func TestNumbersInMessages(t *testing.T) {
	root := os.DirFS("../..")
	err := fs.WalkDir(root, "pkg", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "test/") || formats.MatchString(path) {
			return err
		}
		source, err := fs.ReadFile(root, path)
		for i, line := range strings.Split(string(source), "\n") {
			if why := fault(line); why != "" {
				t.Errorf("%s:%d: %s\n%s", path, i+1, why, strings.TrimSpace(line))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

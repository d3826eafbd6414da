package sweep

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
)

// doubt matches the words with which the program says that it could not find something out, or passes on why.
var doubt = regexp.MustCompile(`(?i)` + strings.Join([]string{
	cause, `permission denied|forbidden|access denied|right .*is missing|may not be read|unable to handle|\bEOF\b`,
	`deadline exceeded|in time|timed out|Gateway Timeout|no answer|(does not|doesn't|did not) answer`,
	`not known|unknown|not measured|not checked|not compared|(can't|could not) (be )?(read|ask|check|list|reach|use|run)`,
	`too few members can be reached|no member (could|reported)|no voter answers|was not asked|answers [45]0\d`,
	`in the time allotted|Timeout exceeded|too slow|stalled`,
}, "|"))

// emptiness matches what may be said of an answer or a file without content.
var emptiness = regexp.MustCompile(`(?i)empty|damaged|0-length|unexpected end|ended early`)

var numbers = regexp.MustCompile(`[\w.]*\d[\w.µ]*|\s+`)

// admits reports whether a run says something about its failure that the undisturbed run doesn't say.
func admits(usual, got outcome, f failure) bool {
	known := numbers.ReplaceAllString(usual.output, "")
	for line := range strings.Lines(got.output) {
		says := doubt.MatchString(line) || f.fault == empty && emptiness.MatchString(line) ||
			f.name == `etcd Range "health"` && strings.Contains(line, "quorum") || // that read is the test for it
			filepath.Ext(f.file) == ".service" && strings.Contains(line, "no unit "+filepath.Base(f.file)) || // only systemd reads it
			f.file != "" && strings.Contains(filepath.ToSlash(line), f.file)
		if says && !strings.Contains(known, numbers.ReplaceAllString(line, "")) {
			return true
		}
	}
	return false
}

// isTrue reports whether a run has the scenario's result.
func (s Scenario) isTrue(got outcome) bool {
	return got.code == s.Code && regexp.MustCompile("(?s)"+s.Shows).MatchString(got.output)
}

func (s Scenario) excuses(f failure) bool {
	return s.Despite != "" && regexp.MustCompile(s.Despite).MatchString(f.String())
}

// brokenRule returns which rule a disturbed run breaks, or "".
func (s Scenario) brokenRule(usual, got outcome, f failure) string {
	more := slices.DeleteFunc(slices.Clone(got.changes), func(name string) bool { return slices.Contains(usual.changes, name) })
	switch {
	case got.hangs:
		return "it doesn't end"
	case s.excuses(f) && admits(usual, got, f):
		return ""
	case len(more) > 0:
		return "it changes what it otherwise leaves alone: " + strings.Join(more, ", ")
	case s.Guard && got.code == cli.ExitOK:
		return "the guard lets it pass"
	case got.code == cli.ExitDamaged && s.Code != cli.ExitDamaged && f.fault != empty:
		return "it reports damage, and there is none"
	case s.isTrue(got) && (got.code != cli.ExitOK || len(got.changes) == len(usual.changes)), admits(usual, got, f):
		return ""
	case got.code == cli.ExitOK:
		return "it has another result, and doesn't say what it could not check or do"
	}
	return "it fails, and doesn't name the true cause"
}

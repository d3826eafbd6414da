// Package warnings goes through every warning in the product's source, and asks whether the command may still exit with 0.
package warnings

import (
	"cmp"
	"flag"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kubectl-etcd/kubectl-etcd/test/needs"
)

// list has a line for each warning: its reason, a tab, its package and its text.
const list = "testdata/warnings.txt"

var update = flag.Bool("update", false, "write the list again, with ? as the reason of each new warning")

// reasons say why the result is still all that was asked for. A warning that none fits is a shortfall, or a refusal.
var reasons = map[string]string{
	"cost":      "the plan says what the operation costs or risks, before it asks",
	"chosen":    "the user has asked for just this, with a flag or by naming the source",
	"state":     "it is about the cluster, the backup or the machine, and not about this command's result",
	"detour":    "the same result is reached in another way, or without a side check that the result doesn't claim",
	"next":      "it names a step that is not this command's",
	"leftover":  "something temporary stays behind, without a secret in it",
	"endless":   "a command that runs until it is stopped tries again, and reports its state to status and in metrics",
	"postponed": "a later run does it, and nothing is lost until then",
	"verdict":   "the command's result and exit code say the same by themselves",
	"relayed":   "it shows warnings that are listed where they are made",
}

// check returns what is wrong with the warnings of the source, given the reason for each key.
func check(all []found, listed map[string]string) (faults []string) {
	stale := maps.Clone(listed)
	for _, w := range all {
		delete(stale, w.key())
		reason, at := listed[w.key()], w.position.String()+": "
		switch {
		case w.form == untyped:
			faults = append(faults, at+"give this a type of pkg/warning: "+w.text)
		case w.form == shortfall && reason != "shortfall":
			faults = append(faults, at+"list this as a shortfall: "+w.text)
		case w.form != shortfall && reasons[reason] == "":
			faults = append(faults, at+"is the result still all that was asked for? List the reason, or else refuse or use Shortfall: "+w.text)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(stale)) {
		faults = append(faults, "the source no longer has "+key)
	}
	return faults
}

func TestEveryWarningHasATypeAndAReason(t *testing.T) {
	needs.Time(t, "it parses the whole source")
	all, err := findAll(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		writeList(t, all, readList(t))
	}
	faults := check(all, readList(t))
	if len(faults) > 0 {
		t.Errorf("%s\n-update adds new warnings to %s; warnings_test.go has the reasons", strings.Join(faults, "\n"), list)
	}
}

func readList(t *testing.T) map[string]string {
	t.Helper()
	data, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string]string{}
	for line := range strings.Lines(string(data)) {
		reason, key, _ := strings.Cut(strings.TrimRight(line, "\r\n"), "\t")
		listed[key] = reason
	}
	return listed
}

func writeList(t *testing.T, all []found, listed map[string]string) {
	t.Helper()
	var lines []string
	for _, w := range all {
		reason := cmp.Or(listed[w.key()], "?")
		if w.form == shortfall {
			reason = "shortfall"
		}
		lines = append(lines, reason+"\t"+w.key()+"\n")
	}
	if err := os.WriteFile(list, []byte(strings.Join(slices.Compact(lines), "")), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestCheck(t *testing.T) {
	listed := map[string]string{"pkg/a: it is slow": "detour", "pkg/a: a file is left out": "shortfall"}
	const known = `func f() { warning.Advisory("it is " + "slow"); warning.Shortfall("a file is left out") }; `
	for source, want := range map[string]string{
		known: "",
		known + `func g() { s.Noticef("warning: %v", err) }`:                             "give this a type",
		known + `type Plan struct { Warnings []string }`:                                 "give this a type",
		known + `func g() { s.Warn(warning.Advisory("keys are missing")) }`:              "List the reason",
		known + `func g() { s.Warn(warning.Advisory("%s", err)) }`:                       `List the reason, or else refuse or use Shortfall: "%s", err`,
		known + `func g() { s.Say(s.State("warning", render.Warn)) }`:                    "List the reason",
		known + `func w(format string) { warning.Advisory(format) }; var _ = p.w("new")`: "use Shortfall: new",
		strings.Replace(known, "Shortfall", "Advisory", 1):                               "use Shortfall: a file is left out",
		strings.Replace(known, "Advisory", "Shortfall", 1):                               "list this as a shortfall",
		`func f() { warning.Advisory("it is slow") }`:                                    "no longer has pkg/a: a file",
	} {
		all, err := findAll(fstest.MapFS{"pkg/a/a.go": {Data: []byte("package a; " + source)}})
		faults := strings.Join(check(all, listed), "\n")
		if err != nil || !strings.Contains(faults, want) || (want == "") != (faults == "") {
			t.Errorf("%s:\ngot %q, %v; want %q", source, faults, err, want)
		}
	}
}

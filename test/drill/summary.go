//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/test/drill/judge"
)

func (r result) headline() string {
	word := "FAIL"
	switch {
	case r.Passed && r.Score.Mark == judge.Missed:
		word = "miss"
	case r.Passed:
		word = "ok  "
	case r.Rule == 0:
		word = "????"
	}
	return fmt.Sprintf("%s %s (%.0fs, %.1fs of CPU)", word, r.choice, r.took.Seconds(), r.cpu.Seconds())
}

func (v verdict) outcome() string {
	switch {
	case v.Passed:
		return "no rule is broken"
	case v.Rule == 0:
		return "the set-up has failed: " + v.Cause
	}
	return fmt.Sprintf("rule %d: %s", v.Rule, v.Cause)
}

// scored returns a further line for a drill that has a score.
func (v verdict) scored() string {
	if v.Score.Mark == "" {
		return ""
	}
	return fmt.Sprintf("\n%s: expected %s; shown %s", v.Score.Mark, v.Score.Expected, v.Score.Shown)
}

// particulars are what differs between two drills that fail in the same way: flags with their values, lists of nodes,
// and numbers.
var particulars = regexp.MustCompile(` --(endpoints|cacert|cert|key|ssh|lost) [^ ;]+|node\d((,| and|, and) ?node\d)*|\b[0-9a-f]{12,}\b|\b\d[\d.:]*`)

// kind returns the same text for failures of the same kind.
func (v verdict) kind() string {
	v.Cause, _, _ = strings.Cut(v.Cause, "\n")
	v.Cause = particulars.ReplaceAllStringFunc(v.Cause, func(found string) string {
		if strings.HasPrefix(found, " --") {
			return " " + strings.Fields(found)[0] + " …"
		}
		return "…"
	})
	return v.outcome()
}

// summarize groups the failures by their kind, and reports whether all drills have passed.
func summarize(results []result) (text string, passed bool) {
	var (
		kinds            = map[string][]uint64{}
		failed, notSetUp int
		took, cpu        time.Duration
		out              strings.Builder
	)
	for _, r := range results {
		if took, cpu = took+r.took, cpu+r.cpu; r.Passed {
			continue
		}
		if kinds[r.kind()] = append(kinds[r.kind()], r.Seed); r.Rule == 0 {
			notSetUp++
		} else {
			failed++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		slices.Sort(kinds[kind])
		fmt.Fprintf(&out, "%s\n    seeds: %s\n", kind, strings.Trim(fmt.Sprint(kinds[kind]), "[]"))
	}
	judged, count := len(results)-notSetUp, float64(cmp.Or(len(results), 1))
	fmt.Fprintf(&out, "%d of %d drills have broken a rule (%.0f%%)", failed, judged, 100*float64(failed)/float64(cmp.Or(judged, 1)))
	if notSetUp > 0 {
		fmt.Fprintf(&out, "; %d more could not be set up", notSetUp)
	}
	fmt.Fprintf(&out, "\na drill took %.0fs on average, and %.1fs of CPU\n", took.Seconds()/count, cpu.Seconds()/count)
	scores, enough := summarizeScores(results)
	return out.String() + scores, len(results) > 0 && len(kinds) == 0 && enough
}

// goalPercent is the share of drills without suspects in which node and layer must be right.
const goalPercent = 90

// summarizeScores has a line for each look that was not right, and reports whether enough were.
func summarizeScores(results []result) (text string, enough bool) {
	var out strings.Builder
	marks := map[judge.Mark]int{}
	for _, r := range slices.SortedFunc(slices.Values(results), func(a, b result) int { return cmp.Compare(a.Seed, b.Seed) }) {
		marks[r.Score.Mark]++
		if r.Score.Mark == judge.Missed || r.Score.Mark == judge.NoEffect {
			fmt.Fprintf(&out, "%s: seed %d, %s, %s: expected %s; shown %s\n", r.Score.Mark, r.Seed, r.Trouble, r.Access, r.Score.Expected, r.Score.Shown)
		}
	}
	if marks[""] == len(results) {
		return "", true
	}
	right, counted := marks[judge.Right], marks[judge.Right]+marks[judge.Missed]
	fmt.Fprintf(&out, "node and layer right: %d of %d (the goal is %d%%)", right, counted, goalPercent)
	if apart := marks[judge.NoEffect]; apart > 0 {
		fmt.Fprintf(&out, "; %d more had no effect", apart)
	}
	return out.String() + "\n", 100*right >= goalPercent*counted
}

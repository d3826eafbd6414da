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
)

func (r result) headline() string {
	word := "FAIL"
	if r.Passed {
		word = "ok  "
	} else if r.Rule == 0 {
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
	return out.String(), len(results) > 0 && len(kinds) == 0
}

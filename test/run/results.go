package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"
)

// results collects the results of all packages, and what was skipped.
type results struct {
	out io.Writer

	mu      sync.Mutex
	lines   []*line
	skipped []skipped
	periods []period
}

// period is the time from the start of a step's first call to the end of its last.
type period struct {
	step       string
	from, till time.Time
}

// line is the last line of go test about a package: "ok" or "FAIL", its name and its duration.
type line struct {
	text   string
	failed bool
	causes []string // lines about its failed tests
	took   time.Duration
}

// skipped are the tests and steps that were skipped for one reason.
type skipped struct {
	why  string
	what []string
}

// output returns a reader for the output of one go test call. With progress, it shows each test as it ends.
func (r *results) output(step string, progress bool) *output {
	return &output{results: r, step: step, progress: progress, running: map[string][]event{}}
}

// timed notes when a call of a step ran.
func (r *results) timed(step string, from, till time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.periods, func(p period) bool { return p.step == step })
	if i < 0 {
		r.periods = append(r.periods, period{step, from, till})
		return
	}
	if from.Before(r.periods[i].from) {
		r.periods[i].from = from
	}
	r.periods[i].till = till
}

func (r *results) passed() bool {
	return !slices.ContainsFunc(r.lines, func(l *line) bool { return l.failed })
}

func (r *results) print(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, _ = io.WriteString(r.out, text)
}

func (r *results) add(l *line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, l)
}

// fail notes a failure that is not that of a package.
func (r *results) fail(step string, err error) {
	r.add(&line{text: fmt.Sprintf("FAIL\t%s: %v", step, err), failed: true})
}

func (r *results) skip(why, what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.skipped, func(s skipped) bool { return s.why == why })
	if i < 0 {
		i, r.skipped = len(r.skipped), append(r.skipped, skipped{why: why})
	}
	if !slices.Contains(r.skipped[i].what, what) {
		r.skipped[i].what = append(r.skipped[i].what, what)
	}
}

// mostNamed is the largest number of tests that are named for one reason.
const mostNamed = 12

// write prints the packages that passed, sorted by duration, then the time of each step, what was skipped, and then the failures.
func (r *results) write() {
	slices.SortStableFunc(r.lines, func(a, b *line) int { return cmp.Compare(a.took, b.took) })
	var passed, times, skips, failed strings.Builder
	for _, l := range r.lines {
		if l.failed {
			failed.WriteString(l.text + "\n" + strings.Join(l.causes, ""))
		} else {
			passed.WriteString(l.text + "\n")
		}
	}
	for _, p := range r.periods {
		fmt.Fprintf(&times, "step %s took %s\n", p.step, p.till.Sub(p.from).Round(time.Second))
	}
	for _, s := range slices.Backward(r.skipped) { // the cluster is skipped first, and matters most
		fmt.Fprintf(&skips, "skipped: %s\n", s.why)
		for _, what := range s.what[:min(len(s.what), mostNamed)] {
			fmt.Fprintf(&skips, "\t%s\n", what)
		}
		if more := len(s.what) - mostNamed; more > 0 {
			fmt.Fprintf(&skips, "\tand %d more\n", more)
		}
	}
	for _, part := range []string{passed.String(), times.String(), skips.String(), failed.String()} {
		if part != "" {
			r.print("\n" + part)
		}
	}
}

package inspect

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/health"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// viewHealth shows the verdict of each cluster, its findings, worst first, and the number of results by category.
// With -o wide it shows every check, and with -o short only one line for each finding.
func viewHealth(s *render.Screen, clusters []clusterHealth, short bool) {
	if !short {
		cli.ViewEach(s, clusters, func(c clusterHealth) string { return cli.Qualified(c.Namespace, c.Cluster) }, viewClusterHealth)
		return
	}
	for _, c := range clusters {
		viewFindings(s, c, len(clusters) > 1)
	}
}

// viewFindings shows one line for each finding: "critical H20 alarms: …".
func viewFindings(s *render.Screen, c clusterHealth, named bool) {
	if c.Level == health.Unmeasured && len(c.Results) > 0 { // nothing could be measured
		s.Say(2, s.State(string(c.Level), healthTone(c.Level)), render.Cell{Text: " " + strings.Join(slices.Concat([]string{c.Summary}, c.Notes), "; ")})
	} else if c.verdict.Level == etcd.LevelCritical && c.Counts[health.Critical] == 0 { // no check shows it
		s.Say(2, s.State(string(health.Critical), render.Bad), render.Cell{Text: " " + c.Summary})
	}
	for _, r := range c.Results {
		if !r.Level.AtLeast(health.Info) {
			continue
		}
		text := fmt.Sprintf(" %s %s: %s", r.ID, r.Title, r.Summary)
		if named {
			text = " " + c.Cluster + text
		}
		s.Say(2, s.State(string(r.Level), healthTone(r.Level)), render.Cell{Text: text})
	}
}

func viewClusterHealth(s *render.Screen, c clusterHealth) {
	tone := healthTone(c.Level)
	if c.verdict.State == c.State && c.verdict.Level != etcd.LevelOK && !c.Level.AtLeast(health.Critical) {
		tone = levelTone(c.verdict.Level)
	}
	viewEvidence(s, c.Evidence)
	viewVerdict(s, c.State, tone, c.Summary)
	if c.verdict.Summary == c.Summary {
		for _, reason := range c.verdict.Reasons {
			s.Item(reason, render.Plain)
		}
	} else if c.verdict.Level == etcd.LevelWarning { // a check has found something worse
		s.Item(c.verdict.Summary, render.Plain)
	}
	c.viewUnexplained(s)
	cli.ViewFix(s, c.Fix, c.Alternatives...)
	s.Text(0, healthCounts(c.Report), render.Plain)
	for _, r := range c.Results {
		if s.Wide || r.Level.AtLeast(health.Info) {
			viewResult(s, r)
		}
	}
	s.Line()
	if c.LastHour != nil {
		s.Text(0, "Within the last hour:", render.Strong)
		viewEvidence(s, c.LastHour)
	}
	viewCounts(s, c.Report)
	for _, id := range slices.Sorted(maps.Keys(c.NotApplicable)) {
		if s.Wide || len(c.Results) == 0 {
			s.Text(0, "note: "+id+" doesn't apply: "+c.NotApplicable[id], render.Dim)
		}
	}
	cli.ViewNotes(s, c.Notes)
}

// healthCounts returns the number of findings: "1 critical, 2 warnings".
func healthCounts(r health.Report) string {
	var parts []string
	for _, level := range []health.Level{health.Critical, health.Warning, health.Info} {
		if n := r.Counts[level]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, level))
		}
	}
	switch {
	case len(r.Results) == 0 && len(r.NotApplicable) > 0:
		return "none of these checks applies to this distribution"
	case r.Level == health.Unmeasured:
		return "nothing could be measured"
	case len(parts) > 0:
		return strings.Join(parts, ", ")
	}
	return "no findings"
}

// viewResult shows a finding, its evidence and how to fix it.
func viewResult(s *render.Screen, r health.Result) {
	s.Line()
	s.Say(2, s.State(string(r.Level), healthTone(r.Level)), render.Cell{Text: fmt.Sprintf("  %s %s", r.ID, r.Title), Tone: render.Strong})
	s.Text(2, r.Summary, render.Plain)
	for _, line := range r.Evidence {
		s.Item(line, render.Plain)
	}
	if r.Level != health.Unmeasured { // for Unmeasured, the summary already says so
		for _, line := range r.Unmeasured {
			s.Item("not measured: "+line, render.Dim)
		}
	}
	switch {
	case !r.Remedy.IsZero():
		s.Text(2, "fix: "+r.Remedy.Mark(render.Whole), render.Plain)
	case r.Level == health.Info:
		s.Text(2, "fix: nothing to do now", render.Plain)
	}
	s.Text(2, "source: "+r.Source, render.Dim)
}

// viewCounts shows one row for each category.
func viewCounts(s *render.Screen, report health.Report) {
	levels := []health.Level{health.OK, health.Info, health.Warning, health.Critical, health.Unmeasured}
	table := render.Table{Columns: []render.Column{{Title: "CHECKS"}}}
	for _, level := range levels {
		table.Columns = append(table.Columns, render.Column{Title: strings.ToUpper(string(level)), Right: true})
	}
	for _, category := range health.Categories() {
		row := []render.Cell{{Text: string(category)}}
		any := false
		for _, level := range levels {
			n := countOf(report.Results, category, level)
			any = any || n > 0
			cell := render.Cell{Text: "-", Tone: render.Dim}
			if n > 0 {
				cell = render.Cell{Text: fmt.Sprint(n), Tone: healthTone(level)}
			}
			row = append(row, cell)
		}
		if any {
			table.Rows = append(table.Rows, row)
		}
	}
	s.Table(table)
	if report.Counts[health.Unmeasured] > 0 && !s.Wide {
		s.Text(0, "note: some checks could not run; -o wide shows why", render.Dim)
	}
}

func countOf(results []health.Result, category health.Category, level health.Level) int {
	return len(slices.DeleteFunc(slices.Clone(results), func(r health.Result) bool { return r.Category != category || r.Level != level }))
}

func healthTone(level health.Level) render.Tone {
	switch level {
	case health.OK:
		return render.Good
	case health.Warning:
		return render.Warn
	case health.Critical:
		return render.Bad
	case health.Unmeasured:
		return render.Dim
	}
	return render.Plain
}

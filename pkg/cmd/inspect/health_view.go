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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// healthView is what the command line asks of the screen of health.
type healthView struct {
	file  string // of --replay
	short bool   // -o short
	named bool   // --check has named the checks, so each is shown with its numbers
	infos bool   // an info makes the command fail, so each is shown
}

// show shows the findings of each cluster, the worst first, and then its verdict.
func (v healthView) show(s *render.Screen, clusters []clusterHealth) {
	if v.short {
		viewShort(s, clusters)
		return
	}
	header, lines := []string{v.file}, screenLines-2
	if len(clusters) > 0 {
		header = append(header, clusters[0].Distro, clusters[0].version)
	}
	if len(clusters) > 1 {
		lines = screenLines/len(clusters) - 3 // each has a title
	}
	s.Header(header...)
	s.Gap()
	cli.ViewEach(s, clusters, func(c clusterHealth) string { return cli.Qualified(c.Namespace, c.Cluster) }, func(s *render.Screen, c clusterHealth) {
		page := v.pageOf(s, c)
		for !v.named && !fits(s, lines, page.show) && page.shorten() {
		}
		page.show(s)
	})
}

// viewShort shows one line for each finding, and in a pipe nothing else: "critical H20 alarms: …".
func viewShort(s *render.Screen, clusters []clusterHealth) {
	line := func(level health.Level, text string) { s.Finding(healthTone(level), string(level), text) }
	if !s.TTY {
		s.Named()
		line = func(level health.Level, text string) {
			s.Line(s.State(string(level), healthTone(level)), render.Cell{Text: " " + text})
		}
	}
	for _, c := range clusters {
		if c.Level == health.Unmeasured && len(c.Results) > 0 { // nothing could be measured
			line(c.Level, strings.Join(slices.Concat([]string{c.Summary}, c.Notes), "; "))
		} else if c.verdict.Level == etcd.LevelCritical && c.Counts[health.Critical] == 0 { // no check shows it
			line(health.Critical, c.Summary)
		}
		for _, r := range c.Results {
			if !r.Level.AtLeast(health.Info) {
				continue
			}
			text := fmt.Sprintf("%s %s: %s", r.ID, r.Title, r.Summary)
			if len(clusters) > 1 {
				text = c.Cluster + " " + text
			}
			line(r.Level, text)
		}
	}
}

// healthPage is the screen of one cluster.
type healthPage struct {
	clusterHealth
	detailed           bool            // each result has its numbers
	listed             []health.Result // those that deserve a row, the worst first
	rows, fixes, notes int             // how many of each there is room for
}

func (v healthView) pageOf(s *render.Screen, c clusterHealth) *healthPage {
	p := &healthPage{clusterHealth: c, detailed: s.Wide || v.named, notes: len(c.Notes)}
	for _, r := range c.Results {
		if p.detailed || v.needsRow(r, c.deep) {
			p.listed = append(p.listed, r)
		}
	}
	p.rows, p.fixes = len(p.listed), len(p.listed)
	if c.verdict.Level == etcd.LevelCritical && !c.Fix.IsZero() && !p.detailed { // all else waits for that fix
		p.fixes = 0
	}
	return p
}

// needsRow reports whether a result leaves something to do, or is that of a check which --deep has asked for in vain.
func (v healthView) needsRow(r health.Result, deep bool) bool {
	switch r.Level {
	case health.Info:
		return v.infos || !r.Remedy.IsZero()
	case health.Unmeasured:
		return deep && health.GoesDeep(r.ID)
	}
	return r.Level != health.OK
}

// shorten leaves out the least important thing, and reports whether there was one.
func (p *healthPage) shorten() bool {
	switch {
	case p.notes > 1:
		p.notes--
	case p.fixes > 0:
		p.fixes--
	case p.rows > 1:
		p.rows--
	default:
		return false
	}
	return true
}

func (p *healthPage) show(s *render.Screen) {
	viewEvidence(s, p.Evidence)
	for i, r := range p.listed[:p.rows] {
		p.viewResult(s, r, i < p.fixes)
	}
	viewLastHour(s, p.LastHour)
	s.Gap()
	if s.Wide {
		viewCounts(s, p.Report)
		s.Gap()
	}
	for _, id := range slices.Sorted(maps.Keys(p.NotApplicable)) {
		if p.detailed || len(p.Results) == 0 {
			cli.ViewNote(s, warning.Note(warning.State, "%s doesn't apply: %s", id, p.NotApplicable[id]))
		}
	}
	cli.ViewNotes(s, warning.State, p.Notes[:p.notes])
	s.Note(p.counts(), render.Dim)
	p.viewState(s)
}

// viewResult shows the result of a check. On the default screen, the fix of the verdict is only there.
func (p *healthPage) viewResult(s *render.Screen, r health.Result, withFix bool) {
	summary := strings.TrimPrefix(r.Summary, string(health.Unmeasured)+": ")
	if s.TTY && !p.detailed && r.Level != health.Unmeasured {
		s.Finding(healthTone(r.Level), r.ID, summary)
	} else { // without a mark, the level needs its word
		s.Finding(healthTone(r.Level), string(r.Level), fmt.Sprintf("%s %s: %s", r.ID, r.Title, summary))
	}
	if p.detailed {
		viewNumbers(s, r)
	}
	if withFix && (s.Wide || r.Remedy.String() != p.Fix.String()) {
		s.Next("fix", r.Remedy.String())
	}
	if s.Wide {
		s.Item("source: "+r.Source, render.Dim)
		s.Gap()
	}
}

func viewNumbers(s *render.Screen, r health.Result) {
	for _, line := range r.Evidence {
		s.Item(line, render.Plain)
	}
	if r.Level == health.Unmeasured { // the summary already says so
		return
	}
	for _, line := range r.Unmeasured {
		s.Item("not measured: "+line, render.Dim)
	}
}

// viewState shows the state of the cluster, and the first thing to do.
func (c clusterHealth) viewState(s *render.Screen) {
	tone := healthTone(c.Level)
	if c.Level == health.Info {
		tone = render.Good
	}
	if c.verdict.State == c.State && c.verdict.Level != etcd.LevelOK && !c.Level.AtLeast(health.Critical) {
		tone = levelTone(c.verdict.Level)
	}
	s.Result(tone, string(c.State), c.Summary)
	if c.verdict.Summary == c.Summary {
		for _, reason := range c.verdict.Reasons {
			s.Item(reason, render.Plain)
		}
	} else if c.verdict.Level == etcd.LevelWarning { // a check has found something worse
		s.Item(c.verdict.Summary, render.Plain)
	}
	c.viewUnexplained(s)
	cli.ViewFix(s, c.Fix, c.Alternatives...)
}

// counts returns the number of results of each level, such as "2 warnings, 46 passed", and of what has found no room.
func (p *healthPage) counts() string {
	if len(p.Results) == 0 {
		return "none of these checks applies to this distribution"
	}
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, text)
		}
	}
	critical, warnings, infos := p.Counts[health.Critical], p.Counts[health.Warning], p.Counts[health.Info]
	add(critical, fmt.Sprintf("%d critical", critical))
	add(warnings, etcd.Count(warnings, "warning"))
	add(infos, etcd.Count(infos, "info"))
	add(p.Counts[health.OK], fmt.Sprintf("%d passed", p.Counts[health.OK]))
	add(p.Counts[health.Unmeasured], fmt.Sprintf("%d could not run", p.Counts[health.Unmeasured]))
	text := strings.Join(parts, ", ")
	if p.Level == health.Unmeasured {
		text = "nothing could be measured"
	}
	if left := len(p.listed) - p.rows + len(p.Notes) - p.notes; left > 0 {
		return fmt.Sprintf("%s; -o wide shows %d more", text, left)
	}
	if !p.detailed {
		text += "; -o wide shows all"
	}
	return text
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

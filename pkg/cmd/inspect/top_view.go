package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/top"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// throughSnapshot is the way to count everything, with less work for the member.
var throughSnapshot = command.Textf("take a snapshot: %s; then read that: %s",
	command.New(command.Cluster, "backup", "-f", "snapshot.db"), command.New(command.Nothing, "top", "snapshot.db"))

// fewestRows are shown even if they don't fit.
const fewestRows = 3

// fitted returns r with as many rows as the screen has room for.
func fitted(s *render.Screen, r result, flags command.Flags) result {
	r.Report = new(*r.Report)
	for len(r.Rows) > fewestRows && !fits(s, screenLines, func(s *render.Screen) { view(s, r, flags) }) {
		r.FoldLast()
	}
	return r
}

// view shows the rows, the parts of the database and the causes, and then whether there is room.
func view(s *render.Screen, r result, flags command.Flags) {
	if r.Estimated {
		viewEstimate(s, r)
		return
	}
	s.Header(r.Source)
	s.Gap()
	cli.SayHidden(s, s.Table(table(s, r.Report)))
	s.Gap()
	viewParts(s, r, flags)
	viewUncounted(s, r.Window, flags)
	s.Gap()
	viewCauses(s, r)
	var remedy command.Text
	if !r.HasRoom() && len(r.Findings) > 0 && !s.Wide { // -o wide has each under its cause
		remedy = r.Findings[0].Remedy
	}
	viewCost(s, remedy)
	viewRoom(s, r)
	s.Next(toShrink, remedy.String())
}

func viewCauses(s *render.Screen, r result) {
	for _, f := range r.Findings {
		tone := render.Warn
		if r.HasRoom() && f.Cause != top.Loop {
			tone = render.Plain
		}
		s.Finding(tone, "", f.Summary)
		if s.Wide {
			viewRemedy(s, f.Remedy)
		}
	}
	switch {
	case len(r.Findings) > 0:
	case r.Database == nil:
		s.Finding(render.Plain, "", "nothing grew")
	default:
		s.Finding(render.Plain, "", "there are no keys")
	}
}

const toShrink = "To shrink it"

func viewRemedy(s *render.Screen, remedy command.Text) {
	viewCost(s, remedy)
	s.Next(toShrink, remedy.String())
}

// viewCost says what is lost by a remedy that compacts.
func viewCost(s *render.Screen, remedy command.Text) {
	for value := range remedy.Commands() {
		c, _ := value.(command.Command)
		if slices.Contains(c.Args, "compact") || slices.Contains(c.Args, "--compact") {
			s.Note("undelete can't bring back what was deleted before a compaction", render.Dim)
			return
		}
	}
}

// viewRoom shows the result.
func viewRoom(s *render.Screen, r result) {
	d, text := r.Database, render.Bytes(r.Total.Bytes)+" of live data"
	switch {
	case d != nil && d.Quota > 0:
		text = fmt.Sprintf("%s, %s of the quota", render.Bytes(d.Size), render.Percent(d.Size, d.Quota))
	case d != nil:
		text = fmt.Sprintf("%s, %s of etcd's default quota", render.Bytes(d.Size), render.Percent(d.Size, etcd.DefaultQuota))
	}
	switch {
	case d != nil && d.Full:
		s.Result(render.Bad, "full", text+": etcd refuses writes")
	case r.HasRoom():
		s.Result(render.Good, "enough room", text)
	default:
		s.Result(render.Warn, "attention", text)
	}
}

// viewUncounted says which changes the table lacks.
func viewUncounted(s *render.Screen, w top.Window, flags command.Flags) {
	if w.Unread > 0 {
		cli.ViewNote(s, warning.Note(warning.Scope, "to spare etcd, the table has only the newest %s of %s",
			s.Number(w.To-w.From), s.Count(w.To-w.From+w.Unread, "change")))
	}
	if s.Wide && w.Unread > 0 {
		s.Note("to count all, "+throughSnapshot.With(flags).String(), render.Dim)
	}
}

// viewParts shows what the database is made of, or how much it grew.
func viewParts(s *render.Screen, r result, flags command.Flags) {
	d, w := r.Database, r.Window
	switch {
	case d == nil && w.Began.IsZero():
		s.Fact("growth", fmt.Sprintf("%s since revision %d", signed(r.Total.AddedBytes, render.Bytes(r.Total.AddedBytes)), w.From))
	case d == nil:
		s.Fact("growth", fmt.Sprintf("%s from %s to %s", signed(r.Total.AddedBytes, render.Bytes(r.Total.AddedBytes)), s.When(w.Began), s.When(w.Ended)))
	case s.Wide:
		viewDatabase(s, r, flags)
	default:
		text := fmt.Sprintf("%s live data, %s history, %s free pages", render.Bytes(d.Live), render.Bytes(history(r.Report)), render.Bytes(d.Free))
		if w.Unread == 0 {
			text += ", " + render.Bytes(d.Other) + " overhead"
		}
		s.Note(text, render.Plain)
	}
	if s.Wide {
		s.Fact("writes", fmt.Sprintf("%s %s, up to revision %d", s.Number(r.Total.Writes), during(w), w.To))
	}
}

// viewDatabase shows each part of the database with its share, and the command that frees it.
func viewDatabase(s *render.Screen, r result, flags command.Flags) {
	d := r.Database
	size := func(bytes int64) string { return render.Bytes(bytes) + ", " + render.Percent(bytes, d.Size) }
	removable := func(name string, bytes int64, remedy command.Command) {
		s.Fact(name, size(bytes))
		if d.Matters(bytes) && !r.HasRoom() {
			viewRemedy(s, command.Textf("%s", remedy).With(flags))
		}
	}
	s.Fact("live data", size(d.Live))
	removable("history", history(r.Report), r.Compact())
	removable("free pages", d.Free, top.Defrag)
	if r.Window.Unread == 0 {
		s.Fact("overhead", size(d.Other)+": etcd's own data, and unused room in pages")
	} else {
		s.Fact("overhead", "counted as history")
	}
}

// history returns the size of a database's history. What was not read can't be told from the overhead.
func history(r *top.Report) int64 {
	if r.Window.Unread > 0 {
		return r.Database.History + r.Database.Other
	}
	return r.Database.History
}

// during describes when the writes were made.
func during(w top.Window) string {
	text := fmt.Sprintf("after revision %d", w.From)
	if _, timed := w.PerMinute(0); timed {
		text = fmt.Sprintf("in %s, %s", max(w.Ended.Sub(w.Began).Round(time.Second), time.Second), text)
	}
	return text
}

func signed(n int64, text string) string {
	if n > 0 {
		return "+" + text
	}
	return text
}

// column is a column with numbers.
type column struct {
	render.Column
	text func(top.Count) string
}

func columns(s *render.Screen, r *top.Report) []column {
	number := s.Number
	objects := column{render.Column{Title: "OBJECTS"}, func(c top.Count) string { return number(c.Objects) }}
	if r.Estimated {
		return estimatedColumns(objects, r)
	}
	size := column{render.Column{Title: "SIZE"}, func(c top.Count) string { return render.Bytes(c.Bytes) }}
	writes := column{render.Column{Title: "WRITES"}, func(c top.Count) string { return number(c.Writes) }}
	if _, timed := r.Window.PerMinute(0); timed {
		writes = column{render.Column{Title: "WRITES/MIN"}, func(c top.Count) string {
			rate, _ := r.Window.PerMinute(c.Writes)
			if rate > 0 && rate < 1 {
				return "<1"
			}
			return strconv.FormatFloat(rate, 'f', 0, 64)
		}}
	}
	if r.By == top.ByObject {
		objects.Wide = true
	}
	if r.Database == nil {
		return []column{
			{render.Column{Title: "GROWTH"}, func(c top.Count) string { return signed(c.AddedBytes, render.Bytes(c.AddedBytes)) }},
			{render.Column{Title: "ADDED", Wide: objects.Wide}, func(c top.Count) string { return signed(c.AddedObjects, number(c.AddedObjects)) }},
			objects, size, writes,
		}
	}
	share := "OF QUOTA"
	if r.Database.Quota == 0 {
		share = "OF FILE"
	}
	return []column{
		objects, size,
		{render.Column{Title: "HISTORY"}, func(c top.Count) string { return render.Bytes(c.HistoryBytes) }},
		writes,
		{render.Column{Title: share, Hide: 1}, func(c top.Count) string {
			return render.Percent(c.Stored(), cmp.Or(r.Database.Quota, r.Database.Size))
		}},
	}
}

func table(s *render.Screen, r *top.Report) render.Table {
	t := render.Table{Columns: []render.Column{{Title: strings.ToUpper(string(r.By)), Min: 24}}}
	if r.By == top.ByObject { // the names of similar objects differ at their ends
		t.Columns[0].Min = 0
	}
	several := slices.ContainsFunc(r.Rows, func(row top.Row) bool { return row.Cluster != "" })
	if several {
		t.Columns = append(t.Columns, render.Column{Title: "CLUSTER", Min: 12})
	}
	numbers := columns(s, r)
	for _, c := range numbers {
		c.Right = true
		t.Columns = append(t.Columns, c.Column)
	}
	add := func(name, cluster string, count top.Count, tone render.Tone) {
		cells := []render.Cell{{Text: name, Tone: tone}}
		if several {
			cells = append(cells, render.Cell{Text: cli.Dash(cluster), Tone: tone})
		}
		for _, c := range numbers {
			cells = append(cells, render.Cell{Text: c.text(count), Tone: tone})
		}
		t.Rows = append(t.Rows, cells)
	}
	unnamed := "(no namespace)"
	if r.By == top.ByClient {
		unnamed = "(not known)"
	}
	for _, row := range r.Rows {
		add(cmp.Or(row.String(), unnamed), row.Cluster, row.Count, render.Plain)
	}
	if r.Rest != (top.Count{}) {
		add("(all others)", "", r.Rest, render.Dim)
	}
	add("(total)", "", r.Total, render.Strong)
	return t
}

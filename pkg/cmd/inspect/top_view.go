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
)

// throughSnapshot is the way to count everything, with less work for the member.
var throughSnapshot = command.Textf("take a snapshot: %s; then read that: %s",
	command.New(command.Cluster, "backup", "-f", "snapshot.db"), command.New(command.Nothing, "top", "snapshot.db"))

// compactions is how many revisions without a slash in their keys are normal: Kubernetes writes compact_rev_key.
const compactions = 3

// view shows the causes first, then the parts of the database, and then the rows.
func view(s *render.Screen, r result, flags command.Flags) {
	for _, f := range r.Findings {
		s.Say(2, render.Cell{Text: f.Summary, Tone: render.Strong})
		s.Say(4, render.Cell{Text: "  To shrink it: " + f.Remedy.With(flags).Mark(render.Whole)})
	}
	switch {
	case len(r.Findings) > 0:
		if d := r.Database; d != nil && !d.Full && d.Size < d.Quota/10 {
			s.Text(0, "None of this is urgent: less than a tenth of the quota is used.", render.Plain)
		}
	case r.Database == nil:
		s.Line(render.Cell{Text: "nothing grew", Tone: render.Strong})
	default:
		s.Line(render.Cell{Text: "there are no keys", Tone: render.Strong})
	}
	s.Line()
	if r.Database == nil {
		viewGrowth(s, r)
	} else {
		viewDatabase(s, r, flags)
	}
	s.Line()
	cli.SayHidden(s, s.Table(table(r.Report)))
	if d := r.Database; d != nil && (d.Full || d.Matters(history(r.Report))) {
		s.Text(0, "note: undelete can't bring back what was deleted before a compaction", render.Dim)
	}
	w := r.Window
	if w.Unread > 0 {
		s.Say(2, render.Cell{Tone: render.Dim, Text: command.Textf("note: to spare etcd, only the newest %d of %d revisions were read. The table has only their history, and the size of all history includes overhead. To count all, %s",
			w.To-w.From, w.To-w.From+w.Unread, throughSnapshot).With(flags).Mark(render.Whole)})
	}
	if w.Unseen > compactions {
		s.Say(2, render.Cell{Tone: render.Dim, Text: command.Textf("note: %s of keys that don't begin with / are not counted, because that needs a client certificate. To count all, %s",
			etcd.Count(w.Unseen, "change"), throughSnapshot).With(flags).Mark(render.Whole)})
	}
}

// part adds a line with a size.
func part(s *render.Screen, name, size, rest string) {
	s.Say(23, render.Cell{Text: fmt.Sprintf("%-10s ", name), Tone: render.Dim}, render.Cell{Text: strings.TrimRight(fmt.Sprintf("%10s  %s", size, rest), " ")})
}

func viewDatabase(s *render.Screen, r result, flags command.Flags) {
	d := r.Database
	about := fmt.Sprintf("%s, revision %d", r.Source, r.Window.To)
	if d.Quota > 0 {
		about = render.Percent(d.Size, d.Quota) + " of the quota; " + about
	}
	part(s, "database", render.Bytes(d.Size), about)
	line := func(name string, bytes int64, fix command.Text) {
		s.Line(render.Cell{Text: fmt.Sprintf("%-10s ", name), Tone: render.Dim},
			render.Cell{Text: strings.TrimRight(fmt.Sprintf("%10s  %5s  %s", render.Bytes(bytes), render.Percent(bytes, d.Size), fix.With(flags)), " ")})
	}
	remedy := func(name string, bytes int64, fix command.Text) {
		if !d.Matters(bytes) {
			fix = command.Text{}
		}
		line(name, bytes, fix)
	}
	if d.Full { // the findings have the steps
		line("live data", d.Live, command.Text{})
	} else {
		remedy("live data", d.Live, command.Textf("delete what you don't need"))
	}
	remedy("history", history(r.Report), command.Textf("%s", r.Compact()))
	remedy("free pages", d.Free, command.Textf("%s", top.Defrag))
	if r.Window.Unread == 0 {
		line("overhead", d.Other, command.Textf("etcd's own data, and unused room in pages"))
	}
	part(s, "writes", strconv.FormatInt(r.Total.Writes, 10), during(r.Window))
}

// history returns the size of a database's history. What was not read can't be told from the overhead.
func history(r *top.Report) int64 {
	if r.Window.Unread > 0 {
		return r.Database.History + r.Database.Other
	}
	return r.Database.History
}

func viewGrowth(s *render.Screen, r result) {
	part(s, "live data", render.Bytes(r.Total.Bytes), fmt.Sprintf("%s, revision %d", r.Source, r.Window.To))
	since := fmt.Sprintf("since revision %d", r.Window.From)
	if !r.Window.Began.IsZero() {
		since = fmt.Sprintf("from %s to %s", render.Time(r.Window.Began), render.Time(r.Window.Ended))
	}
	part(s, "growth", signed(r.Total.AddedBytes, render.Bytes(r.Total.AddedBytes)), since)
	part(s, "writes", strconv.FormatInt(r.Total.Writes, 10), during(r.Window))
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

func columns(r *top.Report) []column {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	objects := column{render.Column{Title: "OBJECTS"}, func(c top.Count) string { return number(c.Objects) }}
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

func table(r *top.Report) render.Table {
	t := render.Table{Columns: []render.Column{{Title: strings.ToUpper(string(r.By)), Min: 24}}}
	if r.By == top.ByObject { // the names of similar objects differ at their ends
		t.Columns[0].Min = 0
	}
	several := slices.ContainsFunc(r.Rows, func(row top.Row) bool { return row.Cluster != "" })
	if several {
		t.Columns = append(t.Columns, render.Column{Title: "CLUSTER", Min: 12})
	}
	numbers := columns(r)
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

package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// statusColumns are the columns of memberRow. Hide says which ones a narrow terminal loses first: the most
// important stay longest.
var statusColumns = []render.Column{
	{Title: "MEMBER", Min: 12},
	{Title: "NODE", Min: 8, Hide: 3},
	{Title: "ROLE"},
	{Title: "VERSION", Hide: 5},
	{Title: "STORAGE", Hide: 9},
	{Title: "DB SIZE", Right: true},
	{Title: "IN USE", Right: true, Hide: 4},
	{Title: "QUOTA", Right: true},
	{Title: "TERM", Right: true, Hide: 8},
	{Title: "INDEX", Right: true, Hide: 6},
	{Title: "APPLIED", Right: true, Hide: 7},
	{Title: "LAG", Right: true, Hide: 1},
	{Title: "LATENCY", Right: true, Hide: 2},
	{Title: "ALARMS"},
	{Title: "NAME", Wide: true},
	{Title: "ID", Wide: true},
	{Title: "REVISION", Right: true, Wide: true},
	{Title: "PEER URLS", Wide: true},
	{Title: "ERRORS", Below: true},
}

// viewStatus shows the members of each cluster, then the verdict, its reasons and the notes.
func viewStatus(s *render.Screen, clusters []clusterStatus) {
	cli.ViewEach(s, clusters, func(c clusterStatus) string { return cli.Qualified(c.Namespace, c.Cluster) }, viewCluster)
}

func viewCluster(s *render.Screen, c clusterStatus) {
	table := render.Table{Columns: statusColumns}
	for _, m := range c.Members {
		table.Rows = append(table.Rows, memberRow(s, m))
	}
	if len(table.Rows) > 0 {
		hidden := s.Table(table)
		cli.ViewNotes(s, statusNotes(c, hidden, s.Wide))
		s.Line()
	}
	viewEvidence(s, c.Evidence)
	if c.NewestSnapshot != nil {
		cli.SnapshotLine(s, c.own, c.At)
	} else {
		for _, b := range c.Backups {
			cli.BackupLine(s, b)
		}
	}
	viewVerdict(s, c.Verdict.State, levelTone(c.Verdict.Level), c.Verdict.Summary)
	for _, reason := range c.Verdict.Reasons {
		s.Item(reason, render.Plain)
	}
	c.viewUnexplained(s)
	cli.ViewFix(s, c.Verdict.Fix, c.Verdict.Alternatives...)
	works := c.Verdict.State == etcd.Healthy || c.Verdict.State == etcd.Attention
	if works && !c.backupFix.IsZero() { // otherwise etcd comes first, and may be why the backup fails
		s.Text(0, "Fix for the backup: "+c.backupFix.Mark(render.Whole), render.Strong)
	}
}

// viewVerdict shows the state in one line.
func viewVerdict(s *render.Screen, state etcd.State, tone render.Tone, summary string) {
	s.Say(2, s.State(string(state), tone), render.Cell{Text: ": " + summary, Tone: render.Strong})
}

func levelTone(level etcd.Level) render.Tone {
	switch level {
	case etcd.LevelOK:
		return render.Good
	case etcd.LevelWarning:
		return render.Warn
	}
	return render.Bad
}

// statusNotes returns why the figures are incomplete; with wide, also how they were read.
func statusNotes(c clusterStatus, hidden []string, wide bool) []string {
	notes := slices.Clone(c.Notes)
	if wide && c.answers() > 1 {
		notes = append(notes, fmt.Sprintf("values were read at different moments (over %s)", render.Duration(c.Spread)))
	}
	if wide && c.Way == connect.Exec {
		notes = append(notes, "latency is not measured through exec")
	}
	if wide && len(hidden) > 0 {
		notes = append(notes, cli.HiddenText(hidden))
	}
	return notes
}

// memberRow returns a cell for each of statusColumns.
func memberRow(s *render.Screen, m etcd.MemberView) []render.Cell {
	plain := func(text string) render.Cell { return render.Cell{Text: cli.Dash(text)} }
	name := cmp.Or(m.Pod, m.Name)
	row := []render.Cell{plain(name), plain(m.Node), memberRole(s, m)}
	row = append(row, statusCells(m)...)
	row = append(row, render.Cell{Text: cli.Dash(strings.Join(m.Alarms, ",")), Tone: render.Bad})
	row = append(row, wideCells(m)...)
	return append(row, render.Cell{Text: cli.Dash(memberErrors(m)), Tone: render.Bad})
}

// statusCells returns the cells from VERSION to LATENCY.
func statusCells(m etcd.MemberView) []render.Cell {
	cells := slices.Repeat([]render.Cell{{Text: "-"}}, 10)
	st := m.Status
	if st == nil {
		return cells
	}
	latency, lag := "-", "-"
	if st.Latency > 0 {
		latency = render.Duration(st.Latency)
	}
	if m.Lag != nil {
		lag = strconv.FormatUint(*m.Lag, 10)
	}
	for i, text := range []string{
		st.Version, st.StorageVersion,
		render.Bytes(st.DBSize), render.Bytes(st.DBSizeInUse), render.Percent(st.DBSize, m.Quota),
		strconv.FormatUint(st.RaftTerm, 10), strconv.FormatUint(st.RaftIndex, 10), strconv.FormatUint(st.RaftApplied, 10),
		lag, latency,
	} {
		cells[i].Text = cli.Dash(text)
	}
	return cells
}

// wideCells returns the cells from NAME to PEER URLS.
func wideCells(m etcd.MemberView) []render.Cell {
	var id, revision, peers string
	if m.Status != nil {
		id, revision = m.Status.MemberID.String(), strconv.FormatInt(m.Status.Revision, 10)
	}
	if m.Member != nil {
		id, peers = m.Member.ID.String(), strings.Join(m.Member.PeerURLs, ",")
	}
	return []render.Cell{{Text: cli.Dash(m.Name)}, {Text: cli.Dash(id)}, {Text: cli.Dash(revision)}, {Text: cli.Dash(peers)}}
}

// memberRole returns the member's role in the raft group, colored by its state.
func memberRole(s *render.Screen, m etcd.MemberView) render.Cell {
	st := m.Status
	switch {
	case st == nil && m.Member != nil && m.Member.Name == "":
		return s.State("unstarted", render.Dim)
	case m.NotAsked:
		return s.State("not asked", render.Dim)
	case st == nil:
		return s.State("no answer", render.Bad)
	case st.Leader == 0:
		return s.State("no leader", render.Bad)
	case st.Learner:
		return s.State("learner", memberTone(m))
	case st.Leader == st.MemberID:
		return s.State("leader", memberTone(m))
	}
	return s.State("follower", memberTone(m))
}

func memberTone(m etcd.MemberView) render.Tone {
	switch {
	case len(m.Alarms) > 0:
		return render.Bad
	case memberErrors(m) != "":
		return render.Warn
	}
	return render.Good
}

// memberErrors returns our error and the server's own in one line.
func memberErrors(m etcd.MemberView) string {
	var texts []string
	if m.Error != "" {
		texts = append(texts, m.Error)
	}
	if m.Status != nil {
		texts = append(texts, m.Status.Errors...)
	}
	return strings.Join(texts, "; ")
}

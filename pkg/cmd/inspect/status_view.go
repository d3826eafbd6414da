package inspect

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/connect"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// statusColumns returns the columns of memberRow. One that says nothing new needs -o wide. Hide says which ones a narrow
// terminal loses first.
func statusColumns(c clusterStatus) []render.Column {
	unless := func(matters func(etcd.MemberView) bool) bool { return !slices.ContainsFunc(c.Members, matters) }
	return []render.Column{
		{Title: "MEMBER", Min: 12},
		{Title: "NODE", Min: 8, Hide: 3, Wide: unless(func(m etcd.MemberView) bool { return !strings.HasPrefix(m.Name, m.Node) })},
		{Title: "ROLE"},
		{Title: "VERSION", Wide: len(versions(c.Overview)) < 2},
		{Title: "STORAGE", Wide: true},
		{Title: "SIZE", Right: true},
		{Title: "IN USE", Right: true, Wide: true},
		{Title: "OF QUOTA", Right: true},
		{Title: "TERM", Right: true, Wide: true},
		{Title: "INDEX", Right: true, Wide: true},
		{Title: "APPLIED", Right: true, Wide: true},
		{Title: "LAG", Right: true, Hide: 1},
		{Title: "LATENCY", Right: true, Hide: 2, Wide: unless(func(m etcd.MemberView) bool { return m.Status != nil && m.Status.Latency > 0 })},
		{Title: "CERTIFICATES", Hide: 4, Wide: unless(func(m etcd.MemberView) bool { return len(m.Certificates) > 0 })},
		{Title: "ALARMS", Wide: unless(func(m etcd.MemberView) bool { return len(m.Alarms) > 0 })},
		{Title: "POD", Wide: true},
		{Title: "ID", Wide: true},
		{Title: "REVISION", Right: true, Wide: true},
		{Title: "PEER URLS", Wide: true},
		{Title: "ERRORS", Below: true, Wide: unless(func(m etcd.MemberView) bool { return memberErrors(m) != "" })},
	}
}

// viewStatus shows the members of each cluster, then the verdict, its reasons and the fix. at is the time of a watch, or "".
func viewStatus(s *render.Screen, clusters []clusterStatus, at string) {
	first := clusters[0]
	if first.Hidden != nil {
		s.Header(first.Provider, at)
		s.Gap()
		viewHidden(s, first)
		return
	}
	if len(clusters) > 1 {
		s.Header(first.Distro, at)
	} else {
		s.Header(append(about(ownName(first), first.Distro, first.Overview), at)...)
	}
	s.Gap()
	cli.ViewEach(s, clusters, func(c clusterStatus) string {
		return strings.TrimSuffix(cli.Qualified(c.Namespace, c.Cluster)+", "+etcdText(c.Overview), ", ")
	}, viewCluster)
}

// ownName returns the name of an etcd, unless it is the one that Kubernetes has.
func ownName(c clusterStatus) string {
	switch {
	case c.Way == connect.Direct:
		return ""
	case c.Namespace != "" && c.Namespace != metav1.NamespaceSystem:
		return cli.Qualified(c.Namespace, c.Cluster)
	case c.Cluster == "main":
		return ""
	}
	return c.Cluster
}

// about returns the words of a header. name and distro may be empty.
func about(name, distro string, o etcd.Overview) []string { return []string{name, distro, etcdText(o)} }

func etcdText(o etcd.Overview) string {
	if all := versions(o); len(all) > 0 {
		return "etcd " + strings.Join(all, " and ")
	}
	return ""
}

// versions returns those of the members that answer, each once.
func versions(o etcd.Overview) (all []string) {
	for _, m := range o.Members {
		if m.Status != nil && m.Status.Version != "" && !slices.Contains(all, m.Status.Version) {
			all = append(all, m.Status.Version)
		}
	}
	return all
}

func viewCluster(s *render.Screen, c clusterStatus) {
	table := render.Table{Columns: statusColumns(c)}
	for _, m := range c.Members {
		role := memberRole(m)
		table.Marks, table.Rows = append(table.Marks, role.Tone), append(table.Rows, memberRow(m, role, c.At))
	}
	if len(table.Rows) > 0 {
		s.Table(table)
		cli.ViewNotes(s, warning.State, statusNotes(c, s.Wide))
		s.Gap()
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
		s.Next("Fix for the backup", c.backupFix.String())
	}
}

// viewVerdict shows the state in one line.
func viewVerdict(s *render.Screen, state etcd.State, tone render.Tone, summary string) {
	s.Result(tone, string(state), summary)
}

func levelTone(level etcd.Level) render.Tone {
	switch level {
	case etcd.LevelOK:
		return render.Good
	case etcd.LevelWarning:
		return render.Warn
	case etcd.LevelUnmeasured:
		return render.Dim
	}
	return render.Bad
}

// statusNotes returns why the figures are incomplete; with wide, also how they were read.
func statusNotes(c clusterStatus, wide bool) []string {
	notes := slices.Clone(c.Notes)
	if wide && c.answers() > 1 {
		notes = append(notes, fmt.Sprintf("values were read at different moments (over %s)", render.Duration(c.Spread)))
	}
	if wide && c.Way == connect.Exec {
		notes = append(notes, "latency is not measured through exec")
	}
	return notes
}

// memberRow returns a cell for each of statusColumns.
func memberRow(m etcd.MemberView, role render.Cell, now time.Time) []render.Cell {
	row := []render.Cell{{Text: cli.Dash(m.Name)}, {Text: cli.Dash(m.Node)}, role}
	row = append(row, statusCells(m)...)
	row = append(row, render.Cell{Text: validity(m.Certificates, now)}, render.Cell{Text: cli.Dash(strings.Join(m.Alarms, ",")), Tone: render.Bad})
	row = append(row, wideCells(m)...)
	return append(row, render.Cell{Text: cli.Dash(memberErrors(m)), Tone: render.Bad})
}

// validity says how long the first of some certificates to expire is still valid.
func validity(certificates []etcd.Certificate, now time.Time) string {
	if len(certificates) == 0 {
		return "-"
	}
	left := slices.MinFunc(certificates, func(a, b etcd.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter.Sub(now)
	switch days := int(left / (24 * time.Hour)); {
	case left <= 0:
		return "expired"
	case days == 0:
		return duration.HumanDuration(left)
	default:
		return etcd.Count(days, "day")
	}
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

// wideCells returns the cells from POD to PEER URLS.
func wideCells(m etcd.MemberView) []render.Cell {
	var id, revision, peers string
	if m.Status != nil {
		id, revision = m.Status.MemberID.String(), strconv.FormatInt(m.Status.Revision, 10)
	}
	if m.Member != nil {
		id, peers = m.Member.ID.String(), strings.Join(m.Member.PeerURLs, ",")
	}
	return []render.Cell{{Text: cli.Dash(m.Pod)}, {Text: cli.Dash(id)}, {Text: cli.Dash(revision)}, {Text: cli.Dash(peers)}}
}

// memberRole returns the member's role in the raft group, colored by its state.
func memberRole(m etcd.MemberView) render.Cell {
	st := m.Status
	switch {
	case st == nil && m.Member != nil && m.Member.Name == "":
		return render.Cell{Text: "unstarted", Tone: render.Dim}
	case m.NotAsked:
		return render.Cell{Text: "not asked", Tone: render.Dim}
	case st == nil:
		return render.Cell{Text: "no answer", Tone: render.Bad}
	case st.Leader == 0:
		return render.Cell{Text: "no leader", Tone: render.Bad}
	case st.Learner:
		return render.Cell{Text: "learner", Tone: memberTone(m)}
	case st.Leader == st.MemberID:
		return render.Cell{Text: "leader", Tone: memberTone(m)}
	}
	return render.Cell{Text: "follower", Tone: memberTone(m)}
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

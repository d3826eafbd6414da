package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// fewRows is how many gaps, faults or the like a screen has without -o wide.
const fewRows = 3

// listing is what backups shows of an archive.
type listing struct {
	location  string
	timelines []history
	nodes     []nodeRow
	whole     outcome
	flags     command.Flags
	ofAgent   bool
	cold      int // counts the documents in cold storage
}

func (l listing) view(s *render.Screen) {
	s.Header(l.location, l.size())
	if s.Wide {
		for _, h := range l.timelines {
			viewHistory(s, h)
		}
		viewNodes(s, l.nodes)
		if len(l.timelines) > 0 {
			viewRecord(s, l.timelines[0].Record)
		}
		s.Gap()
	}
	if bases := l.newest().Bases; len(bases) > 0 {
		viewRecorded(s, bases[len(bases)-1].Recorded)
	}
	all := stretchesOf(l.timelines)
	missed := missedIn(all)
	viewRange(s, all, missed)
	if len(all) > 1 && !s.Wide && !l.newest().ID.IsRecording() {
		s.Fact("older", "-o wide lists each full backup, and what to type to restore it")
	}
	if len(l.nodes) > 0 && !s.Wide {
		s.Fact("node files", "keys and manifests of "+s.Count(int64(len(l.nodes)), "node"))
	}
	if l.cold > 0 {
		s.Fact("cold", s.Count(int64(l.cold), "object")+" in cold storage, left out of this list")
	}
	newest := l.newest()
	if newest.Last > 0 {
		s.Fact("read back", verifiedText(s, newest.Verified))
	}
	for _, gap := range lastRows(s, missed, "gap") {
		text := " can't be restored"
		if newest.ID.IsRecording() {
			text = ": only the result of the changes is known"
		}
		s.Finding(render.Warn, "gap", s.When(gap.from)+" to "+s.When(gap.to)+text)
	}
	l.viewTimelines(s)
	l.viewResult(s, newest)
}

// lastRows returns the end of a list, and says how much it has left out. A pipe and -o wide get all.
func lastRows[T any](s *render.Screen, list []T, noun string) []T {
	left := len(list) - fewRows
	if s.Wide || !s.TTY || left < 2 {
		return list
	}
	s.Finding(render.Dim, noun, s.Number(int64(left))+" earlier ones; -o wide shows all")
	return list[left:]
}

// size says how large the archive is, and whether it is encrypted.
func (l listing) size() string {
	var bytes int64
	var sealed, plain bool
	for _, h := range l.timelines {
		bytes += h.Bytes
		for _, b := range h.Bases {
			sealed, plain = sealed || b.Sealed, plain || !b.Sealed
		}
	}
	switch {
	case sealed && plain:
		return render.Bytes(bytes) + ", partly unencrypted"
	case sealed:
		return render.Bytes(bytes) + ", encrypted"
	case plain:
		return render.Bytes(bytes) + ", unencrypted"
	}
	return render.Bytes(bytes)
}

// newest returns the timeline in which the backup goes on, or else the last one that has anything. It may be zero.
func (l listing) newest() (newest history) {
	for _, h := range l.timelines {
		switch {
		case h.Last == 0:
		case h.live:
			return h
		case !h.Copy || newest.Last == 0:
			newest = h
		}
	}
	return newest
}

// viewTimelines shows where the cluster's history has changed, its copies, and what is damaged.
func (l listing) viewTimelines(s *render.Screen) {
	var forks []time.Time
	var damage []string
	for _, h := range l.timelines {
		switch {
		case h.Copy:
			s.Finding(render.Warn, "copy", fmt.Sprintf("an etcd ran beside the original, from %s; to read it, add --timeline %s", s.When(h.Opened), h.ID))
		case h.Reason == store.Fork:
			forks = append(forks, h.Opened)
		}
		damage = append(damage, h.Damaged...)
		if v := h.Verified; v != nil && v.Faults > 0 {
			damage = append(damage, fmt.Sprintf("verify found %s at %s", etcd.Count(v.Faults, "fault"), s.When(v.At)))
		}
	}
	for _, at := range lastRows(s, forks, "fork") {
		s.Finding(render.Dim, "fork", "the cluster was restored or replaced before "+s.When(at))
	}
	explained := l.whole.Verdict == verdict.Lost && !s.Wide
	if inResult := len(damage) == 1 && l.whole.Verdict == verdict.Damaged; explained || inResult {
		return
	}
	for _, text := range lastRows(s, damage, "fault") {
		s.Finding(render.Bad, "fault", text)
	}
}

// viewResult shows the latest time that can be restored, and the next step.
func (l listing) viewResult(s *render.Screen, newest history) {
	text := "can be restored up to " + s.When(newest.LastTime)
	if newest.ID.IsRecording() {
		text = "recorded up to " + s.When(newest.LastTime)
	}
	if l.whole.Verdict != verdict.OK {
		if newest.Last > 0 {
			s.Fact("newest", text)
		}
		l.whole.view(s, l.flags, l.ofAgent)
		return
	}
	if store.Ahead(newest.LastTime, s.Now) { // with --late-after never
		s.Result(render.Warn, "wrong clock", text+", which is in the future")
	} else {
		s.Result(render.Good, "ok", text+" ("+cli.Ago(s.Now.Sub(newest.LastTime))+")")
	}
	if newest.Verified == nil {
		s.Next("Next", command.Textf("check that it can be read back: %s", hint.SeeDamage).With(l.flags).String())
	}
}

// viewRecord shows for -o wide the keys and rules that writers are checked against.
func viewRecord(s *render.Screen, p store.Policy) {
	if !p.Exists() {
		return
	}
	s.Title("the archive's record")
	earlier := ""
	if !p.KeepUntil.IsZero() {
		earlier = "no writer deletes the backups up to " + s.When(p.KeepUntil) + ", which are from before this record"
	}
	for _, row := range [][2]string{
		{"retention", p.Rules.Add(p.SourceRules).String()}, {"kept", earlier},
		{"recipients", store.JoinKeyIDs(p.Recipients)}, {"node files", store.JoinKeyIDs(p.NodeRecipients)},
		{"dropped", store.JoinKeyIDs(p.Dropped)}, {"signers", strings.Join(p.Signers, " and ")},
	} {
		if row[1] != "" {
			s.Fact(row[0], row[1])
		}
	}
}

func verifiedText(s *render.Screen, v *store.Verified) string {
	if v == nil {
		return "never"
	}
	when := s.When(v.At)
	switch {
	case v.Faults > 0:
		return when + ", with " + etcd.Count(v.Faults, "fault")
	case v.Deep:
		return when + ": restored as a test"
	case v.Opened:
		return when + ": decrypted"
	}
	return when + ": as stored, not decrypted"
}

// viewHistory shows a timeline for -o wide, with its revisions and full backups.
func viewHistory(s *render.Screen, h history) {
	s.Title(fmt.Sprintf("timeline %s, opened as %s", h.ID, h.Reason))
	if h.Parent != "" {
		s.Fact("parent", fmt.Sprintf("%s, which ends at revision %d: %s", h.Parent, h.After, h.Detail))
	}
	s.Fact("contains", fmt.Sprintf("%s, %s, %s", etcd.Count(len(h.Bases), "base"), etcd.Count(h.Segments, "segment"), render.Bytes(h.Bytes)))
	if h.Last > 0 {
		s.Fact("newest", fmt.Sprintf("can be restored up to revision %d, %s", h.Last, render.Time(h.LastTime)))
	}
	if h.Verified != nil {
		s.Fact("read back", fmt.Sprintf("%s, to revision %d", verifiedText(s, h.Verified), h.Verified.Last))
	}
	if len(h.Uncommitted) > 0 {
		s.Fact("unfinished", strings.Join(h.Uncommitted, ", ")+": bases that were not finished, or are being written")
	}
	viewSpans(s, h)
	if len(h.Bases) == 0 {
		return
	}
	s.Gap()
	s.Table(basesTable(h))
	if h.ID.IsRecording() {
		return
	}
	s.Note(fmt.Sprintf("To restore one of them, give recover or restore its BASE, such as --to-revision %d --timeline %s",
		slices.MinFunc(h.Bases, func(a, b baseRow) int { return a.Time.Compare(b.Time) }).Revision, h.ID), render.Dim)
}

// viewSpans shows one line for each range of revisions that can be restored, and for each gap.
func viewSpans(s *render.Screen, h history) {
	for i, span := range h.Spans {
		if i > 0 {
			g, why := h.Gaps[i-1], "not captured"
			if g.Pruned {
				why = "pruned"
			}
			s.Fact("gap", fmt.Sprintf("%d to %d: %s", g.First, g.Last, why))
		}
		from := fmt.Sprintf("%d", span.First)
		if !span.From.IsZero() {
			from += " (" + render.Time(span.From) + ")"
		}
		s.Fact("restores", fmt.Sprintf("every moment from revision %s to %d (%s)", from, span.Last, render.Time(span.To)))
	}
}

func basesTable(h history) render.Table {
	table := render.Table{Columns: []render.Column{
		{Title: "BASE", Right: true}, {Title: "BACK TO", Right: true}, {Title: "TIME"}, {Title: "KEYS", Right: true, Hide: 2},
		{Title: "SIZE", Right: true, Hide: 1}, {Title: "STORED", Right: true}, {Title: "MEMBER", Hide: 3}, {Title: "ETCD", Hide: 4},
	}}
	for _, b := range h.Bases {
		table.Rows = append(table.Rows, []render.Cell{
			{Text: fmt.Sprint(b.Revision)}, {Text: fmt.Sprint(max(b.Floor, 1))}, {Text: render.Time(b.Time)}, {Text: fmt.Sprint(b.Keys)},
			{Text: render.Bytes(b.Size)}, {Text: render.Bytes(b.StoredSize)}, {Text: b.Member}, {Text: cli.Dash(b.Version)},
		})
	}
	return table
}

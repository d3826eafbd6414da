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
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/tune"
)

// tuneColumns are the columns of itemRow.
var tuneColumns = []render.Column{
	{Title: "FLAG"},
	{Title: "CURRENT", Min: 12},
	{Title: "SUGGESTED", Min: 12},
	{Title: "LEVEL"},
	{Title: "DEFAULT", Wide: true},
	{Title: "SOURCE", Wide: true},
	{Title: "REASON", Below: true},
}

var writeColumns = []render.Column{{Title: "MEMBERS", Right: true}, {Title: "CAN LOSE", Right: true}, {Title: "A WRITE TAKES", Right: true}, {Title: "NOTE", Below: true}}

// rttColumns are the columns of viewRoundTrips.
var rttColumns = []render.Column{
	{Title: "FROM"}, {Title: "TO"}, {Title: "P50", Right: true}, {Title: "P99", Right: true}, {Title: "SAMPLES", Right: true}, {Title: "METHOD"}, {Title: "CONFIDENCE", Below: true},
}

var diskColumns = []render.Column{{Title: "MEMBER"}, {Title: "NODE"}, {Title: "ROLE"}, {Title: "FSYNC P99", Right: true}, {Title: "COMMIT P99", Right: true}, {Title: "WHY NOT", Below: true}}

// viewTune shows what was measured, the verdict and the next step; with suggest, also what to set. The rest is for -o wide.
func viewTune(s *render.Screen, r tuneReport, suggest bool, flags command.Flags) {
	suggest = suggest || s.Wide
	viewMeasured(s, r)
	unjudged := 0
	if suggest {
		unjudged = viewItems(s, r.Items)
	}
	simulatesWrites := r.Simulated != nil && r.Simulated.Fsync.Value != nil
	if simulatesWrites || s.Wide {
		viewWrites(s, r.Writes)
	}
	if s.Wide {
		viewTuneDetails(s, r, flags)
	}
	if suggest && r.Patch != nil && !r.awaitsPods() {
		viewPatch(s, *r.Patch)
	}
	s.Gap()
	viewUnmeasured(s, r)
	if unjudged > 0 {
		s.Finding(render.Dim, "not judged", etcd.Count(unjudged, "flag")+"; -o wide shows why")
	}
	viewRemoved(s, r)
	for _, o := range r.Obsolete {
		viewObsolete(s, o, flags)
	}
	s.Gap()
	viewAdvice(s, r)
	viewNext(s, r, suggest, flags)
}

// awaitsPods reports whether --apply would measure again, and set more than the report shows.
func (r tuneReport) awaitsPods() bool { return r.Timing == nil && r.needsPods }

// readNoSettings reports whether the settings of all members are unknown, as they are without pods.
func (r tuneReport) readNoSettings() bool {
	return r.Facts != nil && len(r.Facts.Members) > 0 && !slices.ContainsFunc(r.Facts.Members, func(m tune.Member) bool { return m.Unread == "" })
}

// viewMeasured shows the header, and the two times that decide the timeouts.
func viewMeasured(s *render.Screen, r tuneReport) {
	if sim := r.Simulated; sim != nil {
		s.Header("simulated", etcd.Count(sim.Members, "member"), "etcd "+sim.Version,
			"round trip "+render.Duration(sim.RTT), "fsync "+latencyText(sim.Fsync, "not given"))
		return
	}
	cli.ViewEtcd(s, r.Cluster, r.Way)
	if r.Facts == nil {
		return
	}
	if r.RTT.Value != nil && len(r.Facts.Members) > 1 {
		s.Fact("round trip", roundTripText(r))
	}
	for _, m := range r.Facts.Members {
		if sameTime(m.Fsync, r.Fsync) {
			s.Fact("fsync", render.Duration(*m.Fsync.Value)+" (p99) on "+m.Name+", the slowest measured disk")
			return
		}
	}
}

func sameTime(a, b tune.Fact[time.Duration]) bool {
	return a.Value != nil && b.Value != nil && *a.Value == *b.Value
}

// roundTripText describes the longest round trip, which must be known.
func roundTripText(r tuneReport) string {
	text := render.Duration(*r.RTT.Value)
	if r.RTTIsLimit {
		return "less than " + text
	}
	if at := slices.IndexFunc(r.Measured, func(d tune.Distance) bool { return d.RTT == *r.RTT.Value }); at >= 0 {
		text += " between " + r.Measured[at].A + " and " + r.Measured[at].B
	}
	if len(r.Measured) > 1 {
		text += fmt.Sprintf(", the longest of %d measured pairs", len(r.Measured))
	}
	return text
}

// viewTuneDetails shows what only -o wide has.
func viewTuneDetails(s *render.Screen, r tuneReport, flags command.Flags) {
	if r.Facts != nil {
		viewRoundTrips(s, r.Facts.RTTs)
		viewDisks(s, r.Facts.Members)
	}
	if e := r.Effects; e != nil {
		s.Gap()
		s.Notice(effectsText(*r.Timing, *e))
	}
	viewRestarts(s, r.Steps, flags)
	if r.KubeadmPatch != "" {
		s.Title("the suggested values, for kubeadm:")
		s.Command(strings.TrimSuffix(r.KubeadmPatch, "\n"))
	}
}

func viewAdvice(s *render.Screen, r tuneReport) {
	s.Result(adviceTone(r.Level), string(r.Level), strings.TrimPrefix(r.Summary, string(r.Level)+" "))
	for _, reason := range r.Reasons {
		s.Item(reason, render.Plain)
	}
}

// mostUnmeasured is how many missing measurements the default screen names. A dead member causes one for each other member.
const mostUnmeasured = 3

// viewUnmeasured shows the notes on what is missing; with -o wide, all notes.
func viewUnmeasured(s *render.Screen, r tuneReport) {
	var missing []string
	for _, note := range r.Notes {
		if what, ok := strings.CutPrefix(note, "not measured: "); ok {
			missing = append(missing, what)
		} else if s.Wide || slices.Contains(r.silent, note) {
			s.Finding(render.Dim, "note", note)
		}
	}
	if left := len(missing) - mostUnmeasured; left > 1 && !s.Wide {
		missing = append(missing[:mostUnmeasured], fmt.Sprintf("%d more; -o wide shows all", left))
	}
	for _, what := range missing {
		s.Finding(render.Dim, "not measured", what)
	}
}

// withoutChanges returns the verdict on a report that suggests nothing. Its settings may not be known.
func withoutChanges(r tuneReport) string {
	if r.Level == tune.LevelKeep {
		return "the settings fit; there is nothing to change"
	}
	return "no value is suggested"
}

// viewNext shows the one step that follows the verdict. suggested means that the screen has the values to set.
func viewNext(s *render.Screen, r tuneReport, suggested bool, flags command.Flags) {
	switch {
	case r.unexplained():
		viewUnsteady(s, r, flags)
	case r.needsPods:
		s.Next("Next", "allow temporary pods, to measure every pair: "+rerun.Add("--yes").With(flags))
	case r.Level == tune.LevelUnknown && r.readNoSettings():
		s.Next("Next", "read the settings on etcd's machine, as root: "+hint.OnANode.With(flags))
	case !suggested && (r.Level == tune.LevelKeep || r.Level == tune.LevelUnknown):
	case !suggested:
		s.Next("Next", "see what to set, and why: "+command.New(command.Cluster, "tune", "--suggest").With(flags))
	case len(r.Changes()) == 0:
		s.Note(withoutChanges(r), render.Plain)
	case r.Patch != nil:
		s.Next("Next", "print the steps for each machine: "+rerun.Add("--apply").Without("--suggest").With(flags))
	case r.canApply:
		s.Next("Next", "set these values: "+command.New(command.Kubernetes, "tune", "--apply").With(flags))
	default:
		s.Next("Next", "add -o patch, to print the changes and the order of the restarts")
	}
}

func viewLines(s *render.Screen, text string) {
	for line := range strings.Lines(text) {
		s.Line(render.Cell{Text: strings.TrimSuffix(line, "\n")})
	}
}

// viewRemoved shows one line for each flag that the version does not have.
func viewRemoved(s *render.Screen, r tuneReport) {
	switch {
	case r.ForVersion == "" || len(r.Removed) > 0:
	case r.Facts != nil && len(r.Facts.Members) == 0:
		s.Finding(render.Dim, "upgrade", "which flags etcd "+r.ForVersion+" does not have is unknown: no member was found")
	default:
		s.Finding(render.Good, "upgrade", "etcd "+r.ForVersion+" has every flag that is set")
	}
	for _, m := range r.Removed {
		if m.Missing != "" {
			s.Finding(render.Dim, m.Member, "its flags are not known: "+m.Missing)
		}
		for _, f := range m.Flags {
			s.Finding(adviceTone(f.Level), m.Member, f.Flag+": "+f.Reason)
		}
	}
}

// viewRoundTrips shows every measurement.
func viewRoundTrips(s *render.Screen, shown []tune.RTT) {
	pairs := render.Table{Columns: rttColumns}
	for _, r := range shown {
		method, confidence := string(r.Method), r.Confidence+r.P50.Missing
		if s.TTY && confidence != "" && !strings.Contains(confidence, " ") { // "±700µs" needs no line of its own
			method, confidence = method+" "+confidence, ""
		}
		row := []render.Cell{{Text: r.From}, {Text: r.To}, {Text: latencyText(r.P50, "?")}, {Text: latencyText(r.P99, "?")}, {Text: strconv.Itoa(r.Samples)}, {Text: method}, {Text: cli.Dash(confidence)}}
		if r.AtMost > 0 {
			row[2].Text = "<" + render.Duration(r.AtMost)
		}
		pairs.Rows = append(pairs.Rows, row)
	}
	if len(pairs.Rows) > 0 {
		s.Gap()
		s.Table(pairs)
	}
}

func viewDisks(s *render.Screen, members []tune.Member) {
	if len(members) == 0 {
		return
	}
	s.Gap()
	disks := render.Table{Columns: diskColumns}
	for _, m := range members {
		role := map[bool]string{true: "leader", false: "follower"}[m.Leader]
		if m.Learner {
			role = "learner"
		}
		disks.Rows = append(disks.Rows, []render.Cell{{Text: m.Name}, {Text: cli.Dash(m.Node)}, {Text: role}, {Text: latencyText(m.Fsync, "?")}, {Text: latencyText(m.Commit, "?")}, {Text: cli.Dash(cmp.Or(m.Fsync.Missing, m.Commit.Missing))}})
	}
	s.Table(disks)
}

func adviceTone(level tune.Level) render.Tone {
	switch level {
	case tune.LevelKeep:
		return render.Good
	case tune.LevelUnknown:
		return render.Dim
	case tune.LevelCritical:
		return render.Bad
	}
	return render.Warn
}

// effectsText returns what else an election timeout changes.
func effectsText(t tune.Timing, e tune.Effects) string {
	return fmt.Sprintf("election-timeout=%d: without a leader for %s to %s when it fails, a request fails after %s, a connection to a member after %s, no lease is shorter than %s",
		t.Election.Milliseconds(), render.Duration(e.FailoverMin), render.Duration(e.FailoverMax),
		render.Duration(e.RequestTimeout), render.Duration(e.PeerDialTimeout), render.Duration(e.MinLeaseTTL))
}

// viewItems shows the settings to change, and always heartbeat-interval and election-timeout; with -o wide it
// shows all. It returns how many it left out because they could not be judged.
func viewItems(s *render.Screen, items []tune.Item) (unjudged int) {
	table := render.Table{Columns: tuneColumns}
	for _, item := range items {
		timing := item.Flag == "heartbeat-interval" || item.Flag == "election-timeout"
		switch {
		case timing, s.Wide, item.Level != tune.LevelKeep && item.Level != tune.LevelUnknown:
			table.Rows, table.Marks = append(table.Rows, itemRow(item)), append(table.Marks, adviceTone(item.Level))
		case item.Level == tune.LevelUnknown:
			unjudged++
		}
	}
	s.Gap()
	s.Table(table)
	return unjudged
}

// itemRow returns a cell for each of tuneColumns.
func itemRow(item tune.Item) []render.Cell {
	return []render.Cell{
		{Text: item.Flag}, {Text: currentText(item.Current)}, {Text: cli.Dash(item.Suggested)},
		{Text: string(item.Level), Tone: adviceTone(item.Level)},
		{Text: cli.Dash(item.Default)}, {Text: item.Source}, {Text: item.Reason},
	}
}

// currentText returns the current value. It names the members only if they differ.
func currentText(current []tune.Current) string {
	var texts []string
	for _, c := range current {
		text := cli.Dash(c.Value)
		if c.Missing != "" {
			text = "?"
		}
		if c.Pending != nil {
			text += " (then " + cli.Dash(*c.Pending) + ")"
		}
		if len(current) > 1 {
			text = strings.Join(c.Members, ",") + ": " + text
		}
		texts = append(texts, text)
	}
	return cli.Dash(strings.Join(texts, "; "))
}

func viewWrites(s *render.Screen, writes []tune.WriteCost) {
	table := render.Table{Columns: writeColumns}
	for _, w := range writes {
		var note string
		switch {
		case w.Current:
			note = "now"
		case w.Latency.Value == nil:
		case w.Assumed > 0:
			note = etcd.Count(w.Assumed, "more member") + ", as far as the farthest"
		}
		if w.Latency.Value == nil {
			note = strings.TrimPrefix(note+"; not measured: "+w.Latency.Missing, "; ")
		}
		table.Rows = append(table.Rows, []render.Cell{
			{Text: strconv.Itoa(w.Members)}, {Text: strconv.Itoa(w.CanLose)}, {Text: latencyText(w.Latency, "?")}, {Text: note},
		})
	}
	s.Gap()
	s.Table(table)
}

func latencyText(f tune.Fact[time.Duration], unknown string) string {
	if f.Value == nil {
		return unknown
	}
	return render.Duration(*f.Value)
}

const restartsTitle = "restart one member at a time; wait until it is healthy before the next:"

func viewRestarts(s *render.Screen, steps []tune.Step, flags command.Flags) {
	if len(steps) == 0 {
		return
	}
	s.Title(restartsTitle)
	for _, line := range restartLines(steps) {
		s.Item(line, render.Plain)
	}
	s.Note("the leader is last, and may change with each restart: "+hint.SeeStatus.With(flags), render.Dim)
}

// restartLines returns one line for all members that get the same settings in the same pass.
func restartLines(steps []tune.Step) (lines []string) {
	for i := 0; i < len(steps); {
		first, names := steps[i], []string{}
		for ; i < len(steps) && steps[i].Pass == first.Pass && steps[i].Set == first.Set; i++ {
			names = append(names, steps[i].Member)
		}
		lines = append(lines, fmt.Sprintf("pass %d: %s: heartbeat-interval=%d, election-timeout=%d", first.Pass, strings.Join(names, ", "),
			first.Set.Heartbeat.Milliseconds(), first.Set.Election.Milliseconds()))
	}
	return lines
}

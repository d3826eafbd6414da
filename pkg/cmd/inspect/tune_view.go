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

// viewTune shows the verdict and the measurements; with suggest, what to set instead of the disks. The rest is for -o wide.
func viewTune(s *render.Screen, r tuneReport, suggest bool, flags command.Flags) {
	viewAdvice(s, r)
	if e := r.Effects; e != nil && s.Wide {
		s.Item(effectsText(*r.Timing, *e), render.Plain)
	}
	viewRemoved(s, r)
	var unjudged []string
	if suggest || s.Wide {
		s.Line()
		unjudged = viewItems(s, r.Items)
	}
	if r.Facts != nil {
		viewRoundTrips(s, r.Facts.RTTs)
		if !suggest || s.Wide {
			viewDisks(s, r.Facts.Members)
		}
	}
	if r.Simulated != nil || s.Wide {
		s.Line()
		viewWrites(s, r.Writes)
	}
	if s.Wide {
		viewRestarts(s, r.Steps, flags)
		if r.Patch != nil {
			s.Line()
			viewPatch(s, *r.Patch)
		}
		if r.KubeadmPatch != "" {
			s.Line()
			s.Line(render.Cell{Text: "the suggested values, for kubeadm:", Tone: render.Strong})
			viewLines(s, "  ", r.KubeadmPatch)
		}
	}
	s.Line()
	if len(unjudged) > 0 {
		s.Text(0, "note: could not be judged (-o wide shows why): "+strings.Join(unjudged, ", "), render.Dim)
	}
	viewUnmeasured(s, r, flags)
	viewNext(s, r, suggest || s.Wide, flags)
	for _, o := range r.Obsolete {
		viewObsolete(s, o, flags)
	}
	viewUnsteady(s, r, flags)
}

func viewAdvice(s *render.Screen, r tuneReport) {
	s.Say(2, s.State(string(r.Level), adviceTone(r.Level)), render.Cell{Text: ": " + r.Summary, Tone: render.Strong})
	if sim := r.Simulated; sim != nil {
		s.Item(fmt.Sprintf("simulated: %s of etcd %s, round trip %s, fsync %s",
			etcd.Count(sim.Members, "member"), sim.Version, render.Duration(sim.RTT), latencyText(sim.Fsync, "not measured")), render.Plain)
	}
	for _, reason := range r.Reasons {
		s.Item(reason, render.Plain)
	}
}

// viewUnmeasured shows the notes on what is missing; with -o wide, all notes.
func viewUnmeasured(s *render.Screen, r tuneReport, flags command.Flags) {
	for _, note := range r.Notes {
		if s.Wide || strings.HasPrefix(note, "not measured: ") || slices.Contains(r.silent, note) {
			s.Text(0, "note: "+note, render.Dim)
		}
	}
	if r.needsPods {
		s.Line(render.Cell{Text: "to measure every pair, allow temporary pods: " + rerun.Add("--yes").With(flags)})
	}
}

// withoutChanges returns the verdict on a report that suggests nothing. Its settings may not be known.
func withoutChanges(r tuneReport) string {
	if r.Level == tune.LevelKeep {
		return "the settings fit; there is nothing to change"
	}
	return "no value is suggested"
}

func viewNext(s *render.Screen, r tuneReport, suggested bool, flags command.Flags) {
	switch {
	case !suggested:
		s.Text(0, "note: what to set, flag by flag: --suggest; all details: -o wide", render.Dim)
	case len(r.Changes()) == 0:
		s.Line(render.Cell{Text: withoutChanges(r)})
	case r.Timing == nil && r.needsPods: // --apply would measure, and set more than is shown
	case r.Patch != nil:
		if !s.Wide {
			viewPatch(s, *r.Patch)
		}
		s.Line(render.Cell{Text: "to print the steps for each machine: "}, render.Cell{Text: rerun.Add("--apply").Without("--suggest").With(flags), Tone: render.Strong})
	case r.canApply:
		s.Line(render.Cell{Text: "to set these values: "}, render.Cell{Text: command.New(command.Kubernetes, "tune", "--apply").With(flags), Tone: render.Strong})
	default:
		s.Text(0, "note: the changes to make, and the order of the restarts: -o patch", render.Dim)
	}
}

func viewLines(s *render.Screen, indent, text string) {
	for line := range strings.Lines(text) {
		s.Line(render.Cell{Text: indent + strings.TrimSuffix(line, "\n")})
	}
}

// viewRemoved shows one line for each flag that the version does not have.
func viewRemoved(s *render.Screen, r tuneReport) {
	if r.ForVersion != "" && len(r.Removed) == 0 {
		text := "etcd " + r.ForVersion + " has every flag that is set"
		if r.Facts != nil && len(r.Facts.Members) == 0 {
			text = "which flags etcd " + r.ForVersion + " does not have is unknown: no member was found"
		}
		s.Item(text, render.Plain)
	}
	for _, m := range r.Removed {
		if m.Missing != "" {
			s.Item(fmt.Sprintf("%s: its flags are not known: %s", m.Member, m.Missing), render.Plain)
		}
		for _, f := range m.Flags {
			s.Item(fmt.Sprintf("%s: %s: %s", m.Member, f.Flag, f.Reason), adviceTone(f.Level))
		}
	}
}

// viewRoundTrips shows the slower direction of each pair; with -o wide, every measurement.
func viewRoundTrips(s *render.Screen, shown []tune.RTT) {
	pairs := render.Table{Columns: rttColumns}
	if !s.Wide {
		shown = slowerDirections(tune.Best(shown))
	}
	for _, r := range shown {
		method, confidence := string(r.Method), r.Confidence
		if s.Wide { // otherwise a note has the reason
			confidence += r.P50.Missing
		}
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
		s.Line()
		s.Table(pairs)
	}
}

func slowerDirections(all []tune.RTT) (kept []tune.RTT) {
	for _, r := range all {
		back := slices.IndexFunc(kept, func(k tune.RTT) bool { return k.From == r.To && k.To == r.From })
		if back < 0 {
			kept = append(kept, r)
		} else if *r.P50.Value > *kept[back].P50.Value { // Best returns two directions only if both are known
			r.From, r.To = r.To, r.From // so that a pair keeps its place from run to run
			kept[back] = r
		}
	}
	return kept
}

func viewDisks(s *render.Screen, members []tune.Member) {
	if len(members) == 0 {
		return
	}
	s.Line()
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
// shows all. It returns the flags that it left out because they could not be judged.
func viewItems(s *render.Screen, items []tune.Item) (unjudged []string) {
	table := render.Table{Columns: tuneColumns}
	for _, item := range items {
		timing := item.Flag == "heartbeat-interval" || item.Flag == "election-timeout"
		switch {
		case timing, s.Wide, item.Level != tune.LevelKeep && item.Level != tune.LevelUnknown:
			table.Rows = append(table.Rows, itemRow(s, item))
		case item.Level == tune.LevelUnknown:
			unjudged = append(unjudged, item.Flag)
		}
	}
	s.Table(table)
	return unjudged
}

// itemRow returns a cell for each of tuneColumns.
func itemRow(s *render.Screen, item tune.Item) []render.Cell {
	return []render.Cell{
		{Text: item.Flag}, {Text: currentText(item.Current)}, {Text: cli.Dash(item.Suggested)},
		s.State(string(item.Level), adviceTone(item.Level)),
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
	s.Line()
	s.Line(render.Cell{Text: restartsTitle, Tone: render.Strong})
	for _, line := range restartLines(steps) {
		s.Item(line, render.Plain)
	}
	s.Text(0, "note: the leader is last, and may change with each restart: "+render.Whole(hint.SeeStatus.With(flags)), render.Dim)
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

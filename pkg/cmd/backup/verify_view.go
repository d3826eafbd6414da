package backup

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verify"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
)

// state is a row that says how something is.
type state struct {
	tone       render.Tone
	word, text string
}

func (st state) isFinding() bool { return st.tone == render.Warn || st.tone == render.Bad }

// checked is what verify shows of an archive.
type checked struct {
	verify.Result
	location string
	timeline string // of --timeline
	whole    outcome
	flags    command.Flags
	ofAgent  bool
	unlisted error // about the timelines that are too damaged to be listed
}

// okOr returns the word for a part that is in order. Only a run whose verdict is ok says "ok".
func okOr(word string, code verdict.Code) string {
	if code == verdict.OK {
		return "ok"
	}
	return word
}

// view ends with the verdict. If that is ok, only warnings follow it.
func (c checked) view(s *render.Screen) {
	s.Header(c.location)
	if s.Wide {
		for _, t := range c.Timelines {
			viewRead(s, t)
		}
		s.Gap()
	} else {
		c.viewTotals(s)
	}
	code := c.whole.Verdict
	if code == verdict.Lost && !s.Wide { // what was read follows from it
		c.whole.view(s, c.flags, c.ofAgent)
		return
	}
	others := c.whole // the rows below show what the reading has found
	others.Findings = slices.DeleteFunc(slices.Clone(others.Findings), func(f verdict.Finding) bool { return f.Read })
	decides := len(others.Findings) > 0 && others.Findings[0].Code == code
	if c.HasBase && !decides {
		viewFindings(s, others.Findings)
	}
	if c.endsWithRebuild() {
		c.viewStates(s)
		viewRebuild(s, c.Rebuild, code, c.flags)
	} else {
		viewRebuild(s, c.Rebuild, code, c.flags)
		c.viewStates(s)
	}
	switch {
	case decides:
		others.view(s, c.flags, c.ofAgent)
	case c.unlisted != nil:
		s.Result(render.Bad, "damaged", "a timeline can't be listed, so it was not read")
	case code == verdict.Failed:
		s.Result(render.Bad, "failed", cmp.Or(c.Reading.Failure, "not everything could be checked"))
	case slices.ContainsFunc(c.Timelines, func(t verify.Timeline) bool { return len(t.Faults) > t.OtherKey }):
		cli.ViewFix(s, c.whole.Findings[0].Fix.With(c.flags))
	}
}

// endsWithRebuild reports whether the verdict on a rebuild matters more than the verdict on the data.
func (c checked) endsWithRebuild() bool {
	if slices.ContainsFunc(c.Timelines, verify.Timeline.IsDamaged) || c.Reading.LacksKey {
		return false
	}
	return rebuildState(c.Rebuild).isFinding()
}

// viewTotals shows what was read in all timelines, and the proof of the newest data.
func (c checked) viewTotals(s *render.Screen) {
	var bases, segments, bytes int64
	newest, until := c.Newest()
	faults := false
	for _, t := range c.Timelines {
		bases, segments, bytes = bases+int64(t.Bases), segments+int64(t.Segments), bytes+t.Bytes
		faults = faults || len(t.Faults) > 0
	}
	s.Fact("read", fmt.Sprintf("%s and %s of changes, %s", s.Count(bases, "full backup"), s.Count(segments, "file"), render.Bytes(bytes)))
	if newest.Verification == nil {
		if !slices.ContainsFunc(c.Timelines, verify.Timeline.LacksKey) {
			s.Fact("restores", "nothing: there is no complete full backup")
		}
		return
	}
	if faults { // it may take hours to read the archive again with -o wide
		for _, span := range lastRows(s, newest.Spans, "restores") {
			s.Fact("restores", fmt.Sprintf("revisions %d to %d, up to %s", span.First, span.Last, s.When(span.To)))
		}
		return
	}
	reach := "up to " + s.When(until)
	if c.HasGaps() {
		reach += ", but not every moment before; -o wide shows which"
	}
	s.Fact("restores", reach)
	cli.ViewOrigin(s, newest.Origin)
	if len(newest.Proofs) > 0 {
		last := slices.MaxFunc(newest.Proofs, func(a, b restore.Proof) int { return cmp.Compare(a.Revision, b.Revision) })
		cli.ViewProof(s, &last, last.Revision)
	}
}

// viewRead shows for -o wide what was read in one timeline.
func viewRead(s *render.Screen, t verify.Timeline) {
	s.Title("timeline " + string(t.Timeline))
	s.Fact("read", fmt.Sprintf("%s, %s, %s", etcd.Count(t.Bases, "base"), etcd.Count(t.Segments, "segment"), render.Bytes(t.Bytes)))
	if t.Indexes > 0 {
		s.Fact("index", etcd.Count(t.Indexes, "file"))
	}
	for _, p := range t.BadIndexes {
		if p.Harmless && !t.LacksKey() {
			s.Item(p.Object+" is not needed, and is ignored: "+p.Error, render.Dim)
		}
	}
	if t.Opened {
		s.Fact("revisions", fmt.Sprintf("%d in segments, each one above the one before", t.Changes))
	}
	if len(t.Faults) == 0 {
		cli.ViewOrigin(s, t.Origin)
	}
	for _, span := range t.Spans {
		s.Fact("restores", fmt.Sprintf("%d to %d", span.First, span.Last))
	}
	if len(t.Spans) == 0 && !t.LacksKey() {
		s.Fact("restores", "nothing: there is no complete full backup")
	}
	for _, p := range t.Proofs {
		cli.ViewProof(s, &p, p.Revision)
	}
	if t.Deep && len(t.Proofs) == 0 {
		s.Fact("hashes", "none to compare with: the writer has not stored any before the last change")
	}
}

// viewStates shows one row for all timelines that are in order, and then one for each other.
func (c checked) viewStates(s *render.Screen) {
	fine, opened := 0, true
	for _, t := range c.Timelines {
		if t.Bases > 0 && problemOf(t).tone != render.Bad {
			fine, opened = fine+1, opened && t.Opened
		}
	}
	what, how := "the archive", " is complete, "
	faulty := slices.Contains([]verdict.Code{verdict.Damaged, verdict.NotVerified, verdict.Failed}, c.whole.Verdict)
	switch {
	case c.timeline != "":
		what = "timeline " + c.timeline
	case fine < len(c.Timelines):
		what = fmt.Sprintf("the data in %d of %d timelines", fine, len(c.Timelines))
	case faulty:
		what = "what was read of etcd's data"
	}
	if faulty || c.HasGaps() {
		how = " has no damage, "
	}
	if fine > 0 {
		s.Result(render.Good, okOr("intact", c.whole.Verdict), what+how+howRead(opened))
	}
	for _, word := range []string{"not compared", "empty", "not verified", "damaged"} { // the worst comes last
		for _, t := range c.Timelines {
			if problem := problemOf(t); problem.word == word {
				s.Result(problem.tone, word, problem.text)
				viewFaults(s, t)
			}
		}
	}
}

func howRead(opened bool) string {
	if opened {
		return "decrypted and read"
	}
	return "read as stored, not decrypted"
}

// problemOf returns what is wrong with a timeline, or the zero state.
func problemOf(t verify.Timeline) state {
	name := "timeline " + string(t.Timeline)
	switch {
	case t.LacksKey():
		return state{render.Bad, "not verified", "your keys don't open " + etcd.Count(t.OtherKey, "object") + " in " + name}
	case len(t.Faults) > 0:
		return state{render.Bad, "damaged", etcd.Count(len(t.Faults), "fault") + " in " + name}
	case t.NeedsIndex():
		return state{render.Bad, "damaged", "the index of " + name + "; its backups are intact, " + howRead(t.Opened)}
	case t.Bases == 0:
		return state{render.Warn, "empty", name + " has no full backup"}
	case t.Deep && !t.IsCompared():
		return state{render.Warn, "not compared", name + " was restored, but no hash of the members confirms it"}
	}
	return state{}
}

// viewFaults shows the reasons for a timeline's problem.
func viewFaults(s *render.Screen, t verify.Timeline) {
	var faults []string
	for _, f := range t.Faults {
		faults = append(faults, f.Object+": "+f.Error)
	}
	for _, p := range t.BadIndexes {
		if !p.Harmless && !t.LacksKey() {
			faults = append(faults, p.Object+": "+p.Error)
		}
	}
	shown := faults
	if !s.Wide && (s.TTY || t.LacksKey()) {
		shown = faults[:min(len(faults), fewRows)]
	}
	for _, fault := range shown {
		s.Item(fault, render.Bad)
	}
	if left := len(faults) - len(shown); left > 0 {
		s.Note("and "+s.Number(int64(left))+" more; -o wide shows all", render.Dim)
	}
	if t.OtherKey > 0 {
		s.Next("Fix", "repeat --identity for each key that the archive has had")
	}
}

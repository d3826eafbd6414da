package backup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// copiedArchive is the result for one archive.
type copiedArchive struct {
	From   string `json:"from"`
	To     string `json:"to"`
	DryRun bool   `json:"dryRun,omitempty"`
	store.CopyReport
	// Damaged says what is wrong in the copy after the run.
	Damaged []string `json:"damaged,omitempty"`
	outcome          // zero in a dry run
	Copy    string   `json:"-"` // the location of this archive in To
}

// copied is what copy shows.
type copied struct {
	archives []copiedArchive // at least one
	flags    command.Flags
}

// worst returns the archive whose verdict decides. It is the first if all are ok.
func (c copied) worst() copiedArchive {
	for _, codes := range [][]verdict.Code{{verdict.Lost, verdict.Damaged}, nil} {
		for _, a := range c.archives {
			if len(a.Findings) > 0 && (codes == nil || slices.Contains(codes, a.Verdict)) {
				return a
			}
		}
	}
	return c.archives[0]
}

// total adds up what is left out of all archives, and has a reason why one was not pruned.
func (c copied) total() (sum store.CopyReport) {
	for _, a := range c.archives {
		sum.LeftOut, sum.NotPruned = append(sum.LeftOut, a.LeftOut...), cmp.Or(sum.NotPruned, a.NotPruned)
		sum.OtherKey, sum.Unprotected, sum.Lost = sum.OtherKey+a.OtherKey, sum.Unprotected+a.Unprotected, sum.Lost+a.Lost
	}
	return sum
}

func (c copied) exit() error {
	switch sum, worst := c.total(), c.worst(); {
	case len(sum.LeftOut) > 0:
		return cli.ExitWith(cli.ExitDamaged)
	case len(worst.Findings) > 0:
		return exitFor(worst.Verdict)
	case sum.NotPruned != "":
		return cli.ExitWith(cli.ExitError)
	}
	return nil
}

func (c copied) view(s *render.Screen) {
	s.Header(c.archives[0].From)
	for _, a := range c.archives {
		if len(c.archives) > 1 {
			s.Title(a.Archive.String())
		}
		a.view(s)
	}
	if len(c.archives) > 1 {
		s.Gap()
	}
	switch sum, worst := c.total(), c.worst(); {
	case len(sum.LeftOut) > 0:
		viewFindings(s, worst.Findings)
		c.viewIncomplete(s, sum)
	case len(worst.Findings) > 0:
		s.Fact("copy", "in "+worst.To+", which has all that the source can give")
		worst.outcome.view(s, worst.flagsForCopy(c.flags), false)
	case sum.NotPruned != "":
		s.Result(render.Warn, "not pruned", "the copy in "+worst.To+" is up to date, but "+sum.NotPruned)
	case worst.DryRun:
		cli.NothingChanged(s)
	default:
		s.Result(render.Good, "ok", "the copy in "+worst.To+" is up to date")
	}
}

func (c copied) viewIncomplete(s *render.Screen, sum store.CopyReport) {
	switch {
	case sum.OtherKey > 0:
		s.Result(render.Bad, "incomplete", "no given key opens "+s.Count(int64(sum.OtherKey), "object"))
		s.Next("Fix", "run this again, with one more --identity for each earlier key")
	case sum.Lost == len(sum.LeftOut):
		s.Result(render.Bad, "incomplete", "the source has lost backups that the copy doesn't have either")
		s.Next("Next", command.Textf("see what is lost: %s", hint.SeeBackups).With(c.flags).String())
	case sum.Unprotected == len(sum.LeftOut):
		s.Result(render.Bad, "incomplete", "the copy lacks "+s.Count(int64(sum.Unprotected), "full backup")+" from before the encryption or the signature")
		s.Next("Fix", command.Textf("delete them from the source if you don't need them; or, if you trust them, copy them too: %s",
			rerun.Overrule(rerun.Unprotected)).With(c.flags).String())
	default:
		s.Result(render.Bad, "incomplete", "the copy lacks "+s.Count(int64(len(sum.LeftOut)), "object")+" that can't be read")
		s.Next("Next", command.Textf("see what is damaged: %s", hint.SeeDamage).With(c.flags).String())
	}
}

// flagsForCopy returns the flags with which a next step reads the copy, and not the source.
func (a copiedArchive) flagsForCopy(flags command.Flags) command.Flags {
	flags.Archive = slices.Clone(flags.Archive)
	if i := slices.Index(flags.Archive, "--archive"); i >= 0 {
		flags.Archive[i+1] = a.Copy
	}
	return flags
}

func (a copiedArchive) view(s *render.Screen) {
	if a.DryRun {
		s.Fact("to", a.To)
		s.Fact("adds", countsText(s, a.Missing))
	} else {
		s.Fact("added", countsText(s, a.Added))
	}
	switch {
	case a.NewKeys:
		s.Fact("keys", "encrypted for the keys of --recipient only")
	case a.Encrypted:
		s.Fact("keys", "the same as before")
	default:
		s.Fact("keys", "none: it is not encrypted, and contains every Secret")
	}
	if a.NotKept > 0 { // also in a run without rules, which would otherwise look as if the copy had everything
		s.Fact("skipped", s.Count(int64(a.NotKept), "old object")+", by these or earlier --keep rules")
	}
	if s.Wide {
		a.viewDetails(s)
	}
	if a.Pruned > 0 {
		s.Fact("deleted", s.Count(int64(a.Pruned), "old object")+", "+render.Bytes(a.PrunedBytes))
	}
	if !a.Until.IsZero() {
		s.Fact("restores", "up to "+s.When(a.Until))
	}
	if a.OldWriter {
		s.Finding(render.Warn, "signed", "as before, so whoever has the old key and can write there can forge a backup")
		s.Note("For a new signing key, make a new copy with the new key file as a second --identity.", render.Plain)
	}
	if len(a.Spared) > 0 {
		s.Finding(render.Warn, "changed", "in the source, so the copy keeps its own: "+store.FirstOf(a.Spared))
	}
	var leftOut []string
	for _, object := range a.LeftOut {
		leftOut = append(leftOut, object.Name+": "+object.Reason)
	}
	viewProblems(s, "left out", leftOut)
	if len(a.Damaged) > 1 { // the verdict names the first
		viewProblems(s, "in the copy", a.Damaged)
	}
	if a.Note != "" {
		cli.ViewNotes(s, warning.State, []string{a.Note})
	}
}

func (a copiedArchive) viewDetails(s *render.Screen) {
	if a.Writer != "" {
		s.Fact("writer", a.Writer)
	}
	if a.Vanished > 0 {
		s.Fact("skipped", s.Count(int64(a.Vanished), "object")+" that the source has pruned meanwhile")
	}
}

// viewProblems shows the first of some problems, or with -o wide all.
func viewProblems(s *render.Screen, label string, problems []string) {
	for i, problem := range problems {
		if i == 2 && !s.Wide {
			s.Note("and "+s.Count(int64(len(problems)-i), "other")+"; -o wide shows all", render.Dim)
			return
		}
		s.Finding(render.Bad, label, problem)
	}
}

func countsText(s *render.Screen, n store.CopyCounts) string {
	var parts []string
	for _, kind := range []struct {
		count    int
		noun, of string
	}{{n.Bases, "full backup", ""}, {n.Segments, "file", " of changes"}, {n.NodeFiles, "set", " of node files"}} {
		if kind.count > 0 {
			parts = append(parts, s.Count(int64(kind.count), kind.noun)+kind.of)
		}
	}
	if len(parts) == 0 {
		return "no new backups"
	}
	return render.Bytes(n.Bytes) + " in " + strings.Join(parts, ", ")
}

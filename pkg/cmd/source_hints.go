package cmd

import (
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// sourceRules are for the errors of package source.
var sourceRules = rules{
	as(func(*source.MomentError) []command.Text { // only a restore finds that out after it has read its flags
		return texts("run this: %s", rerun.Set("--to-time", rerun.Moment))
	}),
	as(func(err *source.UnclearTimeError) []command.Text {
		return texts("write the date and time instead of %s; by this machine's clock it is %s", err.Text, render.Time(err.Time))
	}),
	as(func(err *source.ClocksError) []command.Text {
		changed := slices.Concat([]string{"tail"}, archiveArgs(err.Archive), []string{"--from", fmt.Sprint(int64(err.First)), "--to", fmt.Sprint(int64(err.Last))})
		return append(texts("see what changed between these revisions: %s", command.New(command.Nothing, changed...)),
			command.Textf("then choose one of them: %s", toRevision))
	}),
	ofType[*source.AgentFolderError]("copy or mount that folder here, then run this: %s", rerun.Set("--archive", rerun.Dir)),
	is(source.ErrNoScratch, "choose a folder with free space: %s", rerun.Set("--scratch-dir", rerun.Dir)),
	is(source.ErrNoLocation, "run this: %s", rerun.Set("--archive", rerun.Location)),
	is(source.ErrNoTimes, "run this: %s", toRevision),
	is(source.ErrNoChanges, "run this: %s", rerun.Without("--from")),
	is(source.ErrSigned, "%s", signPublicHint),
	ofType[*source.WriterError]("%s", signPublicHint),
	badNameToRead,
	as(func(err *source.NoArchiveError) []command.Text {
		if len(err.Others) == 0 {
			return texts("correct the location, or take a first backup there: %s", takeBase)
		}
		return texts("choose one of %s: %s", err.Names(), archiveAgain(err.Others[0]))
	}),
	as(func(err *source.SeveralArchivesError) []command.Text {
		return texts("choose one: %s", archiveAgain(err.Matching[0]))
	}),
	ofType[*source.NoTimelineError]("choose one from this list: %s", seeBackups),
	as(func(err *source.SeveralTimelinesError) []command.Text {
		return texts("this restores the newest: %s", rerun.Set("--timeline", rerun.From(&err.Newest)))
	}),
	ofType[*source.DamagedTimelineError]("choose another timeline from this list: %s; then run this: %s", seeBackups, rerun.Set("--timeline", rerun.Timeline)),
	as(func(err *source.LostTimelineError) []command.Text {
		return texts("see what is damaged: %s; or use the older timeline: %s", seeDamage, rerun.Set("--timeline", rerun.From(&err.Older)))
	}),
	as(func(err *source.LostStateError) []command.Text {
		return texts("see what is damaged: %s; or use that older state: %s", seeDamage, rerun.Set("--to-revision", rerun.From(&err.Readable)).Without("--latest"))
	}),
	as(func(err *source.NoBaseError) []command.Text {
		if err.Damage != nil {
			return texts("see what is damaged: %s", seeDamage)
		}
		return texts("use another archive or a snapshot file; or, if etcd still runs, take one: %s", takeBase)
	}),
}

func badNameToRead(f failure) []command.Text {
	if !has[*source.NameError](f.err) {
		return nil
	}
	return texts("see which archives there are: %s", seeLocation(f.flags))
}

// unclearSource reports whether an error of package source is a usage error.
func unclearSource(f failure) bool {
	return f.is(source.ErrNoLocation, source.ErrNoTimes, source.ErrSigned) || has[*source.MomentError](f.err) || has[*source.WriterError](f.err) ||
		has[*source.NameError](f.err) || has[*source.SeveralArchivesError](f.err) || has[*source.SeveralTimelinesError](f.err)
}

package cmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/internal/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/internal/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
)

// withSourceHint adds the next step to an error of package source. It returns other errors as they are.
func withSourceHint(err error) error {
	var (
		hinted       *hintedError
		moment       *source.MomentError
		unclear      *source.UnclearTimeError
		clocks       *source.ClocksError
		folder       *source.AgentFolderError
		writer       *source.WriterError
		name         *source.NameError
		noArchive    *source.NoArchiveError
		archives     *source.SeveralArchivesError
		noTimeline   *source.NoTimelineError
		timelines    *source.SeveralTimelinesError
		damaged      *source.DamagedTimelineError
		lostTimeline *source.LostTimelineError
		lostState    *source.LostStateError
		noBase       *source.NoBaseError
	)
	switch {
	case errors.As(err, &hinted):
	case errors.As(err, &moment): // only a restore finds that out after it has read its flags
		return badMoment(err, "--to-time")
	case errors.As(err, &unclear):
		return withHint(err, "write the date and time instead of %s; by this machine's clock it is %s", unclear.Text, render.Time(unclear.Time))
	case errors.As(err, &clocks):
		changed := slices.Concat([]string{"tail"}, archiveArgs(clocks.Archive), []string{"--from", fmt.Sprint(clocks.First), "--to", fmt.Sprint(clocks.Last)})
		return withHints(err, command.Textf("see what changed between these revisions: %s", command.New(command.Nothing, changed...)),
			command.Textf("then choose one of them: %s", toRevision))
	case errors.As(err, &folder):
		return withHint(err, "copy or mount that folder here, then run this: %s", rerun.Set("--archive", rerun.Dir))
	case errors.Is(err, source.ErrNoScratch):
		return withHint(err, "choose a folder with free space: %s", rerun.Set("--scratch-dir", rerun.Dir))
	case errors.Is(err, source.ErrNoLocation):
		return runThis(mistake{err}, rerun.Set("--archive", rerun.Location))
	case errors.Is(err, source.ErrNoChanges):
		return withHint(err, "run this: %s", rerun.Without("--from"))
	case errors.Is(err, source.ErrSigned), errors.As(err, &writer):
		return mistake{err}.hints(signPublicHint)
	case errors.As(err, &name):
		return mistake{err}.hint("see which archives there are: %s", command.New(command.Nothing, "backups", "--archive", "LOCATION"))
	case errors.As(err, &noArchive) && len(noArchive.Others) == 0:
		return withHint(err, "correct the location, or take a first backup there: %s", takeBase)
	case errors.As(err, &noArchive):
		return withHint(err, "choose one of %s: %s", noArchive.Names(), archiveAgain(noArchive.Others[0]))
	case errors.As(err, &archives):
		return mistake{err}.hint("choose one: %s", archiveAgain(archives.Matching[0]))
	case errors.As(err, &noTimeline):
		return withHint(err, "choose one from this list: %s", seeBackups)
	case errors.As(err, &timelines):
		return mistake{err}.hint("this restores the newest: %s", rerun.Set("--timeline", rerun.From(&timelines.Newest)))
	case errors.As(err, &damaged):
		return withHint(err, "choose another timeline from this list: %s; then run this: %s", seeBackups, rerun.Set("--timeline", rerun.Timeline))
	case errors.As(err, &lostTimeline):
		return withHint(err, "see what is damaged: %s; or use the older timeline: %s", seeDamage, rerun.Set("--timeline", rerun.From(&lostTimeline.Older)))
	case errors.As(err, &lostState):
		return withHint(err, "see what is damaged: %s; or use that older state: %s", seeDamage,
			rerun.Set("--to-revision", rerun.From(&lostState.Readable)).Without("--latest"))
	case errors.As(err, &noBase) && noBase.Damage != nil:
		return withHint(err, "see what is damaged: %s", seeDamage)
	case errors.As(err, &noBase):
		return withHint(err, "use another archive or a snapshot file; or, if etcd still runs, take one: %s", takeBase)
	}
	return err
}

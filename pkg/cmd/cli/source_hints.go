package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// otherMoment replaces the hints that name the flags of a restore, for the commands that don't have them.
func otherMoment(f Failure) []command.Text {
	lost, isLost := errors.AsType[*source.LostStateError](f.Err)
	between, isBetween := errors.AsType[*source.BetweenTimelinesError](f.Err)
	switch {
	case isBetween && (f.inPast() || strings.HasSuffix(f.path, " top")):
		return Texts("ask for revision %d, which is the last state before it, or for a later time", int64(between.Last))
	case !f.inPast():
		return nil
	case isLost:
		return Texts("see what is damaged: %s; or ask for revision %d, or an earlier one", SeeDamage, int64(lost.Readable))
	case f.is(restore.ErrAfterLatest, restore.ErrClocks):
		return Texts("ask for a revision from this list: %s", SeeBackups)
	case f.is(source.ErrNoTimes):
		return Texts("ask for a revision instead of a time")
	}
	return nil
}

// afterEndHints are for a time that a backup has not reached.
func afterEndHints(f Failure) []command.Text {
	err, ok := errors.AsType[*source.EndsError](f.Err)
	switch {
	case !ok:
		return nil
	case f.given("--until"):
		return Texts("read up to its end: %s", rerun.Without("--until"))
	case f.given("--since") && strings.HasSuffix(f.path, " undelete"):
		next := err.Last + 1
		return Texts("take all that was deleted after its end, even on purpose: %s", rerun.Set("--since", rerun.From(&next)))
	case f.given("--since"):
		return Texts("start earlier: %s", rerun.Set("--since", rerun.Moment))
	case f.given("--at"):
		return Texts("use a newer backup, or take the state at this one's end: %s", rerun.Without("--at"))
	}
	return Texts("use a newer backup, or ask for revision %d", err.Last)
}

// beforeStartHints are for a period that starts before an archive's changes.
func beforeStartHints(f Failure) (hints []command.Text) {
	err, ok := errors.AsType[*source.BeginsError](f.Err)
	if !ok {
		return nil
	}
	if number := err.Asked.Revision(); number > 0 {
		hints = Texts("a number is a revision; for a time that long ago, add its unit, such as %dm", number)
	}
	if f.given("--at") {
		return append(hints, command.Textf("begin where the archive does: %s", rerun.Set("--at", rerun.From(&err.First))))
	}
	return append(hints, command.Textf("begin where its changes do: %s", rerun.Set("--since", rerun.From(&err.First)).Without("--until")))
}

// notKeptHints are for a time between two states of an archive.
func notKeptHints(f Failure) []command.Text {
	err, ok := errors.AsType[*source.NotKeptError](f.Err)
	if !ok {
		return nil
	}
	at, others := render.Time(err.Time), command.Textf("or choose a time from this list: %s", SeeBackups)
	earlier := rerun.Set("--to-revision", rerun.From(&err.Revision)).Without("--at")
	switch {
	case !f.given("--at"):
		return append(Texts("ask for revision %d, which is the state of %s", err.Revision, at), others)
	case f.inPast():
		earlier = rerun.Set("--at", rerun.From(&err.Revision))
	}
	return append(Texts("use the last state before it, of %s: %s", at, earlier), others)
}

// sourceRules are for the errors of package source.
var sourceRules = rules{
	afterEndHints, beforeStartHints, notKeptHints,
	as(func(err *source.NoUnitError) []command.Text {
		return append(Texts("for a time that long ago, add its unit, such as %dm or %dh", err.Number, err.Number),
			command.Textf("for that revision, write %s%d", source.RevisionPrefix, err.Number))
	}),
	as(func(*source.MomentError) []command.Text { // only a restore finds that out after it has read its flags
		return Texts("run this: %s", rerun.Set("--at", rerun.Moment))
	}),
	as(func(err *source.UnclearTimeError) []command.Text {
		return Texts("write the date and time instead of %s; by this machine's clock it is %s", err.Text, render.Time(err.Time))
	}),
	as(func(err *source.ClocksError) []command.Text {
		changed := slices.Concat([]string{"tail"}, ArchiveArgs(err.Archive), []string{"--since", fmt.Sprint(int64(err.First)), "--until", fmt.Sprint(int64(err.Last))})
		return append(Texts("see what changed between these revisions: %s", command.New(command.Nothing, changed...)),
			command.Textf("then choose one of them: %s", toRevision))
	}),
	ofType[*source.AgentFolderError]("copy or mount that folder here, then run this: %s", rerun.Set("--archive", rerun.Dir)).and(
		command.Textf("or copy this program and the key file to that node, and run the command there as root")),
	as(func(err *source.SeveralFoundError) (hints []command.Text) {
		named := map[string]int{}
		for _, c := range err.Choices {
			named[c.ID.Name]++
		}
		for _, c := range err.Choices {
			choose := rerun.Set("--archive-name", rerun.From(&c.ID.Name))
			if c.ID.Name == "" || named[c.ID.Name] > 1 {
				choose = rerun.Set("--archive", rerun.From(&c.Location))
			}
			hints = append(hints, command.Textf("to read the one from %s: %s", c.From, choose))
		}
		return hints
	}),
	when(func(f Failure) bool { return has[*source.NotFoundError](f.Err) && !f.given("--identity") },
		"pass the key file, if it names the archive: %s", rerun.Set("--identity", rerun.File)).and(
		command.Textf("or name the archive: %s", rerun.Set("--archive", rerun.Location))),
	foundNothing,
	is(source.ErrNoScratch, "choose a folder with free space: %s", rerun.Set("--scratch-dir", rerun.Dir)),
	is(source.ErrNoLocation, "run this: %s", rerun.Set("--archive", rerun.Location)),
	is(source.ErrNoTimes, "run this: %s", toRevision),
	is(source.ErrNoChanges, "run this: %s", rerun.Without("--since", "--until")),
	is(source.ErrSigned, "%s", SignPublicHint).and(unprotectedHint),
	is(store.ErrNotEncrypting, "encrypt the backup: %s", rerun.Set("--recipient", rerun.Key).Without("--no-encryption")).and(newArchiveHint),
	is(store.ErrNotSigning, "sign the backup: %s", rerun.Set("--sign-key", rerun.File)).and(newArchiveHint),
	ofType[*source.WriterError]("%s", SignPublicHint),
	badNameToRead,
	snapshotsHints,
	ofType[*source.PackedDirError]("unpack it, then restore the folder that contains the folder member: %s",
		command.New(command.Nothing, "restore", "--from-data-dir", "DIR")).
		and(command.Textf("or give up the newest writes, and take only its database: %s", rerun.Overrule(rerun.NoChecksum))),
	is(snapshot.ErrLineEnds, `copy it again without a terminal, or undo the change and use repaired.db: perl -pe 's/\r\n/\n/' <FILE >repaired.db`),
	is(snapshot.ErrRecoded, "that has lost data, so copy the original again with scp; or write a new snapshot straight to a file: %s",
		command.New(command.Cluster, "backup")),
	as(func(err *source.ObjectError) []command.Text {
		if err.Exists {
			return Texts("a snapshot is read with --from-file, for example: %s", RestoreCommand(err.Address))
		}
		return Texts("correct the address; if it is that of an archive, pass it in --archive")
	}),
	as(func(err *source.NoArchiveError) []command.Text {
		if len(err.Others) == 0 {
			return Texts("correct the location, or take a first backup there: %s", TakeBase)
		}
		return Texts("choose one of %s: %s", err.Names(), archiveAgain(err.Others[0]))
	}),
	as(func(err *source.SeveralArchivesError) []command.Text {
		return Texts("choose one: %s", archiveAgain(err.Matching[0]))
	}),
	ofType[*source.NoTimelineError]("choose one from this list: %s", SeeBackups),
	ofType[*source.SeveralTimelinesError]("choose one of them: %s", rerun.Set("--timeline", rerun.Timeline)),
	as(func(err *source.BetweenTimelinesError) []command.Text {
		return Texts("use the last state before it: %s", rerun.Set("--to-revision", rerun.From(&err.Last)).Without("--at"))
	}),
	ofType[*source.DamagedTimelineError]("choose another timeline from this list: %s; then run this: %s", SeeBackups, rerun.Set("--timeline", rerun.Timeline)),
	as(func(err *source.LostTimelineError) []command.Text {
		return Texts("see what is damaged: %s; or use the older timeline: %s", SeeDamage, rerun.Set("--timeline", rerun.From(&err.Older)))
	}),
	as(func(err *source.LostStateError) []command.Text {
		return Texts("see what is damaged: %s; or use that older state: %s", SeeDamage, rerun.Set("--to-revision", rerun.From(&err.Readable)).Without("--latest"))
	}),
	as(func(err *source.NoBaseError) []command.Text {
		if err.Damage != nil {
			return Texts("see what is damaged: %s", SeeDamage)
		}
		return Texts("use another archive or a snapshot file; or, if etcd still runs, take one: %s", TakeBase)
	}),
}

// snapshotsHints are for a folder of snapshots in the place of an archive, or of one snapshot.
func snapshotsHints(f Failure) []command.Text {
	err, ok := errors.AsType[*source.SnapshotsError](f.Err)
	switch {
	case !ok:
		return nil
	case strings.HasSuffix(f.path, " prune"):
		return Texts("backup deletes its own old snapshots if it runs in their folder with a rule: %s",
			command.New(command.Cluster, "backup", "--keep-last", rerun.Number.String()))
	case f.inPast() || f.given("--from-file"):
		return Texts("name one of them, such as the newest: %s", rerun.Set("--from-file", rerun.From(&err.Newest)).Without("--archive"))
	}
	return Texts("name one of them instead; this checks the newest: %s", command.New(command.Nothing, "verify", err.Newest))
}

// snapshotHints follow the other hints for a state that etcd or a snapshot doesn't have. Most people have no archive.
func snapshotHints(f Failure) []command.Text {
	switch {
	case !f.inPast() || !f.is(past.ErrForgotten, past.ErrNotDeleted) || f.given("--archive"):
		return nil
	case !f.given("--from-file"):
		return Texts("or read a snapshot that has the earlier state: %s", rerun.Set("--from-file", rerun.File).Without("--at"))
	case f.given("--at"):
		return Texts("or take the state at the snapshot's end: %s", rerun.Without("--at"))
	}
	return nil
}

// NoBackupYet is for an archive that was found, and has no backup.
var NoBackupYet = []command.Text{
	command.Textf("see whether the agent writes: %s", SeeAgents), command.Textf("or name another archive: %s", rerun.Set("--archive", rerun.Location)),
}

// foundNothing replaces the hints that take a backup: that command doesn't look for its archive.
func foundNothing(f Failure) []command.Text {
	noArchive, _ := errors.AsType[*source.NoArchiveError](f.Err)
	noBase, _ := errors.AsType[*source.NoBaseError](f.Err)
	if f.archiveFound && (noArchive != nil && len(noArchive.Others) == 0 || noBase != nil && noBase.Damage == nil) {
		return NoBackupYet
	}
	return nil
}

func badNameToRead(f Failure) []command.Text {
	if !has[*source.NameError](f.Err) {
		return nil
	}
	return Texts("see which archives there are: %s", seeLocation(f.flags))
}

// unclearSource reports whether an error of package source is a usage error.
func unclearSource(f Failure) bool {
	if has[*source.NoUnitError](f.Err) {
		return true
	}
	return f.is(source.ErrNoLocation, source.ErrNoTimes, source.ErrSigned) || has[*source.MomentError](f.Err) || has[*source.WriterError](f.Err) ||
		has[*past.SeveralPrefixesError](f.Err) || has[*source.NameError](f.Err) || has[*source.SeveralArchivesError](f.Err) || has[*source.SeveralFoundError](f.Err) || has[*source.SeveralTimelinesError](f.Err)
}

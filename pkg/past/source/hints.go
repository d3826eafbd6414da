package source

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

var toRevision = rerun.Set("--to-revision", rerun.Revision).Without("--latest", "--at")

// NoBackupYet is for an archive that was found, and has no backup. It names no backup command: that doesn't look for its archive.
var NoBackupYet = []command.Text{
	command.Textf("see whether the agent writes: %s", hint.SeeAgents), command.Textf("or name another archive: %s", rerun.Set("--archive", rerun.Location)),
}

// waysWithoutTimes is for [ErrNoTimes].
func waysWithoutTimes(f hint.Failure) []command.Text {
	if f.InPast() {
		return hint.Texts("ask for a revision instead of a time")
	}
	return hint.Texts("run this: %s", toRevision)
}

// Hint implements [hint.Error].
func (e *endsError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *endsError) ways(f hint.Failure) []command.Text {
	switch {
	case f.Given("--until"):
		return hint.Texts("read up to its end: %s", rerun.Without("--until"))
	case f.Given("--since") && f.In("undelete"):
		next := e.Last + 1
		return hint.Texts("take all that was deleted after its end, even on purpose: %s", rerun.Set("--since", rerun.From(&next)))
	case f.Given("--since"):
		return hint.Texts("start earlier: %s", rerun.Set("--since", rerun.Moment))
	case f.Given("--at"):
		return hint.Texts("use a newer backup, or take the state at this one's end: %s", rerun.Without("--at"))
	}
	return hint.Texts("use a newer backup, or ask for revision %d", e.Last)
}

// Hint implements [hint.Error].
func (e *BeginsError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *BeginsError) ways(f hint.Failure) (hints []command.Text) {
	if number := e.Asked.Revision(); number > 0 {
		hints = hint.Texts("a number is a revision; for a time that long ago, add its unit, such as %dm", number)
	}
	if f.In("undo") { // all that the archive has is rarely what is meant
		return append(hints, command.Textf("choose the action from those that it has: %s",
			command.New(command.FoundArchive, "history", "--since", strconv.FormatInt(e.First, 10))))
	}
	if f.Given("--at") {
		return append(hints, command.Textf("begin where the archive does: %s", rerun.Set("--at", rerun.From(&e.First))))
	}
	return append(hints, command.Textf("begin where its changes do: %s", rerun.Set("--since", rerun.From(&e.First)).Without("--until")))
}

// Hint implements [hint.Error].
func (e *notKeptError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *notKeptError) ways(f hint.Failure) []command.Text {
	if f.InPast() && f.Is(archive.ErrAfterLatest, archive.ErrClocks) {
		return nil // theirs is better
	}
	at, others := e.Time.UTC().Format(time.RFC3339), command.Textf("or choose a time from this list: %s", hint.SeeBackups)
	earlier := rerun.Set("--to-revision", rerun.From(&e.Revision)).Without("--at")
	switch {
	case !f.Given("--at"):
		return append(hint.Texts("ask for revision %d, which is the state of %s", e.Revision, at), others)
	case f.InPast():
		earlier = rerun.Set("--at", rerun.From(&e.Revision))
	}
	return append(hint.Texts("use the last state before it, of %s: %s", at, earlier), others)
}

// Hint implements [hint.Error].
func (e *NoUnitError) Hint() hint.Hint {
	return hint.Input.Say("for a time that long ago, add its unit, such as %dm or %dh", e.Number, e.Number).
		And("for that revision, write %s%d", revisionPrefix, e.Number)
}

// Hint implements [hint.Error].
func (*MomentError) Hint() hint.Hint {
	return hint.Input.Say("run this: %s", rerun.Set("--at", rerun.Moment)) // only a restore finds that out after it has read its flags
}

// Hint implements [hint.Error].
func (e *UnclearTimeError) Hint() hint.Hint {
	return hint.Input.Say("write the date and time instead of %s; by this machine's clock it is %s", e.Text, e.Time.UTC().Format(time.RFC3339))
}

// Hint implements [hint.Error].
func (e *ClocksError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *ClocksError) ways(f hint.Failure) []command.Text {
	if f.InPast() {
		return nil // it has no flag for one of them
	}
	changed := slices.Concat([]string{"tail"}, e.Archive.Args(), []string{"--since", fmt.Sprint(int64(e.First)), "--until", fmt.Sprint(int64(e.Last))})
	return append(hint.Texts("see what changed between these revisions: %s", command.New(command.Nothing, changed...)),
		command.Textf("then choose one of them: %s", toRevision))
}

// Hint implements [hint.Error].
func (*AgentFolderError) Hint() hint.Hint {
	return hint.Input.Say("copy or mount that folder here, then run this: %s", rerun.Set("--archive", rerun.Dir)).
		And("or copy this program and the key file to that node, and run the command there as root")
}

// Hint implements [hint.Error].
func (e *SeveralFoundError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *SeveralFoundError) ways(hint.Failure) (hints []command.Text) {
	named := map[string]int{}
	for _, c := range e.Choices {
		named[c.ID.Name]++
	}
	for _, c := range e.Choices {
		choose := rerun.Set("--archive-name", rerun.From(&c.ID.Name))
		if c.ID.Name == "" || named[c.ID.Name] > 1 {
			choose = rerun.Set("--archive", rerun.From(&c.Location))
		}
		hints = append(hints, command.Textf("to read the one from %s: %s", c.From, choose))
	}
	return hints
}

// Hint implements [hint.Error].
func (*NotFoundError) Hint() hint.Hint {
	return hint.Input.Say("pass the key file, if it names the archive: %s", rerun.Set("--identity", rerun.File)).
		And("or name the archive: %s", rerun.Set("--archive", rerun.Location)).
		If(func(f hint.Failure) bool { return !f.Given("--identity") })
}

// Hint implements [hint.Error].
func (*WriterError) Hint() hint.Hint {
	return hint.Input.Say("%s", hint.PassWriter)
}

// Hint implements [hint.Error].
func (*NameError) Hint() hint.Hint {
	return hint.Input.Choose(func(f hint.Failure) []command.Text {
		return hint.Texts("see which archives there are: %s", f.SeeLocation())
	})
}

// Hint implements [hint.Error].
func (e *SnapshotsError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *SnapshotsError) ways(f hint.Failure) []command.Text {
	newest := rerun.From(&e.Newest)
	ofArchives := []string{"--archive", "--archive-name", "--timeline", "--late-after", "--from-data-dir"}
	asFile := rerun.Set("--from-file", newest).Without(ofArchives...)
	switch {
	case f.In("prune"):
		return hint.Texts("backup deletes its own old snapshots if it runs in their folder with a rule: %s",
			command.New(command.Cluster, "backup", "--keep-last", rerun.Number.String()))
	case len(e.Files) == 0 && !f.Given("--identity"):
		return hint.Texts("correct the location; or, if these are encrypted snapshots, check the newest with its key: %s", e.Verify())
	case len(e.Files) == 0:
		return hint.Texts("correct the location, or see why the newest can't be read: %s", e.Verify())
	case f.In("verify"):
		return hint.Texts("name one of them, such as the newest: %s", rerun.For(newest).Without(ofArchives...).Without("--etcd"))
	case f.InRestore(), f.In("recover", "top"):
		return hint.Texts("name one of them, such as the newest: %s", asFile.Without(f.Flags.Typed.Arguments...).Without("--latest"))
	case f.InPast(), f.In("export"):
		return hint.Texts("name one of them, such as the newest: %s", asFile)
	}
	return hint.Texts("name one of them instead; this checks the newest: %s", e.Verify())
}

// Verify returns the command that checks the newest file, with a placeholder for its key if it seems to be encrypted.
func (e *SnapshotsError) Verify() command.Command {
	if n := len(e.Files); n == 0 || e.Files[n-1].unseen || strings.HasSuffix(e.Files[n-1].Name, ".age") {
		return command.New(command.Nothing, "verify", e.Newest, "--identity", "FILE")
	}
	return command.New(command.Nothing, "verify", e.Newest)
}

// Hint implements [hint.Error].
func (*packedDirError) Hint() hint.Hint {
	return hint.Input.Say("unpack it, then restore the folder that contains the folder member: %s",
		command.New(command.Nothing, "restore", "--from-data-dir", "DIR")).
		And("or give up the newest writes, and take only its database: %s", rerun.Overrule(rerun.NoChecksum))
}

// Hint implements [hint.Error].
func (e *objectError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *objectError) ways(f hint.Failure) []command.Text {
	asFile := rerun.Set("--from-file", rerun.From(&e.Address)).Without("--archive", "--archive-name", "--timeline")
	switch {
	case !e.Exists:
		return hint.Texts("correct the address; if it is that of an archive, pass it in --archive")
	case f.InRestore(), f.In("recover", "top"):
		return hint.Texts("read it as a snapshot: %s", asFile.Without(f.Flags.Typed.Arguments...).Without("--latest"))
	case f.InPast(), f.In("export"):
		return hint.Texts("read it as a snapshot: %s", asFile)
	}
	return hint.Texts("a snapshot is read with --from-file, for example: %s", hint.Restore(e.Address))
}

// Hint implements [hint.Error].
func (e *NoArchiveError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *NoArchiveError) ways(f hint.Failure) []command.Text {
	switch {
	case len(e.Others) > 0:
		return hint.Texts("choose one of %s: %s", e.Names(), withArchive(e.Others[0]))
	case f.FoundArchive:
		return NoBackupYet
	case store.TypedAsOf(e.Location) != "":
		return hint.Texts("correct the location, or write another time in as-of")
	}
	return hint.Texts("correct the location, or take a first backup there: %s", hint.TakeBase)
}

// Hint implements [hint.Error].
func (e *SeveralArchivesError) Hint() hint.Hint {
	return hint.Input.Say("choose one: %s", withArchive(e.Matching[0]))
}

// withArchive is the command line that the user typed, for one archive.
func withArchive(id store.ArchiveID) rerun.Line {
	return rerun.Set("--archive-name", rerun.From(&id.Name)).Set("--etcd", rerun.From(&id.Etcd))
}

// Hint implements [hint.Error].
func (*NoTimelineError) Hint() hint.Hint {
	return hint.Input.Say("choose one from this list: %s", hint.SeeBackups)
}

// Hint implements [hint.Error].
func (*SeveralTimelinesError) Hint() hint.Hint {
	return hint.Input.Say("choose one of them: %s", rerun.Set("--timeline", rerun.Timeline))
}

// Hint implements [hint.Error].
func (e *BetweenTimelinesError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *BetweenTimelinesError) ways(f hint.Failure) []command.Text {
	if f.InPast() || f.In("top") {
		return hint.Texts("ask for revision %d, which is the last state before it, or for a later time", int64(e.Last))
	}
	return hint.Texts("use the last state before it: %s", rerun.Set("--to-revision", rerun.From(&e.Last)).Without("--at"))
}

// Hint implements [hint.Error].
func (*DamagedTimelineError) Hint() hint.Hint {
	return hint.Input.Say("choose another timeline from this list: %s; then run this: %s", hint.SeeBackups, rerun.Set("--timeline", rerun.Timeline))
}

// Hint implements [hint.Error].
func (e *LostTimelineError) Hint() hint.Hint {
	return hint.Input.Say("see what is damaged: %s; or use the other timeline: %s", hint.SeeDamage, rerun.Set("--timeline", rerun.From(&e.Older)))
}

// Hint implements [hint.Error].
func (e *LostStateError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *LostStateError) ways(f hint.Failure) []command.Text {
	if f.InPast() {
		return hint.Texts("see what is damaged: %s; or ask for revision %d, or an earlier one", hint.SeeDamage, int64(e.Readable))
	}
	return hint.Texts("see what is damaged: %s; or use that older state: %s", hint.SeeDamage,
		rerun.Set("--to-revision", rerun.From(&e.Readable)).Without("--latest"))
}

// Hint implements [hint.Error].
func (e *NoBaseError) Hint() hint.Hint { return hint.Input.Choose(e.ways) }

func (e *NoBaseError) ways(f hint.Failure) []command.Text {
	switch {
	case e.Damage != nil:
		return hint.Texts("see what is damaged: %s", hint.SeeDamage)
	case f.FoundArchive:
		return NoBackupYet
	}
	return hint.Texts("use another archive or a snapshot file; or, if etcd still runs, take one: %s", hint.TakeBase)
}

// Args returns the flags that make another command read the same archive.
func (a Archive) Args() (argv []string) {
	for _, one := range []struct {
		flag   string
		values []string
	}{
		{"--archive", []string{input.WithoutLogin(a.Location)}}, {"--archive-name", []string{a.Name}}, {"--timeline", []string{string(a.Timeline)}},
		{"--store-ca", []string{a.CAFile}}, {"--identity", a.Identities}, {"--trusted-writer", a.Trusted},
	} {
		for _, value := range one.values {
			if value != "" {
				argv = append(argv, one.flag, value)
			}
		}
	}
	if a.Unprotected {
		argv = append(argv, "--overrule", string(rerun.Unprotected))
	}
	return argv
}

package archive

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var (
	// ErrFork means that the changes belong to a different history from the base's.
	ErrFork = hint.New("the changes don't belong to the full backup", hint.DamagedArchive)
	// ErrAfterLatest comes with store.ErrNoBase for a time after the archive's newest state.
	ErrAfterLatest = hint.New("nothing newer is in the archive",
		hint.Cause.Choose(orRevision("restore the newest state: %s", rerun.Add("--latest").Without("--at"))))
	// ErrClocks means that the revision at a time is unclear, because the clocks of the writers contradict each other.
	ErrClocks = hint.New("the clocks of the backup contradict each other", clocksHint)

	clocksHint = hint.Plain.Choose(orRevision("add the revision that you want: %s", rerun.Set("--to-revision", rerun.Revision).Without("--at")))
)

// Hint implements [hint.Error].
func (*ClocksError) Hint() hint.Hint {
	return clocksHint
}

// orRevision returns a way that names the flags of a restore, or another for the commands that don't have them.
func orRevision(format string, line rerun.Line) func(hint.Failure) []command.Text {
	return func(f hint.Failure) []command.Text {
		if f.InPast() {
			return hint.Texts("ask for a revision from this list: %s", hint.SeeBackups)
		}
		return hint.Texts(format, line)
	}
}

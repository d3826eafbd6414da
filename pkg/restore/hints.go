package restore

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var (
	otherDir     = rerun.Set("--out-dir", rerun.Dir).Without("--data-dir")
	otherDataDir = rerun.Set("--from-data-dir", rerun.Dir).Without("--from-file", "--from-wal-dir").For([]rerun.Value{}...)
	clocksHint   = hint.Plain.Choose(orRevision("add the revision that you want: %s", rerun.Set("--to-revision", rerun.Revision).Without("--at")))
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

package backup

import (
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// finishPruning returns the warnings for the verdict on a backup. It prints them too, because a job's standard output is
// often discarded. p is nil without rules.
func (o *Options) finishPruning(p *backup.Pruned) (warnings []warning.Warning, err error) {
	if p == nil {
		return nil, nil
	}
	if !o.toStdout() { // or else the verdict is there too
		for _, w := range p.Warnings {
			o.Warn(w)
		}
	}
	if p.Err == nil {
		return p.Warnings, nil
	}
	hinted := withDamageHint(withSignedHint(p.Err))
	cause := hinted
	if errors.As(cause, new(*cli.UsageError)) { // its exit code would say that nothing was done
		cause = errors.New(cause.Error())
		if usage, ok := errors.AsType[*command.HintedError](hinted); ok {
			cause = command.WithHints(cause, usage.Hints...)
		}
	}
	return append(p.Warnings, warning.Shortfall("not all old backups were deleted")), fmt.Errorf("the backup is saved, but old ones can't be deleted: %w", cause)
}

func viewPruned(s *render.Screen, p *backup.Pruned) {
	switch {
	case p == nil:
		return
	case len(p.Deleted) > 0 && !p.InArchive:
		s.Note("deleted "+store.FirstOf(p.Deleted)+", "+render.Bytes(p.Bytes), render.Plain)
	case len(p.Deleted) > 0:
		s.Note("deleted "+etcd.Count(len(p.Deleted), "old object")+", "+render.Bytes(p.Bytes), render.Plain)
	case !p.InArchive || p.Err != nil || len(p.Warnings) > 0:
		s.Note("deleted nothing", render.Plain)
	default:
		s.Note("deleted nothing; in an archive, the last day always stays", render.Plain)
	}
	cli.ViewNotes(s, warning.State, p.Notes)
}

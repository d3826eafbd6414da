package cli

import (
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// lastHintError has a step that follows the usual hints of its cause.
type lastHintError struct {
	error
	hint command.Text
}

func (e *lastHintError) Unwrap() error { return e.error }

// WithLastHint adds a step that works if the cause of err can't be removed. Unlike [command.WithHint], it keeps the other hints.
func WithLastHint(err error, way command.Text) error { return &lastHintError{err, way} }

func lastHints(f hint.Failure) []command.Text {
	if err, ok := errors.AsType[*lastHintError](f.Err); ok {
		return []command.Text{err.hint}
	}
	if IsManaged(f.Err) && !f.InPast() {
		return []command.Text{undoWithoutEtcd}
	}
	return nil
}

// snapshotHints follow the other hints for a state that etcd or a snapshot doesn't have. Most people have no archive.
func snapshotHints(f hint.Failure) []command.Text {
	switch {
	case !f.InPast(), !f.Is(past.ErrForgotten, past.ErrNotDeleted), f.Given("--archive"):
		return nil
	case !f.Given("--from-file"):
		return hint.Texts("or read a snapshot that has the earlier state: %s", rerun.Set("--from-file", rerun.File).Without("--at"))
	case f.Given("--at"):
		return hint.Texts("or take the state at the snapshot's end: %s", rerun.Without("--at"))
	}
	return nil
}

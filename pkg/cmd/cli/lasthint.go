package cli

import (
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// lastHintError has a step that follows the usual hints of its cause.
type lastHintError struct {
	error
	hint command.Text
}

func (e *lastHintError) Unwrap() error { return e.error }

// WithLastHint adds a step that works if the cause of err can't be removed. Unlike [WithHint], it keeps the other hints.
func WithLastHint(err error, hint command.Text) error { return &lastHintError{err, hint} }

func lastHints(f Failure) []command.Text {
	if err, ok := errors.AsType[*lastHintError](f.Err); ok {
		return []command.Text{err.hint}
	}
	return nil
}

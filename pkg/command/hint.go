package command

// HintedError is an error with its own next steps.
type HintedError struct {
	Err   error
	Hints []Text
}

func (e *HintedError) Error() string { return e.Err.Error() }
func (e *HintedError) Unwrap() error { return e.Err }

// WithHint adds the next step to err. format and values are those of [Textf].
func WithHint(err error, format string, values ...any) error {
	return WithHints(err, Textf(format, values...))
}

// WithHints is WithHint for several steps.
func WithHints(err error, hints ...Text) error { return &HintedError{Err: err, Hints: hints} }

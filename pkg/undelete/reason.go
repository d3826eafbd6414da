package undelete

// begunError means that all chosen objects were already being deleted when the history begins.
type begunError struct {
	Keys []string
	Err  error
}

func (e *begunError) Error() string { return e.Err.Error() }
func (e *begunError) Unwrap() error { return e.Err }

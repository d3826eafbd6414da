package health

import (
	"cmp"
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Seen is a value that was read, or the reason why it was not.
type Seen[T any] struct {
	Value  T
	Reason string // why there is no Value; empty if there is one
}

// SeenAs returns a fact with a value.
func SeenAs[T any](value T) Seen[T] { return Seen[T]{Value: value} }

// Unseen returns a fact that could not be read, with the reason in a few words.
func Unseen[T any](reason string) Seen[T] { return Seen[T]{Reason: reason} }

// ReadSeen returns the fact for the results of a call.
func ReadSeen[T any](value T, err error) Seen[T] {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Unseen[T](PortLate)
	case err != nil:
		return Unseen[T](cmp.Or(etcd.Shorten(err), "it failed"))
	}
	return SeenAs(value)
}

// PortLate is the reason of a fact for which the time ran out.
const PortLate = "no answer in time"

// Known reports whether f has a value.
func (f Seen[T]) Known() bool { return f.Reason == "" }

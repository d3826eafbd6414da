package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Fact is a value that was read, or the reason why it was not.
type Fact[T any] struct {
	Value  T
	Reason string // why there is no Value; empty if there is one
}

// Known returns a fact with a value.
func Known[T any](value T) Fact[T] { return Fact[T]{Value: value} }

// Unknown returns a fact that could not be read, with the reason in a few words.
func Unknown[T any](reason string) Fact[T] { return Fact[T]{Reason: reason} }

// Read returns the fact for the results of a call.
func Read[T any](value T, err error) Fact[T] {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Unknown[T](Late)
	case err != nil:
		return Unknown[T](cmp.Or(etcd.Shorten(err), "it failed"))
	}
	return Known(value)
}

// Late is the reason of a fact for which the time ran out.
const Late = "no answer in time"

// Known reports whether f has a value.
func (f Fact[T]) Known() bool { return f.Reason == "" }

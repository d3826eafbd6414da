package health

import (
	"cmp"
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
)

// Fact is a measured value, or the reason why it could not be measured.
type Fact[T any] struct {
	Value  T
	Reason string // why there is no Value; empty if there is one
}

// Known returns a fact with a value.
func Known[T any](value T) Fact[T] { return Fact[T]{Value: value} }

// Unknown returns a fact that could not be measured, with the reason in a few words.
func Unknown[T any](reason string) Fact[T] { return Fact[T]{Reason: reason} }

// Known reports whether f has a value.
func (f Fact[T]) Known() bool { return f.Reason == "" }

// FactOf returns the fact for the results of a call.
func FactOf[T any](value T, err error) Fact[T] {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Unknown[T](TooLate)
	case err != nil:
		return Unknown[T](cmp.Or(etcd.Shorten(err), "it failed"))
	}
	return Known(value)
}

// TooLate is the reason of a fact for which the time ran out.
const TooLate = "no answer in time"

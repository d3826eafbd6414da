// Package hint lets an error carry its next steps from the place that knows the facts.
//
// A sentinel is declared with its hint, by [New] or [Wrap]. An error type has a method Hint. Code that knows more about one
// occurrence uses [command.WithHint]. An error often has several hints in its chain, such as those of an outcome and of
// its cause. The user then gets only the one with the lowest [Rank].
package hint

import (
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
)

// A Hint has the ways out of a failure. Each is printed on a line of its own.
type Hint struct {
	rank Rank
	ways func(Failure) []command.Text
}

// An Error is an error with a hint.
type Error interface {
	error
	Hint() Hint
}

// Rank decides between the hints in one error: the lowest wins. Of two with one rank, the outer or earlier one does.
type Rank int

// The ranks. Most hints are Plain.
const (
	Own        Rank = iota // those of [command.WithHint]
	Input                  // the user has named the wrong file, archive or moment
	Cause                  // the exact cause, which comes inside a more general error
	Connection             // no certificate or pod leads to etcd
	Cluster                // etcd or the API server can't be found, or has stopped the work
	Store                  // the store fails, which says nothing about the data in it
	Forgery                // a backup may not be its writer's
	Damage                 // an archive is damaged, which explains a damaged snapshot in it
	Obstacle               // what a refusal may be about
	Refusal                // a recovery has refused or given up, for any reason below
	Permission             // Kubernetes or every member has refused
	Login                  // a wrong certificate or user, which concerns all members, unlike the ranks below
	Tunnel                 // one member's connection has failed
	Plain
	Outcome // the error only says what has failed, and its cause usually has the better hint
	File    // any file is missing, exists or is closed to the user
)

// Say returns a hint with one way. Its arguments are those of [command.Textf].
func (r Rank) Say(format string, values ...any) Hint {
	return r.Choose(func(Failure) []command.Text { return Texts(format, values...) })
}

// Choose returns a hint that depends on the command, or on the rest of the error. If ways returns nil, the next hint is used.
func (r Rank) Choose(ways func(Failure) []command.Text) Hint { return Hint{r, ways} }

// And adds another way to a hint.
func (h Hint) And(format string, values ...any) Hint {
	return h.rank.Choose(func(f Failure) []command.Text {
		if ways := h.ways(f); ways != nil {
			return slices.Concat(ways, Texts(format, values...))
		}
		return nil
	})
}

// If limits a hint to the failures that meet a condition.
func (h Hint) If(fits func(Failure) bool) Hint {
	return h.rank.Choose(func(f Failure) []command.Text {
		if !fits(f) {
			return nil
		}
		return h.ways(f)
	})
}

// Texts returns a list with one way.
func Texts(format string, values ...any) []command.Text {
	return []command.Text{command.Textf(format, values...)}
}

// New is [errors.New] for a sentinel with a hint.
func New(text string, h Hint) error { return &hinted{text: text, hint: h} }

// Wrap adds a hint to an error.
func Wrap(err error, h Hint) error { return &hinted{err.Error(), h, err} }

type hinted struct {
	text string
	hint Hint
	err  error
}

func (e *hinted) Error() string { return e.text }
func (e *hinted) Hint() Hint    { return e.hint }
func (e *hinted) Unwrap() error { return e.err }

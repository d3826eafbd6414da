package undo

import (
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/history"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/planner"
)

// Options configure [Prepare] and [List].
type Options struct {
	Env
	Selection
	ThroughAPI   bool // create copies through the API server, with new UIDs
	OtherCluster bool // write to this etcd even if it is not known to be that of the kubeconfig's cluster
	HelmStopped  bool // undo an operation that Helm has not finished
	DryRun       bool
	// Check is how long [Run] checks that the objects stay, or 0. With Early, it ends as soon as they are safe.
	Check time.Duration
	Early bool
}

// Selection says what the user wants back.
type Selection struct {
	// Target is one object, or objects of one type. With Several, only its prefix and the labels of its Selector count.
	Target planner.Target
	// Several chooses objects of any types: those of Names, or else all that was deleted in the period.
	Several bool
	Names   []history.Name
	// Manifests are the sources that have the Names, and UnreadFiles the errors of those that can't be read.
	Manifests, UnreadFiles []string
	Namespace              string // the one that the user has named, or ""
	All                    bool   // also what Kubernetes has cleaned up

	// Undoes takes back creations and changes too: those of the action that has the ID, or else those of the period. It needs Several.
	Undoes bool
	ID     history.ActionID
	// ChoseID means that the user has chosen the ID from a list, so their command line lacks it.
	ChoseID bool

	At           When // bring back what existed then
	Since, Until When // with Several, and without At: the period of the deletions
}

// When is a moment as the user has typed it. It is zero if the user has given none.
type When struct {
	source.Moment
	Typed string
}

// start returns the moment from which deletions count.
func (s Selection) start() source.Moment {
	if s.At.IsZero() {
		return s.Since.Moment
	}
	return s.At.Moment
}

// namesTime reports whether the user has given any moment.
func (s Selection) namesTime() bool { return !s.start().IsZero() || !s.Until.IsZero() }

package node

import (
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
)

// Failure is an error as a node sends it, or saves it with the result of a job. So its fields never change.
type Failure struct {
	Error string
	// Codes are those of the error's sentinels.
	Codes []string `json:",omitzero"`

	ByHand  *distro.System  `json:",omitempty"` // of a [ByHandError]
	Owner   *discover.Owner `json:",omitempty"` // of a [ManagedError]
	Restore string          `json:",omitempty"` // of a [discover.NotFoundError]
}

// noEtcd is the code of a [discover.NotFoundError].
const noEtcd = "no-etcd"

// Sentinel is an error that a caller recognizes in a node's failure.
type Sentinel struct {
	Code string
	Err  error
}

// Sentinels are the errors that keep their identity on the way from a node. The types in [Failure] always do.
type Sentinels []Sentinel

// Pack returns what a node sends for err.
func (s Sentinels) Pack(err error) Failure {
	f := Failure{Error: err.Error(), Codes: []string{}}
	for _, sentinel := range s {
		if errors.Is(err, sentinel.Err) {
			f.Codes = append(f.Codes, sentinel.Code)
		}
	}
	if byHand, ok := errors.AsType[*ByHandError](err); ok {
		f.ByHand = &byHand.System
	}
	if managed, ok := errors.AsType[*ManagedError](err); ok {
		f.Owner = &managed.Owner
	}
	if absent, ok := errors.AsType[*discover.NotFoundError](err); ok {
		f.Codes, f.Restore = append(f.Codes, noEtcd), absent.Restore
	}
	return f
}

// Unpack returns the [remoteError] that f stands for. It skips codes that it doesn't know.
func (s Sentinels) Unpack(f Failure) error {
	e := &remoteError{text: f.Error}
	if f.ByHand != nil {
		e.causes = append(e.causes, &ByHandError{System: *f.ByHand, Err: errors.New(f.Error)})
	}
	if f.Owner != nil {
		e.causes = append(e.causes, &ManagedError{Owner: *f.Owner})
	}
	for _, sentinel := range s {
		if slices.Contains(f.Codes, sentinel.Code) {
			e.causes = append(e.causes, sentinel.Err)
		}
	}
	if slices.Contains(f.Codes, noEtcd) {
		absent := &discover.NotFoundError{Reason: "the node runs none", Instead: hint.LookOnNode, Restore: f.Restore} // the text has the reason
		e.causes = append(e.causes, absent)
	}
	return e
}

// remoteError is an error with which a node has answered. It has the node's words, and wraps what the caller recognizes.
type remoteError struct {
	text   string
	causes []error
}

func (e *remoteError) Error() string   { return e.text }
func (e *remoteError) Unwrap() []error { return e.causes }

// Answered reports whether an error is a node's answer. It is then of no use to connect again.
func Answered(err error) bool { return errors.As(err, new(*remoteError)) }

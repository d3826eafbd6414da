package recover

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/discover"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/distro"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// code names a sentinel between a node and its caller. Nodes save codes with a job's result, so they never change.
type code string

// sentinels are the errors that a caller recognizes in a node's failure.
var sentinels = []struct {
	code code
	err  error
}{
	{"refused", ErrRefused},
	{"alone", ErrAlone},
	{"not-all-back", ErrNotAllBack},
	{"kubelet", ErrKubelet},
	{"returned", ErrReturned},
	{"not-ready", ErrNotReady},
	{"late", ErrLate},
	{"other", ErrOther},
	{"quorum", ErrQuorum},
	{"unsupported", nodecheck.ErrUnsupported},
	{"no-old-data", ErrNoOldData},
	{"locked", lock.ErrHeld},
	{"no-etcd", errNoEtcd},
}

// errNoEtcd is what a caller gets for any such error of a node. The node's message has the reason.
var errNoEtcd error = &discover.NotFoundError{Reason: "the node runs none"}

// failure is an error as a node sends and saves it. The zero value is no error.
type failure struct {
	Error string
	// Codes is empty if the error is none of the sentinels.
	Codes []code `json:",omitzero"`
	// ByHand is that of a [node.ByHandError].
	ByHand *distro.System `json:",omitempty"`
}

// remoteFailed returns what a node sends for err.
func remoteFailed(err error) failure {
	f := failure{Error: err.Error(), Codes: []code{}}
	if byHand, ok := errors.AsType[*node.ByHandError](err); ok {
		f.ByHand = &byHand.System
	}
	if errors.As(err, new(*discover.NotFoundError)) {
		err = errors.Join(err, errNoEtcd)
	}
	for _, s := range sentinels {
		if errors.Is(err, s.err) {
			f.Codes = append(f.Codes, s.code)
		}
	}
	return f
}

// err returns the error that f stands for.
func (f failure) err() error { return &nodeError{errors.New(f.Error), f.causes()} }

// causes returns the sentinels that f names. It skips the codes of a newer program.
func (f failure) causes() (causes []error) {
	if f.ByHand != nil {
		causes = append(causes, &node.ByHandError{System: *f.ByHand, Err: errors.New(f.Error)})
	}
	for _, s := range sentinels {
		if slices.Contains(f.Codes, s.code) {
			causes = append(causes, s.err)
		}
	}
	return causes
}

// withCodes adds to the error of a [node.Shell] the sentinels that the node has named in its last line of output.
func withCodes(err error, lastLine []byte) error {
	var f failure
	if json.Unmarshal(lastLine, &f) != nil {
		return err
	}
	return &nodeError{err, f.causes()}
}

// nodeError is an error on a node, with the sentinels that it had there.
type nodeError struct {
	err    error
	causes []error
}

func (e *nodeError) Error() string   { return e.err.Error() }
func (e *nodeError) Unwrap() []error { return append([]error{e.err}, e.causes...) }

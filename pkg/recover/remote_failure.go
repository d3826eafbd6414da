package recover

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
)

// sentinels are the errors that a caller recognizes in a node's failure. Nodes save the codes with a job's result, so they
// never change.
var sentinels = node.Sentinels{
	{Code: "refused", Err: ErrRefused},
	{Code: "alone", Err: ErrAlone},
	{Code: "not-all-back", Err: ErrNotAllBack},
	{Code: "kubelet", Err: ErrKubelet},
	{Code: "returned", Err: ErrReturned},
	{Code: "not-ready", Err: ErrNotReady},
	{Code: "late", Err: ErrLate},
	{Code: "other", Err: ErrOther},
	{Code: "quorum", Err: ErrQuorum},
	{Code: "unsupported", Err: nodecheck.ErrUnsupported},
	{Code: "no-old-data", Err: ErrNoOldData},
	{Code: "locked", Err: lock.ErrHeld},
}

// result is how a job has ended. A node saves it.
type result struct {
	node.Failure // zero after a success
	Proof        *Proof
}

func failedWith(err error) *result { return &result{Failure: sentinels.Pack(err)} }

// err returns the error of a job that has failed.
func (r *result) err() error { return sentinels.Unpack(r.Failure) }

package recover

import (
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/archive"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd/lock"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/node"
	nodecheck "github.com/kubectl-etcd/kubectl-etcd/pkg/node/check"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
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

// backupFlaws are the errors for which a node refuses a backup, and whose hints the caller gives.
var backupFlaws = node.Sentinels{
	{Code: "partial", Err: ErrPartial},
	{Code: "hash", Err: restore.ErrHash},
	{Code: "fork", Err: archive.ErrFork},
	{Code: "gap", Err: restore.ErrGap},
	{Code: "damaged", Err: snapshot.ErrDamaged},
}

// backupRefusal returns the error of a node that has not taken a backup. Of a flaw, it keeps only the hint: whatever the
// node has found, the outcome is a refusal.
func backupRefusal(member string, err error) error {
	for _, flaw := range backupFlaws {
		if errors.Is(err, flaw.Err) {
			ways := hint.Failure{Err: flaw.Err}.Ways(hint.Own, hint.File)
			return command.WithHints(fmt.Errorf("%w: %s: %s", ErrRefused, member, err.Error()), ways...)
		}
	}
	return fmt.Errorf("%w: %s: %w", ErrRefused, member, err)
}

// result is how a job has ended. A node saves it.
type result struct {
	node.Failure // zero after a success
	Proof        *Proof
}

func failedWith(err error) *result { return &result{Failure: sentinels.Pack(err)} }

// err returns the error of a job that has failed.
func (r *result) err() error { return sentinels.Unpack(r.Failure) }

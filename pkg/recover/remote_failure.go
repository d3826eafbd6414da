package recover

import (
	"strings"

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
func (r *result) err() error {
	f := r.Failure
	if f.Codes == nil {
		f.Codes = codesIn(f.Error)
	}
	return sentinels.Unpack(f)
}

// codesIn returns the codes for a result that an early release has saved without any. These words stay as they are if an
// error is reworded.
func codesIn(message string) (codes []string) {
	const refused, returned = "nothing was changed", "the recovery was given up; the old data is back"
	for _, old := range []struct{ code, start, words string }{
		{"refused", refused, ""},
		{"alone", refused, "no other node has connected"},
		{"not-all-back", refused, "not all nodes could go back"},
		{"kubelet", refused, "start its kubelet"},
		{"locked", refused, "members are locked"},
		{"returned", returned, ""},
		{"not-ready", returned, "--give-up-after"},
		{"late", "it was too late to give up", ""},
		{"other", "another recovery is under way", ""},
		{"quorum", "etcd has a quorum: there is nothing to recover from", ""},
		{"unsupported", "recover supports only", ""},
		{"no-old-data", "there is nothing to undo", ""},
		{"no-etcd", "no etcd found", ""},
	} {
		if strings.HasPrefix(message, old.start) && strings.Contains(message, old.words) {
			codes = append(codes, old.code)
		}
	}
	return codes
}

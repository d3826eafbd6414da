package bringback

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/undelete"
)

// ModeFor returns the mode to use instead of wanted. owns is the answer of [Owns].
// An API server that can't tell is not used. Another cluster's is an error, unless the user insists. [ThroughAPI] can't do
// without it.
func ModeFor(wanted Mode, owns error, insists bool) (Mode, error) {
	if wanted == Direct && (insists && errors.Is(owns, undelete.ErrOtherCluster) || apierrors.IsForbidden(owns)) {
		return EtcdOnly, nil
	}
	return wanted, owns
}

// RefusedError means that the API server refused the object that the user named, in a dry run.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("the API server refused it in a dry run: %s", e.Reason)
}

// Rehearsal tries a plan in a dry run, as [undelete.API.Rehearse] does.
type Rehearsal func(context.Context, *undelete.Plan) (refused []undelete.Left, err error)

// Admit returns an error if a plan must not be carried out in this mode. Another cluster's objects come back only as
// copies. Copies are rehearsed first: without the named object, those that it owned must not come back either.
func Admit(ctx context.Context, plan *undelete.Plan, mode Mode, rehearse Rehearsal) error {
	if mode != ThroughAPI {
		if plan.OtherCluster {
			return undelete.ErrOtherCluster
		}
		return nil
	}
	plan.Checked = 0 // the garbage collector remembers only the old UIDs
	refused, err := rehearse(ctx, plan)
	for _, left := range refused {
		if left.Object.Object == plan.Target.Object {
			return &RefusedError{left.Reason}
		}
	}
	return err
}

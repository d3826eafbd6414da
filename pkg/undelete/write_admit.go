package undelete

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Access is how an etcd was chosen.
type Access int

// The ways to choose an etcd.
const (
	// ByAddress means that the user has typed its address, which may lead anywhere.
	ByAddress Access = iota
	// ByNode means that it is the etcd of the node on which the command runs.
	ByNode
	// InCluster means that it runs in the kubeconfig's cluster, perhaps for a tenant.
	InCluster
	// ByAPIServer means that the flags of the kubeconfig's API server name it.
	ByAPIServer
)

// ModeFor returns the mode to use instead of wanted. owns is the answer of [Owns], or why it could not be asked.
//
// Another cluster's etcd is an error unless the user insists, and so is one that could not be compared. But the missing
// objects may be why the API server is down or refuses the user. So the comparison is left out if no API server answers, and
// if the choice of the etcd leaves no room for a mistake. [ThroughAPI] can't do without the API server.
func ModeFor(wanted Mode, owns error, access Access, insists bool) (Mode, error) {
	switch {
	case owns == nil || wanted != Direct:
		return wanted, owns
	case insists:
		return EtcdOnly, nil
	case errors.Is(owns, ErrOtherCluster), errors.Is(owns, ErrMayBeCopy):
		return wanted, owns
	case access == ByNode, access == ByAddress && isDown(owns), access == ByAPIServer && apierrors.IsForbidden(owns):
		return EtcdOnly, nil
	}
	return wanted, owns
}

// isDown reports whether no API server has answered a request. A certificate or a login that fails is something else.
func isDown(err error) bool {
	request, ok := errors.AsType[*url.Error](err)
	if !ok {
		return false
	}
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op != "remote error" || request.Timeout() || errors.Is(err, io.EOF) // crypto/tls has that name for an alert
}

// RefusedError means that the API server refused the object that the user named, in a dry run.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string {
	return fmt.Sprintf("the API server refused it in a dry run: %s", e.Reason)
}

// Rehearsal tries a plan in a dry run, as [API.Rehearse] does.
type Rehearsal func(context.Context, *Plan) (refused []Left, err error)

// Admit returns an error if a plan must not be carried out in this mode. Another cluster's objects come back only as
// copies. Copies are rehearsed first: without the named object, those that it owned must not come back either.
func Admit(ctx context.Context, plan *Plan, mode Mode, rehearse Rehearsal) error {
	if mode != ThroughAPI {
		if plan.OtherCluster {
			return ErrOtherCluster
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

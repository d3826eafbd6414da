package etcd

import (
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
)

// This part of the package has the errors for members that are not one cluster.

// ErrApart means that the members are not one cluster.
var ErrApart = hint.New("the members belong to different clusters", hint.Plain.Say("name the one to take: %s", hint.FromMember))

// TwinsError means that the etcds of two nodes have the same member ID. Each was restored by itself with etcdutl's
// defaults, so they are separate clusters, although they have the same cluster ID.
type TwinsError struct{ First, Second string }

func (e *TwinsError) Error() string {
	return fmt.Sprintf("%v: %s and %s have the same member ID", ErrApart, e.First, e.Second)
}

func (e *TwinsError) Unwrap() error { return ErrApart }

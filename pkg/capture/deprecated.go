package capture

import "github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"

// Source is a member to follow.
//
// Deprecated: Use [etcd.Source].
type Source = etcd.Source

// ErrHidden means that etcd shows revisions without their events.
//
// Deprecated: Use [ErrEventsWithheld].
var ErrHidden = ErrEventsWithheld

package health

import "github.com/kubectl-etcd/kubectl-etcd/pkg/discover"

// Pod is the pod of a member.
//
// Deprecated: Use [discover.Pod].
type Pod = discover.Pod

package backup

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
)

// Source is a member that can give a snapshot.
//
// Deprecated: Use [etcd.Source].
type Source = etcd.Source

// BaseContents is what is read back of a base.
//
// Deprecated: Use [snapshot.Base].
type BaseContents = snapshot.Base

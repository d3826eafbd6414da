package store

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
)

// VouchNames returns ErrOrigin if an object that determined a revision by its name is not from a trusted writer.
//
// Deprecated: Use [Archive.VerifyRevisionOrigin].
func (a *Archive) VouchNames(ctx context.Context, c *Contents, revision segment.Revision) error {
	return a.VerifyRevisionOrigin(ctx, c, revision)
}

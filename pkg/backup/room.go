package backup

import (
	"context"
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/segment"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// takeBase takes the next base. If the store has no room for it, it calls AfterBase to delete what no rule keeps even
// without that base, and tries once more.
func (s *session) takeBase(ctx context.Context) (*BaseNotice, error) {
	notice, err := s.origin.storeBase(ctx)
	if !store.IsFull(err) || s.options.AfterBase == nil || !s.mayMakeRoom(ctx) {
		return notice, err
	}
	s.notify(Notice{Warning: warning.Advisory(warning.Detour, "there is no room for a full backup, so the old ones that no rule keeps are deleted first")})
	if failed := s.options.AfterBase(ctx); failed != nil {
		return nil, errors.Join(err, failed)
	}
	return s.origin.storeBase(ctx)
}

// mayMakeRoom reports whether etcd is known to be the one that the archive goes on with, and no restored copy.
func (s *session) mayMakeRoom(ctx context.Context) bool {
	sameEtcd := s.state == decided || segment.ID(s.tip.point.Cluster) == s.identity.Cluster
	return sameEtcd && s.lookAround(ctx) == nil && !s.knownCompany().keepAll
}

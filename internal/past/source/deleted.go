package source

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// intact reports whether the object of a key exists at a revision, and is not being deleted. 0 means the newest revision.
func intact(ctx context.Context, s past.Source, key string, revision int64) (bool, error) {
	there, err := past.Get(ctx, s, key, revision)
	if err != nil || there == nil {
		return false, err
	}
	object, _ := registry.Metadata(there.Value)
	return object == nil || object.DeletionTimestamp == nil, nil // nil: encrypted
}

// backToIntact moves the state's revision to before the last deletion of a key, unless its object is intact there.
func (s *State) backToIntact(ctx context.Context, key string) error {
	if ok, err := intact(ctx, s, key, s.Revision); ok || err != nil {
		return err
	}
	deletion, err := past.FindDeletion(ctx, s, key)
	if err != nil {
		return err
	}
	s.Revision = deletion.Whole
	whole, err := past.Get(ctx, s, key, s.Revision)
	if err != nil || whole == nil {
		return err
	}
	return past.CheckStartKnown(*whole)
}

package source

import (
	"context"
	"errors"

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

// backToIntact moves the state's revision to before the last deletion of a key. If the object is intact there, it was deleted
// after the backup, unless the running etcd still has it: then the backup may have been taken after it was created again.
func (s *State) backToIntact(ctx context.Context, key string, running *Etcd) error {
	ok, err := intact(ctx, s, key, s.Revision)
	if err != nil || ok && running == nil {
		return err
	}
	if ok {
		if same, err := past.OutlivedKeys(ctx, s, running.Source, s.Revision, []string{key}); len(same) == 0 {
			return err
		}
	}
	deletion, err := past.FindDeletion(ctx, s, key)
	if ok && errors.Is(err, past.ErrNotDeleted) {
		return nil
	}
	if err != nil {
		return err
	}
	if ok {
		s.End = s.Revision
	}
	s.Revision = deletion.Whole
	whole, err := past.Get(ctx, s, key, s.Revision)
	if err != nil || whole == nil {
		return err
	}
	return past.CheckStartKnown(*whole)
}

package store

import (
	"context"
	"fmt"
	"io"
)

// ProbeBase reads the first byte of a base's data, because a listing doesn't show whether the store gives it out.
// Errors are ErrDamaged for a base in cold storage, ErrNotFound and the store's.
func (a *Archive) ProbeBase(ctx context.Context, timeline TimelineID, b Base) (err error) {
	key := a.key(timeline, a.baseObject(b.Mark, b.Sealed))
	r, err := a.bucket.open(ctx, key, 1)
	if err != nil {
		return err
	}
	defer func() { err = joinClose(err, r, key) }()
	if _, err := io.Copy(io.Discard, r); err != nil {
		return fmt.Errorf("get %s: %w", key, err)
	}
	return nil
}

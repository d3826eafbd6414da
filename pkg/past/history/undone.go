package history

import (
	"context"
	"slices"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/undo/apiwrite"
)

// findUndone finds the deletions by an undo: the last write before them has added its mark. Those objects come back without it.
func (l *Log) findUndone(ctx context.Context) error {
	marked := slices.DeleteFunc(slices.Clone(l.deletions), func(d *deletion) bool { return d.undoMark == "" || d.value.ModRevision <= l.From })
	for len(marked) > 0 {
		chunk := nextChunk(marked, firstGuess)
		marked = marked[len(chunk):]
		wanted := make([]past.Version, len(chunk))
		for i, d := range chunk {
			wanted[i] = past.Version{Key: d.key, Revision: d.value.ModRevision - 1}
		}
		earlier, err := past.GetAll(ctx, l.in.Then, wanted)
		if err != nil {
			return err
		}
		for i, d := range chunk {
			if earlier[i] == nil {
				continue
			}
			if meta, err := registry.Metadata(earlier[i].Value); err == nil && apiwrite.UndoMark(meta.ManagedFields) != d.undoMark {
				d.undone, d.whole = true, wanted[i].Revision
			}
		}
	}
	return nil
}

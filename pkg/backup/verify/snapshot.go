package verify

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// SnapshotResult is what was found in a snapshot file.
type SnapshotResult struct {
	Path     string            `json:"path"`
	Revision int64             `json:"revision"`
	Keys     int64             `json:"keys"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Rebuild  *Rebuild          `json:"rebuild"`
	Verdict  Verdict           `json:"verdict"` // Damaged if its member may have lost data
}

// Snapshot judges a snapshot that was read from path, and compares the node files with it.
func Snapshot(ctx context.Context, path string, file *snapshot.File, o Options) (SnapshotResult, error) {
	check := &Rebuild{Given: o.NodeFiles != nil, Snapshot: true}
	v := SnapshotResult{Path: path, Revision: file.Contents.Revision, Keys: file.Contents.Keys, Warnings: file.Warnings, Rebuild: check}
	r, size, done, err := file.Reader()
	if err != nil {
		return v, err
	}
	defer done()
	data, err := past.OpenDatabase(ctx, r, size)
	if err != nil {
		return v, err
	}
	if err := check.fit(ctx, data, o.NodeFiles, o.Now()); err != nil {
		return v, err
	}
	if check.Keep == "" && !check.Given {
		check.Keep = restore.RosterOriginOf(ctx, r, size).Keep()
	}
	v.Verdict = check.verdict()
	if !file.Doubt.IsZero() || !file.Gaps.IsZero() {
		v.Verdict = Damaged
	}
	return v, nil
}

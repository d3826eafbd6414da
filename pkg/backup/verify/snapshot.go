package verify

import (
	"context"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/backup/verdict"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// SnapshotResult is what was found in a snapshot file.
type SnapshotResult struct {
	Path     string            `json:"path"`
	Revision int64             `json:"revision"`
	Keys     int64             `json:"keys"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Rebuild  *Rebuild          `json:"rebuild"`
	// SHA256 is the digest of the unpacked and decrypted snapshot. A data directory has none.
	SHA256   string       `json:"sha256,omitempty"`
	Compared Compared     `json:"-"`
	Verdict  verdict.Code `json:"-"` // Damaged if its member may have lost data
}

// Snapshot judges a snapshot that was read from path, and compares the node files with it.
func Snapshot(ctx context.Context, path string, read *source.Restorable, o Options) (SnapshotResult, error) {
	file, check := read.File, &Rebuild{Given: o.NodeFiles != nil, Snapshot: true}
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
	found := check.reading()
	found.Damaged = found.Damaged || len(file.Damage()) > 0
	v.Verdict, v.SHA256 = verdict.Judge(verdict.Facts{Reading: &found}).Code, read.ID
	v.Compared = Compared{FullBackups: 1, Bytes: size, Checksums: read.Salvaged == nil, Contents: true, NodeFiles: check.isCompared()}
	return v, nil
}

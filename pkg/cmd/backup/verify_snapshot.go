package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/cmd/cli"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/etcd"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past/source"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/recover/rebuild"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/restore"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/snapshot"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// snapshotVerification is the result for a snapshot file.
type snapshotVerification struct {
	Path     string            `json:"path"`
	Revision int64             `json:"revision"`
	Keys     int64             `json:"keys"`
	Warnings []warning.Warning `json:"warnings,omitempty"`
	Rebuild  *rebuildCheck     `json:"rebuild"`
	Verdict  verdict           `json:"verdict"`
}

func (o *verifyOptions) runSnapshot(ctx context.Context, given []rebuild.Candidate) (err error) {
	spec, err := o.FileSpec(o.ArchiveFlags, "", o.file, "")
	if err != nil {
		return err
	}
	read, err := source.Preview(ctx, spec, source.Moment{}, o.scratch)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, read.Close()) }()
	v := snapshotVerification{
		Path: o.file, Revision: read.File.Contents.Revision, Keys: read.File.Contents.Keys, Warnings: read.File.Warnings,
		Rebuild: &rebuildCheck{given: given != nil, snapshot: true},
	}
	if err := o.checkSnapshot(ctx, read.File, given, v.Rebuild); err != nil {
		return err
	}
	v.Verdict = v.Rebuild.verdict()
	word, tone, text := "ok", render.Good, "is a complete snapshot"
	if !read.File.Doubt.IsZero() || !read.File.Gaps.IsZero() {
		v.Verdict, word, tone, text = verdictDamaged, "damaged", render.Bad, "can be restored, but its member may have lost data; keep an earlier backup"
	}
	err = o.Print(render.Object{Kind: "SnapshotVerification", Name: o.file, Value: v}, func(s *render.Screen) {
		s.Say(2, s.State(word, tone), render.Cell{Text: fmt.Sprintf(": %s %s", v.Path, text), Tone: render.Strong})
		cli.ViewFact(s, "read", "revision %d, %s", v.Revision, etcd.Count(v.Keys, "key"))
		cli.ViewWarnings(s, v.Warnings)
		o.viewRebuild(s, v.Rebuild)
	})
	if err != nil {
		return err
	}
	return v.Verdict.exit()
}

func (o *verifyOptions) checkSnapshot(ctx context.Context, file *snapshot.File, given []rebuild.Candidate, check *rebuildCheck) error {
	r, size, done, err := file.Reader()
	if err != nil {
		return err
	}
	defer done()
	data, err := past.OpenDatabase(ctx, r, size)
	if err != nil {
		return err
	}
	if err := check.fit(ctx, data, given, o.now()); err != nil {
		return err
	}
	if check.keep == "" && given == nil {
		check.keep = restore.RosterOriginOf(ctx, r, size).Keep()
	}
	return nil
}
